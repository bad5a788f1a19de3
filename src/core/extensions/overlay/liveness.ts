/**
 * Tracks which members are running, in a ring where each node is linked to only some of them. As in SWIM, a member
 * announces itself, a neighbour that loses contact reports it as absent, and only the member itself can refute that
 * report, with a higher version. States of an entry:
 *
 *   live      the member has announced itself, and messages can be routed to it
 *   reported  another node reports it as absent. It still counts as live for REFUTE_MS, because the reporter may be the
 *             one that was cut off
 *   absent    this node lost contact with it, or the report was not refuted
 *
 * Changes are flooded over the links, and digests are compared to recover lost updates. The table is kept only in
 * memory, so a member that has not run recently has no entry and counts as absent. Limit: ENTRIES_MAX entries.
 */

import { assert } from "../../../base/assert.ts";
import { EPOCHS_PER_INCARNATION } from "../../dynamo/membership/epochs.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import { type Epoch, MEMBERS_MAX, type Millis, type NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { LivenessEntry, LivenessNews } from "../../dynamo/protocol/message.ts";
import { type Placed, placeOf } from "./neighbours.ts";

/** Twice the member limit, because departed members are remembered for a while. */
export const ENTRIES_MAX = 2 * MEMBERS_MAX;
const REFUTE_MS = 3_000;
/** The minimum interval between floods. Changes in between are batched. */
const FLOOD_MS = 200;
const COMPARE_MS = 5_000;
/** How long an absent entry is kept. After that, no node is still forwarding the announcement that it replaced. */
const FORGET_MS = 120_000;

interface Row extends Placed {
  entry: LivenessEntry;
  /** The epoch by which the member is addressed; 0 if it is absent. */
  epoch: Epoch;
}

export interface LivenessActions {
  /** The linked members. */
  links(): readonly NodeId[];
  live(node: NodeId): void;
  absent(node: NodeId): void;
}

/** Of two entries with the same version, a report of absence wins. */
function isNewer(a: LivenessEntry, b: LivenessEntry): boolean {
  return a.version === b.version ? (a.epoch || Infinity) > (b.epoch || Infinity) : a.version > b.version;
}

const digestOf = (place: number, { version, epoch }: LivenessEntry): number =>
  epoch === 0 ? 0 : Math.imul(place | 1, Math.imul(version, 0x9e3779b1) + epoch);

export class Liveness {
  readonly #env: Environment;
  readonly #node: LivenessActions;
  readonly #rows = new Map<NodeId, Row>();
  /** When each report of absence arrived. */
  readonly #reportedAt = new Map<NodeId, Millis>();
  /** Entries not yet flooded, each with the link that it arrived on. */
  readonly #unflooded = new Map<NodeId, NodeId | undefined>();
  #own: LivenessEntry;
  /** The digest of the other nodes' live entries. */
  #digest = 0;
  #floodedAt: Millis = -Infinity;
  #comparedAt: Millis;

  constructor(env: Environment, incarnation: number, actions: LivenessActions) {
    this.#env = env;
    this.#node = actions;
    // The epoch is randomized, so that two runs differ even if a restored disk repeats the incarnation.
    const epoch = incarnation * EPOCHS_PER_INCARNATION + 1 + env.random.below(EPOCHS_PER_INCARNATION - 1);
    this.#own = { node: env.self, version: 1, epoch };
    this.#comparedAt = env.now;
  }

  get own(): LivenessEntry {
    return this.#own;
  }

  get size(): number {
    return this.#rows.size;
  }

