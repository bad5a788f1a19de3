/**
 * Hinted handoff (paper, section 4.6). A put must succeed even if one of its key's owners is down. Its coordinator
 * therefore sends that owner's copy to the next node on the preference list, which stores it apart from its own
 * records as a *hint* that names the owner as its *target* (`requests/put-coordinator.ts`).
 *
 * This file is the second half: it delivers each hint once its target is reachable again. The hint counted towards the
 * put's quorum, so it is deleted only after the target has stored the record durably. States of a hint:
 *
 *   kept        on the disk (`replica/replica.ts` stores it, `hint-index.ts` lists it)
 *   reading     the target is reachable again, and the hint is being read
 *   offering    only a large hint: the target is asked whether it has the record already (`hint-offer`)
 *   delivering  a `replica-put` is in flight, as background work
 *   passing on  only if the target no longer owns the key: each current owner that did not acknowledge gets a hint,
 *               and so do the former owners while a new one is still copying
 *   dropped     acknowledged as durable, and unchanged since it was sent
 *
 * After a failed delivery the hint is kept. Delivery is retried when a peer comes up, and every `hintScanMs`. Limits:
 * `hintsInFlightMax` deliveries or PUSHED_BYTES_MAX per target, `hintsMax` hints, and `transferTimeoutMs` of silence.
 */

import { assert } from "../../../base/assert.ts";
import type { DvvSet } from "../replica/dvvset.ts";
import type { HintIndex } from "./hint-index.ts";
import { parseHintAddress } from "../ring/address.ts";
import type { Key, Millis, NodeId, RequestId, Ticket } from "../protocol/identifiers.ts";
import type { HintOffer, ReplicaPut } from "../protocol/message.ts";
import { memberOf } from "../membership/membership.ts";
import { LARGE_BYTES, PUSHED_BYTES_MAX, silentMs } from "../load/silence.ts";
import { contentHash } from "../replica/forks.ts";
import { recordBytes } from "../replica/record-size.ts";
import { Tally } from "../requests/quorum.ts";
import type { DiskOwner } from "../protocol/disk-owner.ts";
import { type Completion, type Environment, scan } from "../protocol/environment.ts";
import type { Replica } from "../replica/replica.ts";

interface Delivery {
  readonly key: Key;
  readonly target: NodeId;
  /** When the record was sent or, before that, when reading began. */
  startedAt: Millis;
  set: DvvSet | undefined;
  tally: Tally | undefined;
  recipients: readonly NodeId[];
  /** True if the record went to the key's owners, because the target is no longer one of them. */
  isRerouted: boolean;
  readonly sent: Map<RequestId, NodeId>;
  /** The requests in `sent` that are offers. */
  readonly offers: Set<RequestId>;
  /** The number of outstanding operations on the local replica. */
  waiting: number;
  /** True once hints for other owners are being stored. */
  passing: boolean;
  /** The delivery has ended. It stays listed until `waiting` is 0, or a late completion would count for the next. */
  over: boolean;
}

/** The nodes that should get the record of a hint. */
interface Recipients {
  readonly nodes: readonly NodeId[];
  readonly needed: number;
  /** True if the recipients are to keep the record as a hint themselves. */
  readonly entrusted: boolean;
}

/** The page limits of the scan at startup. */
const HINTS_PER_SCAN = 512;
const HINT_BYTES_PER_SCAN = 1_048_576;
const SCAN_AGAIN_MS = 1_000;
/** The cost of a delivery in slices of background work. It is one record rather than a whole page. */
const SLICES_PER_HINT = 0.25;
/** 100 kbit. The sender of a routed message sees no progress beyond its own link, so it allows for this rate. */
const ROUTED_BYTES_PER_MS = 12;

export class HintedHandoff implements DiskOwner {
  readonly #env: Environment;
  readonly #index: HintIndex;
  readonly #replica: Pick<Replica, "readHint" | "keepHint" | "dropHint" | "merge">;
  /** By target, then by key. */
  readonly #inFlight = new Map<NodeId, Map<Key, Delivery>>();
  readonly #bySent = new Map<RequestId, Delivery>();
  /** The targets whose last hint was large. Cleared at each periodic scan. */
  readonly #targetsOfLargeHints = new Set<NodeId>();
  #startupScan: Ticket | undefined;

  constructor(
    env: Environment,
    index: HintIndex,
    replica: Pick<Replica, "readHint" | "keepHint" | "dropHint" | "merge">,
  ) {
    this.#env = env;
    this.#index = index;
    this.#replica = replica;
  }

  get size(): number {
    return this.#bySent.size;
  }

