/**
 * Checks the rules that maintain the replica count. `durability-checker.ts` only fails when too few copies remain,
 * which often takes two mistakes, whereas this checker fails at the first broken rule:
 * - A hint may be dropped once its target has confirmed it or, if the target no longer owns the key, once W owners
 *   have.
 * - A record may be dropped once all owners have it.
 * - A new holder may serve reads once it has every put that a quorum of the other holders had when it became a holder.
 * - In a settled cluster, only owners store a record, and each node knows of every hint on its disk.
 *
 * Copies lost to injected faults are ignored. Limit: LISTS_KEPT preference lists for each node and key.
 */

import { keyOfRecord, parseHintAddress, positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import type { RecordStore, StoredRecord } from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, NodeId, Partition, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import { memberOf } from "../../core/dynamo/membership/membership.ts";
import type { ReplicaPutReply } from "../../core/dynamo/protocol/message.ts";
import { quorumOf } from "../../core/dynamo/requests/quorum.ts";
import type { Ring } from "../../core/dynamo/ring/ring.ts";
import { type PreferenceList, ringOf } from "../../core/dynamo/ring/ring.ts";
import { descends } from "../../core/dynamo/replica/dvvset.ts";
import { InvariantViolation } from "./invariant.ts";
import type { Watched } from "./watched.ts";
import { setsOnDisk } from "./put-copies.ts";
import type { History, KeyHistory, Operation } from "../clients/client-history.ts";

/** The puts that a new holder must have before it serves reads. */
interface Begun {
  /** The other quorum members at the time when the node became a holder. */
  readonly sources: ReadonlySet<NodeId>;
  readonly due: readonly { readonly history: KeyHistory; readonly operation: Operation }[];
}

/** The number of preference lists remembered for each node and key. */
const LISTS_KEPT = 8;
/** Sorts after every address. */
const END = "g";

export class CopyChecker {
  readonly #world: Watched;
  readonly #history: History;
  /**
   * The preference lists that applied when a node forwarded data in order to drop it later, newest last. Indexed by
   * node and key, or by node and partition.
   */
  readonly #sentTo = new Map<string, readonly PreferenceList[]>();
  /** The hints that each node has sent since it started and that have no reply yet. */
  readonly #delivering = new Map<NodeId, Map<RequestId, { readonly key: Key; readonly to: NodeId }>>();
  /** The nodes that have confirmed a forwarded hint, indexed by the hint's sender and key. */
  readonly #confirmedBy = new Map<string, Set<NodeId>>();
  /** Each node's ring after its last step, and the previous ring if that step changed it. */
  readonly #rings = new Map<NodeId, { at: number | undefined; now: Ring | undefined; before: Ring | undefined }>();
  /** Indexed by new holder and partition. */
  readonly #begun = new Map<string, Begun>();

  constructor(world: Watched, history: History) {
    this.#world = world;
    this.#history = history;
  }

  /** Call this after a node's step, before its effects are performed. */
  onStep(node: NodeId, effects: readonly Effect[], event?: NodeEvent): void {
    const [last, now] = [this.#rings.get(node), this.#ringOf(node)];
    // All events of a batch share a timestamp, and are checked against the ring as it is after the last event.
    const before = last?.now !== now ? last?.now : last?.at === event?.at ? last?.before : undefined;
    this.#rings.set(node, { at: event?.at, now, before });
    if (event?.kind === "started") this.#delivering.set(node, new Map());
    else if (event?.kind === "message-received" && event.message.kind === "replica-put-reply")
      this.#onAnswered(node, event.from, event.message);
    if (before !== undefined) this.#rememberUnseenRings(node, effects, [before.digest, now?.digest]);
    for (const effect of effects) {
      if (effect.kind === "send") {
        const { message } = effect;
        if (message.kind === "tree-request" && message.level === 0)
          for (const { index } of message.nodes) this.#onCompared(node, index);
        else if (message.kind === "replica-put" && (message.purpose === "hint" || message.purpose === "transfer"))
          this.#onSentOn(node, message.key);
        else if (message.kind === "hint-offer") this.#onSentOn(node, message.key);
        if (message.kind === "hint-offer" || (message.kind === "replica-put" && message.purpose === "hint"))
          this.#delivering.get(node)?.set(message.request, { key: message.key, to: effect.to });
      } else if (effect.kind === "load") {
        for (const { store, address } of effect.reads)
          if (store === "hints") this.#onHintLoaded(node, parseHintAddress(address).key);
      } else if (effect.kind === "note" && effect.note.what === "merged" && effect.note.purpose === "hint")
        // A node may merge a hint into its own records, in which case it sends no message.
        this.#onSentOn(node, effect.note.key);
      else if (effect.kind === "note" && effect.note.what === "hint-delivered")
        this.#onDelivered(node, effect.note.key, effect.note.target);
      else if (effect.kind === "note" && effect.note.what === "partition-held")
        this.#onHeld(node, effect.note.partition);
      else if (effect.kind === "note" && effect.note.what === "partition-opened")
        this.#onOpened(node, effect.note.partition);
    }
  }

  /** A batch can change the ring twice. Only the recipients of a hint then show the owners in between. */
  #rememberUnseenRings(node: NodeId, effects: readonly Effect[], seen: readonly (number | undefined)[]): void {
    const recipients = new Map<Key, NodeId[]>();
    for (const effect of effects) {
      if (effect.kind !== "send" || effect.message.kind !== "replica-put") continue;
      const { key, purpose, ring } = effect.message;
      if (purpose === "hint" && !seen.includes(ring)) recipients.set(key, [...(recipients.get(key) ?? []), effect.to]);
    }
    for (const [key, owners] of recipients)
      this.#remember(`${node} ${key}`, { owners, counted: owners, joining: [], fallbacks: [] });
  }

  /**
   * A sole owner delivers a hint only to itself, and sends no message that would show which ring it went by. It first
   * loads the key, and the ring may change before the merge.
   */
  #onHintLoaded(node: NodeId, key: Key): void {
    const { before, now } = this.#rings.get(node)!;
    for (const list of [before?.listOf(key), now?.listOf(key)])
      if (list?.owners.length === 1 && list.owners[0] === node) this.#remember(`${node} ${key}`, list);
  }

  #onAnswered(node: NodeId, from: NodeId, { request, outcome }: ReplicaPutReply): void {
    const sent = this.#delivering.get(node)?.get(request);
    if (sent?.to !== from) return;
    this.#delivering.get(node)?.delete(request);
    if (outcome !== "stored" && outcome !== "early") return;
    const name = `${node} ${sent.key}`;
    (this.#confirmedBy.get(name) ?? this.#confirmedBy.set(name, new Set()).get(name)!).add(from);
  }

  /** Before a node drops a hint, enough nodes must have confirmed the record, however they received it. */
  #onDelivered(node: NodeId, key: Key, target: NodeId): void {
    const ring = this.#ringOf(node);
    const told = this.#confirmedBy.get(`${node} ${key}`);
    if (ring === undefined) return;
    const lists = [...(this.#sentTo.get(`${node} ${key}`) ?? []), ring.listOf(key)];
    const isTold = this.#rules(node, ring, lists, target).some(({ nodes, needed }) => {
      return nodes.filter((keeper) => keeper === node || told?.has(keeper) === true).length >= needed;
    });
    if (isTold) return;
    throw new InvariantViolation(
      "copies-kept",
      `${this.#world.nameOf(node)} considers its hint of ${key} for ${this.#world.nameOf(target)} delivered, ` +
        `though only ${told?.size ?? 0} nodes have confirmed it`,
    );
  }

  /** A record or hint was removed from a disk because its node requested it. */
  onRemoved(node: NodeId, store: RecordStore, address: string, before: StoredRecord): void {
    if (store === "history") return;
    const target = store === "records" ? undefined : parseHintAddress(address).target;
    const key = store === "records" ? keyOfRecord(address) : parseHintAddress(address).key;
    const history = this.#history.keys.get(key);
    const ring = this.#ringOf(node);
    if (history === undefined || history.lastWriteWins || ring === undefined) return;
    // A reaped tombstone may supersede an earlier put of the same writer that its context could not name.
    if (descends(history.reapedClock, before.set.clock)) return;
    // The ring may have changed since the node sent the record, so accept the owners at the time of any send as well as
    // the current owners.
    const partition = ring.partitionOf(key);
    const lists = [
      ...(this.#sentTo.get(`${node} ${key}`) ?? []),
      ...(this.#sentTo.get(`${node} ${partition}`) ?? []),
      ring.preferenceList(partition),
    ];
    const rules = this.#rules(node, ring, lists, target);
    for (const operation of history.operations) {
      if (operation.copiesLost > 0 || operation.reaped || !history.shows(before.set, operation)) continue;
      const isSafe = rules.some(
        ({ nodes, needed }) => nodes.filter((keeper) => this.#isSafeWith(keeper, history, operation)).length >= needed,
      );
      if (isSafe) continue;
      const what = target === undefined ? "record" : `hint for ${this.#world.nameOf(target)}`;
      throw new InvariantViolation(
        "copies-kept",
        `${this.#world.nameOf(node)} dropped its ${what} with put ${operation.index} of ${key}, ` +
          "which too few of the required nodes have",
      );
    }
  }

  #rules(node: NodeId, ring: Ring, lists: readonly PreferenceList[], target: NodeId | undefined): Rule[] {
    const rules = lists.map((list) => keepers(list, target, ring.view.parameters.w));
    // A node that leaves permanently may hand a hint to another node that had no copy.
    if (target !== undefined && memberOf(ring.view, node)?.departure !== undefined)
      rules.push(...lists.map((list) => ({ nodes: list.fallbacks.filter((other) => other !== node), needed: 1 })));
    return rules;
  }

  /** Describes a misplaced record or hint; undefined if there is none. Call this once the cluster has settled. */
  astray(): string | undefined {
    for (const node of this.#world.running) {
      const ring = this.#ringOf(node);
      if (ring === undefined) continue;
      const hints = this.#world.diskOf(node).count("hints");
      const owed = this.#world.inspect(node)?.hintsOwed ?? hints;
      if (hints > owed) return `${this.#world.nameOf(node)} has ${hints} hints on its disk and knows of ${owed}`;
      if (this.#world.inspect(node)?.copies?.isWhole === true) continue;
      for (const address of this.#world.diskOf(node).addresses("records", "", END)) {
        const key = keyOfRecord(address);
        const { owners } = ring.listOf(key);
        if (owners.includes(node) || owners.some((owner) => this.#isGone(owner))) continue;
        return `${this.#world.nameOf(node)} has a record of ${key}, which it does not own`;
      }
    }
    return undefined;
  }

  #onSentOn(node: NodeId, key: Key): void {
    const ring = this.#ringOf(node);
    if (ring === undefined) return;
    const { before } = this.#rings.get(node) ?? {};
    if (before !== undefined) this.#remember(`${node} ${key}`, before.listOf(key));
    this.#remember(`${node} ${key}`, ring.listOf(key));
  }

  /**
   * Remembers the current owners when a node compares a partition's Merkle tree with a peer. If the node later drops
   * records, those owners must have them.
   */
  #onCompared(node: NodeId, partition: Partition): void {
    const list = this.#ringOf(node)?.preferenceList(partition);
    if (list !== undefined) this.#remember(`${node} ${partition}`, list);
  }

  #remember(place: string, list: PreferenceList): void {
    // Most changes of the ring leave this list as it is, and must not displace the one that a slow delivery has used.
    const isSame = (other: PreferenceList): boolean =>
      other === list ||
      (["owners", "counted", "fallbacks"] as const).every((part) => String(other[part]) === String(list[part]));
    const others = (this.#sentTo.get(place) ?? []).filter((other) => !isSame(other));
    this.#sentTo.set(place, [...others.slice(1 - LISTS_KEPT), list]);
  }

  /**
   * A new holder is a quorum member immediately but serves reads only later. By then it must have every put that a
   * quorum of the other holders has now.
   */
  #onHeld(node: NodeId, partition: Partition): void {
    const ring = this.#ringOf(node);
    if (ring === undefined) return;
    const copy = `${node} ${partition}`;
    const sources = sourcesOf(ring, node, partition);
    const { n, w: asked } = ring.view.parameters;
    const w = quorumOf(asked, n, sources.size);
    const due = this.#putsOf(ring, partition).filter(({ history, operation }) => {
      const having = [...sources].filter((source) => this.#hasRecord(source, history, operation));
      // Copies that only new holders have do not make a quorum.
      return having.length >= w && having.some((source) => !this.#begun.has(`${source} ${partition}`));
    });
    this.#begun.set(copy, { sources, due });
  }

  #putsOf(ring: Ring, partition: Partition): Begun["due"] {
    return [...this.#history.keys.values()].flatMap((history) => {
      if (history.lastWriteWins || ring.partitionOf(history.key) !== partition) return [];
      return history.operations.map((operation) => ({ history, operation }));
    });
  }

  #onOpened(node: NodeId, partition: Partition): void {
    const copy = `${node} ${partition}`;
    const begun = this.#begun.get(copy);
    this.#begun.delete(copy);
    const ring = this.#ringOf(node);
    if (begun === undefined || ring === undefined || !areSame(begun.sources, sourcesOf(ring, node, partition))) return;
    for (const { history, operation } of begun.due) {
      if (operation.copiesLost > 0 || operation.reaped || this.#has(node, history, operation)) continue;
      throw new InvariantViolation(
        "placement",
        `${this.#world.nameOf(node)} serves reads of partition ${partition}, ` +
          `but has not copied put ${operation.index} of ${history.key}`,
      );
    }
  }

  /** A node that no longer owns the key in its own view may have dropped its copy under the same rules. */
  #isSafeWith(node: NodeId, history: KeyHistory, operation: Operation): boolean {
    if (this.#isGone(node) || this.#has(node, history, operation)) return true;
    const ring = this.#ringOf(node);
    return ring === undefined || !ring.listOf(history.key).owners.includes(node);
  }

  /** Whether the node has the put as a record or as a hint. */
  #has(node: NodeId, history: KeyHistory, operation: Operation): boolean {
    return setsOnDisk(this.#world.diskOf(node), history.key).some((set) => history.shows(set, operation));
  }

  #hasRecord(node: NodeId, history: KeyHistory, operation: Operation): boolean {
    if (this.#isGone(node)) return false;
    const record = this.#world.diskOf(node).get("records", recordAddress(history.key, positionOf(history.key)));
    return record !== undefined && history.shows(record.set, operation);
  }

  #isGone(node: NodeId): boolean {
    return this.#world.stateOf(node) === "wiped";
  }

  #ringOf(node: NodeId): Ring | undefined {
    const view = this.#world.viewOf(node);
    return view === undefined ? undefined : ringOf(view);
  }
}

interface Rule {
  readonly nodes: readonly NodeId[];
  readonly needed: number;
}

/**
 * Returns the nodes that must have a record (or the hint for `target`) before it may be dropped, and how many of them
 * are needed.
 */
function keepers(
  list: PreferenceList,
  target: NodeId | undefined,
  w: number,
): { readonly nodes: readonly NodeId[]; readonly needed: number } {
  if (target === undefined) return { nodes: list.owners, needed: list.owners.length };
  if (list.owners.includes(target) || list.counted.includes(target)) return { nodes: [target], needed: 1 };
  return { nodes: list.owners, needed: Math.min(w, list.owners.length) };
}

function sourcesOf(ring: Ring, node: NodeId, partition: Partition): ReadonlySet<NodeId> {
  return new Set(ring.preferenceList(partition).counted.filter((other) => other !== node));
}

function areSame(a: ReadonlySet<NodeId>, b: ReadonlySet<NodeId>): boolean {
  return a.size === b.size && [...a].every((node) => b.has(node));
}