  get memory(): unknown {
    return [this.#rows, this.#reportedAt, this.#unflooded, this.#own, this.#floodedAt, this.#comparedAt];
  }

  /** 0 unless the member is live. */
  epochOf(node: NodeId): Epoch {
    return this.#rows.get(node)?.epoch ?? 0;
  }

  /** Undefined unless the member is live. */
  placeOf(node: NodeId): number | undefined {
    const row = this.#rows.get(node);
    return row?.epoch ? row.place : undefined;
  }

  /** True if the member has an absent entry. A member with no entry at all may have just started. */
  isKnownAbsent(node: NodeId): boolean {
    return this.#rows.get(node)?.epoch === 0;
  }

  live(): Placed[] {
    return [...this.#rows.values()].filter(({ epoch }) => epoch > 0);
  }

  /** Announces this node to the peer, which sends its table if the digests differ. */
  compareWith(peer: NodeId): void {
    this.#send(peer, [this.#own], this.#wholeDigest());
  }

  onNews(from: NodeId, { entries, digest }: LivenessNews): void {
    const isNew = this.epochOf(from) === 0;
    this.merge(entries, from);
    if (digest === undefined || digest === this.#wholeDigest()) return;
    this.#send(from, [this.#own, ...[...this.#rows.values()].map(({ entry }) => entry)], undefined);
    // The peer may have ignored this node's own digest, because it had not met the cluster yet.
    if (isNew && this.epochOf(from) > 0) this.compareWith(from);
  }

  merge(entries: readonly LivenessEntry[], from: NodeId | undefined): void {
    const changes: [row: Row, before: Epoch][] = [];
    for (const entry of entries) {
      if (entry.node === this.#env.self) {
        if (isNewer(entry, this.#own)) this.#refute(entry);
        continue;
      }
      const known = this.#rows.get(entry.node);
      // Ignore a report about an unknown node: it changes nothing, and storing it would resurrect forgotten entries.
      if (known === undefined ? entry.epoch === 0 || this.#rows.size + 1 >= ENTRIES_MAX : !isNewer(entry, known.entry))
        continue;
      const row = known ?? { node: entry.node, place: placeOf(entry.node), entry: { ...entry, epoch: 0 }, epoch: 0 };
      this.#set(row, entry, from);
      if (entry.epoch === 0 || entry.epoch === row.epoch) continue;
      changes.push([row, row.epoch]);
      row.epoch = entry.epoch;
    }
    // Notify only after all entries are merged, so that a handler for one member can already reach the others.
    for (const [{ node }, before] of changes) {
      if (before > 0) this.#node.absent(node);
      this.#node.live(node);
    }
  }

  /** Marks the member as absent, and gossips that, because this node has lost contact with it. */
  report(node: NodeId): void {
    const row = this.#rows.get(node);
    if (row === undefined || row.epoch === 0) return;
    if (row.entry.epoch > 0) this.#set(row, { ...row.entry, epoch: 0 }, undefined);
    this.#lose(row);
  }

  /** Forgets all members without gossiping their absence. */
  clear(): void {
    const live = this.live();
    this.#rows.clear();
    this.#reportedAt.clear();
    this.#unflooded.clear();
    this.#digest = 0;
    for (const { node } of live) this.#node.absent(node);
  }

  onTick(): void {
    const { now, random } = this.#env;
    for (const [node, at] of this.#reportedAt) {
      const row = this.#rows.get(node);
      assert(row !== undefined && row.entry.epoch <= 0, "a report of absence outlived its liveness entry");
      if (row.epoch > 0 && now - at >= REFUTE_MS) this.#lose(row);
      if (now - at < FORGET_MS) continue;
      this.#rows.delete(node);
      this.#reportedAt.delete(node);
    }
    if (now - this.#comparedAt < COMPARE_MS) return;
    this.#comparedAt = now;
    const peer = random.pick(this.#node.links());
    if (peer !== undefined) this.compareWith(peer);
  }

  onFloodTimer(): void {
    this.#floodedAt = this.#env.now;
    const news = [...this.#unflooded].flatMap(([node, from]) => {
      const entry = node === this.#env.self ? this.#own : this.#rows.get(node)?.entry;
      return entry === undefined ? [] : [{ entry, from }];
    });
    this.#unflooded.clear();
    for (const peer of this.#node.links()) {
      const entries = news.filter(({ from }) => from !== peer).map(({ entry }) => entry);
      if (entries.length > 0) this.#send(peer, entries, undefined);
    }
  }

  #refute({ version }: LivenessEntry): void {
    this.#own = { ...this.#own, version: Math.min(version + 1, Number.MAX_SAFE_INTEGER) };
    this.#floodSoon(this.#env.self, undefined);
  }

  #set(row: Row, entry: LivenessEntry, from: NodeId | undefined): void {
    this.#digest = (this.#digest - digestOf(row.place, row.entry) + digestOf(row.place, entry)) | 0;
    row.entry = entry;
    this.#rows.set(row.node, row);
    if (entry.epoch > 0) this.#reportedAt.delete(row.node);
    else this.#reportedAt.set(row.node, this.#env.now);
    this.#floodSoon(row.node, from);
  }

  #lose(row: Row): void {
    row.epoch = 0;
    this.#node.absent(row.node);
  }

  #floodSoon(node: NodeId, from: NodeId | undefined): void {
    const { timers, now } = this.#env;
    if (this.#unflooded.size === 0) timers.set("liveness", Math.max(now, this.#floodedAt + FLOOD_MS));
    this.#unflooded.set(node, from);
  }

  #wholeDigest(): number {
    return (this.#digest + digestOf(placeOf(this.#env.self), this.#own)) >>> 0;
  }

  #send(peer: NodeId, entries: readonly LivenessEntry[], digest: number | undefined): void {
    this.#env.send(peer, { kind: "liveness", entries, digest }, "foreground");
  }
}