  /** True if a hint of the key is being delivered. */
  concerns(key: Key): boolean {
    return [...this.#inFlight.values()].some((deliveries) => deliveries.has(key));
  }

  get memory(): unknown {
    const inFlight = [...this.#inFlight.values()].flatMap((deliveries) => [...deliveries.values()]);
    return {
      scanning: this.#startupScan,
      large: this.#targetsOfLargeHints,
      inFlight: inFlight.map((delivery) => ({ ...delivery, tally: delivery.tally?.memory })),
    };
  }

  /** True once all hints from previous runs are in the index. */
  get started(): boolean {
    return this.#startupScan === undefined;
  }

  /** Reads the list of all hints on the disk. Until then, the node does not know which keys it has hints for. */
  start(after = ""): void {
    // Addresses begin with hexadecimal digits, so all of them sort before "g".
    this.#startupScan = scan(this.#env, this, "hints", { after, before: "g" }, HINTS_PER_SCAN, HINT_BYTES_PER_SCAN);
  }

  onScanned(ticket: Ticket, entries: readonly { readonly address: string }[], done: boolean): void {
    if (ticket !== this.#startupScan) return;
    for (const { address } of entries) {
      const { key, target } = parseHintAddress(address);
      this.#index.add(key, target);
    }
    const last = entries.at(-1);
    if (!done && last !== undefined) this.start(last.address);
    else this.#startupScan = undefined;
  }

  onFailed(ticket: Ticket): void {
    if (ticket !== this.#startupScan) return;
    this.#env.timers.set("start", this.#env.now + SCAN_AGAIN_MS);
  }

  onPeerUp(peer: NodeId): void {
    this.#startDeliveries(peer);
  }

  /** The link is lost, so its outstanding replies will not arrive. The next scan retries these deliveries. */
  onPeerDown(peer: NodeId): void {
    for (const [sent, delivery] of [...this.#bySent]) {
      if (delivery.sent.get(sent) !== peer) continue;
      this.#onRefused(delivery, sent, peer);
    }
  }

  /** Background work may continue; see `Environment.mayWork`. */
  onSlice(): void {
    for (const target of this.#index.targets()) this.#startDeliveries(target);
  }

  onScanTimer(): void {
    this.#targetsOfLargeHints.clear();
    for (const deliveries of this.#inFlight.values())
      for (const delivery of deliveries.values())
        if (delivery.sent.size > 0 && this.#hasTimedOut(delivery)) this.#end(delivery);
    for (const target of this.#index.targets()) this.#startDeliveries(target);
  }

  #hasTimedOut({ target, sent, startedAt }: Delivery): boolean {
    const bytes = this.#env.isRouting === true ? this.#bytesInFlight(target) : 0;
    const timeoutMs = this.#env.config.transferTimeoutMs + (bytes > LARGE_BYTES ? bytes / ROUTED_BYTES_PER_MS : 0);
    return [...sent.values()].every((node) => silentMs(this.#env, node, startedAt) > timeoutMs);
  }

  #bytesInFlight(target: NodeId): number {
    let bytes = 0;
    for (const { set } of this.#inFlight.get(target)?.values() ?? []) if (set !== undefined) bytes += recordBytes(set);
    return bytes;
  }

  /** Makes sure that the next scan is scheduled while there are hints. */
  arm(): void {
    if (!this.#env.timers.has("hint-scan"))
      this.#env.timers.set("hint-scan", this.#env.now + this.#env.config.hintScanMs);
  }

  onCompletion(completion: Completion): void {
    const { origin } = completion;
    if (origin.kind !== "handoff") return;
    const delivery = this.#inFlight.get(origin.target)?.get(origin.key);
    if (delivery === undefined) return;
    assert(delivery.waiting > 0, "a hint delivery got an unexpected completion");
    delivery.waiting--;
    if (delivery.over) this.#end(delivery);
    else if (completion.kind === "read") {
      if (completion.outcome === "found") this.#deliver(delivery, completion.set);
      else this.#end(delivery);
    } else if (delivery.passing) this.#onPassedOn(delivery, completion.kind === "stored");
    else if (completion.kind === "stored") this.#onAcknowledged(delivery, this.#env.self);
    else if (completion.kind === "refused") {
      delivery.tally?.refuse(this.#env.self);
      this.#evaluate(delivery);
    }
  }

  onReply(from: NodeId, request: RequestId, outcome: "stored" | "refused"): void {
    const delivery = this.#bySent.get(request);
    if (delivery?.sent.get(request) !== from) return;
    // A refused offer is no failure. It means that the node lacks the record, which is therefore sent now.
    const needsRecord = delivery.offers.delete(request) && outcome === "refused";
    if (outcome === "refused" && !(needsRecord && this.#send(delivery, from, "record"))) {
      this.#onRefused(delivery, request, from);
      return;
    }
    delivery.sent.delete(request);
    this.#bySent.delete(request);
    if (!needsRecord) this.#onAcknowledged(delivery, from);
  }

  /**
   * Chooses the recipients of a hint's record. Normally that is the hint's target.
   *
   * If the target no longer owns the key, the record goes to all current owners, and W of them must store it. With a
   * single acknowledgement, one lost disk would lose the write.
   *
   * If this node is leaving the cluster and cannot reach the target, another node takes over the hint.
   */
  #recipients(key: Key, target: NodeId): Recipients {
    const { ring, self } = this.#env;
    const list = this.#env.listOf(key);
    if (ring === undefined || list === undefined) return { nodes: [target], needed: 1, entrusted: false };
    if (!list.owners.includes(target) && !list.counted.includes(target))
      return { nodes: list.owners, needed: Math.min(ring.view.parameters.w, list.owners.length), entrusted: false };
    const isLeaving = memberOf(ring.view, self)?.departure !== undefined;
    if (!isLeaving || this.#env.reachable(target)) return { nodes: [target], needed: 1, entrusted: false };
    // The other node must not have a copy of the key yet, or two copies would become one. That rules out quorum
    // members. A node that has a hint for the key refuses, and the next attempt may pick a different node.
    const others = list.fallbacks.filter((node) => node !== self && node !== target && this.#env.reachable(node));
    const keeper = this.#env.random.pick(others);
    return { nodes: keeper === undefined ? [target] : [keeper], needed: 1, entrusted: keeper !== undefined };
  }

  /** Begins to read and deliver the hints for one target, as far as the limits allow. */
  #startDeliveries(target: NodeId): void {
    const inFlight = this.#inFlight.get(target);
    if (this.#bytesInFlight(target) >= PUSHED_BYTES_MAX) return;
    for (const key of this.#index.keysFor(target)) {
      // Most of a full batch of large hints would be read in vain, because only a few can be sent.
      if (this.#targetsOfLargeHints.has(target) && (this.#inFlight.get(target)?.size ?? 0) >= 2) return;
      if ((this.#inFlight.get(target)?.size ?? 0) >= this.#env.config.hintsInFlightMax) return;
      if (inFlight?.has(key) === true) continue;
      const { nodes, needed } = this.#recipients(key, target);
      if (nodes.filter((node) => this.#env.reachable(node)).length < needed) continue;
      if (!this.#env.mayWork("hints", SLICES_PER_HINT)) return;
      const delivery: Delivery = {
        key,
        target,
        startedAt: this.#env.now,
        set: undefined,
        tally: undefined,
        recipients: [],
        isRerouted: false,
        sent: new Map(),
        offers: new Set(),
        waiting: 1,
        passing: false,
        over: false,
      };
      (this.#inFlight.get(target) ?? this.#inFlight.set(target, new Map()).get(target)!).set(key, delivery);
      this.#replica.readHint(key, target, { kind: "handoff", target, key });
    }
  }

  #deliver(delivery: Delivery, set: DvvSet): void {
    const { key, target } = delivery;
    if (this.#bytesInFlight(target) >= PUSHED_BYTES_MAX) return this.#end(delivery);
    if (recordBytes(set) > PUSHED_BYTES_MAX / 4) this.#targetsOfLargeHints.add(target);
    else this.#targetsOfLargeHints.delete(target);
    delivery.startedAt = this.#env.now;
    const { nodes, needed, entrusted } = this.#recipients(key, target);
    delivery.set = set;
    delivery.recipients = nodes;
    delivery.isRerouted = !entrusted && !nodes.includes(target);
    delivery.tally = new Tally(needed);
    for (const node of nodes) {
      if (node === this.#env.self) {
        delivery.tally.ask(node);
        delivery.waiting++;
        this.#replica.merge(key, set, "hint", { kind: "handoff", target, key });
        continue;
      }
      const isOffered = recordBytes(set) > LARGE_BYTES;
      if (!this.#send(delivery, node, entrusted ? "hint" : isOffered ? "offer" : "record")) continue;
      if (entrusted) this.#env.note({ what: "hint-entrusted", key, target, to: node });
      delivery.tally.ask(node);
    }
    this.#evaluate(delivery);
  }

  #send(delivery: Delivery, node: NodeId, as: "offer" | "record" | "hint"): boolean {
    const { ring, config, now } = this.#env;
    const { key, target, set } = delivery;
    if (ring === undefined || set === undefined) return false;
    const request = this.#env.nextRequest();
    const head = { request, ring: ring.digest, ttlMs: config.transferTimeoutMs, key };
    const salt = as === "offer" ? this.#env.random.hex(16) : undefined;
    const hintFor = as === "hint" ? target : undefined;
    // The durability is strict, because this node deletes its own copy when the acknowledgement arrives.
    const message: HintOffer | ReplicaPut =
      salt === undefined
        ? { kind: "replica-put", ...head, purpose: "hint", set, hintFor, durability: "strict" }
        : { kind: "hint-offer", ...head, salt, hash: contentHash(set, salt) };
    if (!this.#env.send(node, message, "background")) return false;
    if (as === "offer") delivery.offers.add(request);
    delivery.startedAt = now;
    delivery.sent.set(request, node);
    this.#bySent.set(request, delivery);
    return true;
  }

  #onAcknowledged(delivery: Delivery, node: NodeId): void {
    delivery.tally?.answer(node);
    this.#evaluate(delivery);
  }

  #onRefused(delivery: Delivery, request: RequestId, node: NodeId): void {
    delivery.sent.delete(request);
    this.#bySent.delete(request);
    delivery.tally?.refuse(node);
    this.#evaluate(delivery);
  }

  /** Ends a delivery whose replies are in: drops the hint, passes it on, or keeps it for another attempt. */
  #evaluate(delivery: Delivery): void {
    const outcome = delivery.tally?.outcome();
    const { key, target, set, tally, passing } = delivery;
    if (set === undefined || tally === undefined || passing || outcome === "pending") return;
    if (outcome !== "met") {
      this.#end(delivery);
      return;
    }
    // Even if enough nodes have acknowledged, wait for the others. Those without the record need a hint, because the
    // client may have been promised more than W copies.
    if (!tally.complete()) return;
    const without = delivery.recipients.filter((node) => tally.was(node) !== "answered");
    const former = this.#formerOwnersInNeed(delivery);
    if (without.length + former.length === 0) {
      this.#drop(delivery, set);
      return;
    }
    delivery.passing = true;
    delivery.waiting += without.length + former.length;
    const origin = { kind: "handoff", target, key } as const;
    for (const node of without) this.#replica.keepHint(key, node, set, origin);
    for (const node of former)
      if (node === this.#env.self) this.#replica.merge(key, set, "hint", origin);
      else this.#replica.keepHint(key, node, set, origin);
  }

  /**
   * While a new owner is copying the partition, reads and exports ask the former owners in its place. They would miss a
   * record that went only to the owners.
   */
  #formerOwnersInNeed({ key, isRerouted, recipients }: Delivery): NodeId[] {
    const list = this.#env.listOf(key);
    if (!isRerouted || list === undefined || list.joining.length === 0) return [];
    return list.counted.filter((node) => !recipients.includes(node) && !list.owners.includes(node));
  }

  #onPassedOn(delivery: Delivery, stored: boolean): void {
    if (!stored) this.#end(delivery);
    else if (delivery.waiting === 0 && delivery.set !== undefined) this.#drop(delivery, delivery.set);
  }

  #drop(delivery: Delivery, set: DvvSet): void {
    assert(delivery.tally?.outcome() === "met" && delivery.waiting === 0, "a hint is dropped before it is delivered");
    this.#end(delivery);
    // A ring with fewer than W owners may have grown during the delivery, as when dormant members return. Dropping the
    // hint would then leave too few copies, so the next scan delivers it to the new owners.
    const owners = this.#env.listOf(delivery.key)?.owners.length ?? 0;
    const copiesDue = Math.min(this.#env.ring?.view.parameters.w ?? 0, owners);
    if (delivery.isRerouted && delivery.recipients.length < copiesDue) return;
    this.#env.note({ what: "hint-delivered", key: delivery.key, target: delivery.target });
    this.#replica.dropHint(delivery.key, delivery.target, set);
    this.#startDeliveries(delivery.target);
  }

  #end(delivery: Delivery): void {
    for (const sent of delivery.sent.keys()) this.#bySent.delete(sent);
    delivery.sent.clear();
    delivery.over = true;
    if (delivery.waiting > 0) return;
    const deliveries = this.#inFlight.get(delivery.target);
    if (deliveries?.get(delivery.key) !== delivery) return;
    deliveries.delete(delivery.key);
    if (deliveries.size === 0) this.#inFlight.delete(delivery.target);
  }
}
