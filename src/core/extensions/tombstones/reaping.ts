/**
 * Reaping drops a record that consists only of tombstones, once it is proved that no older version of the key exists
 * anywhere. Without that proof, a node that was away could resurrect deleted values. A key's first quorum member starts
 * a round, for a few keys at a time. States of a round, in order:
 *
 *   watching  every member is asked to watch the keys (`reap-watch.ts`)
 *   proving   all members are watching; each is asked whether anything has touched the keys since
 *   dropped   nothing has, so every member that has the record drops it
 *
 * Limits: CANDIDATES_MAX candidate records; one round at a time, of up to REAPED_RECORDS_MAX records. The proof needs a
 * direct link between every two members, so a ring that routes messages reaps nothing.
 */

import { assert } from "../../../base/assert.ts";
import { isGuestId } from "../../dynamo/protocol/person.ts";
import { withoutMarkers } from "../../dynamo/horizon/markers.ts";
import { keyOfRecord } from "../../dynamo/ring/address.ts";
import { type Clock, type DvvSet, isDeleted, spareEntries } from "../../dynamo/replica/dvvset.ts";
import type { ScannedRecord } from "../../dynamo/protocol/effect.ts";
import type { ReapObstacle } from "../../dynamo/protocol/note.ts";
import { keepMsOf } from "../../dynamo/replica/history-ledger.ts";
import { type Key, type Millis, type NodeId, type RequestId } from "../../dynamo/protocol/identifiers.ts";
import { isDormant, isKeeper, memberOf, membersDigest, remainingMembers } from "../../dynamo/membership/membership.ts";
import { type Digest, recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import type {
  ReapDrop,
  ReapProofReply,
  ReapProofRequest,
  ReapWatchReply,
  ReapWatchRequest,
  ReapedRecord,
} from "../../dynamo/protocol/message.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";

const CANDIDATES_MAX = 4_096;
export const REAPED_RECORDS_MAX = 64;
const KEY_CHARACTERS_MAX = 8_192;
const RESEND_MS = 1_000;
const TRIES = 3;
const NODE_ID_CHARACTERS = 32;
const AGAIN_MS = 1_000;
const AGAIN_MS_MAX = 30_000;

export interface ReapingActions {
  /** Sends a message to a member, which may be this node itself. */
  ask(to: NodeId, message: ReapWatchRequest | ReapProofRequest | ReapDrop): void;
}

/** The reaping state that `inspect` shows. */
export interface ReapingView {
  /** Tombstones found by the scrub that this node is responsible for reaping. At most CANDIDATES_MAX. */
  readonly tombstones: number;
  /** The same count for records whose clocks are due to be shortened. */
  readonly longClocks: number;
  /** The members that blocked the last round, and why. */
  readonly blockedBy: readonly { readonly node: NodeId; readonly why: ReapObstacle }[];
}

interface Candidate {
  readonly digest: Digest;
  readonly isTombstone: boolean;
  /** The nodes whose writes are covered by the clock entries to be dropped. */
  readonly writers: readonly NodeId[];
  /** Initially `reapAfterMs` after the scrub saw the record. The delay only saves work; the proof does not need it. */
  dueAt: Millis;
  /** The delay after a failed round. It doubles up to AGAIN_MS_MAX. */
  againMs: Millis;
}

interface Round {
  readonly request: RequestId;
  readonly members: readonly NodeId[];
  /** The digest of `members`. Nodes that join later do not change it. */
  readonly membersDigest: number;
  readonly records: readonly ReapedRecord[];
  /** The indices of the records to which no member has objected. */
  quiet: readonly number[];
  readonly watches: Map<NodeId, string>;
  /** The members that have not answered yet. */
  readonly missing: Set<NodeId>;
  phase: "watching" | "proving";
  tries: number;
}

/**
 * **The proof.** Call a copy old if it has a value that the tombstone covers.
 *
 * - Once all members are watching, none has an old copy on disk or in memory: each has exactly this record, or none.
 * - Any message that carries an old copy must therefore have been sent earlier. Each member renews the epochs of its
 *   links before its second reply. If the message arrives before the renewal, it touches the key and the round fails.
 *   If it arrives afterwards, it is ignored.
 * - Any message sent later comes from a node that has no old copy.
 *
 * So no old copy exists, and none can reappear. It does not matter when each member drops the record, or whether some
 * are never told to: a tombstone that comes back is harmless and is reaped again. The proof does not rely on clocks,
 * message order or bounded delays.
 *
 * Dormant members count as members in this proof, and they do not reply. No tombstone is therefore reaped while a
 * member is dormant, and any data that it brings back is still covered by the tombstones. Forgetting a dormant member
 * leaves an entry that is permanently dormant.
 *
 * **Assumptions.** No disk is rolled back: a browser profile restored from a backup has its old records, and nothing is
 * left to show that they were deleted. A removed member never returns under its old id. Non-members neither store nor
 * send records. The first assumption cannot be checked, so `reapAfterMs` defaults to Infinity, which keeps tombstones
 * forever.
 */
export class Reaping {
  readonly #env: Environment;
  readonly #node: ReapingActions;
  readonly #candidates = new Map<Key, Candidate>();
  readonly #blockedBy = new Map<NodeId, ReapObstacle>();
  #round: Round | undefined;
  /** The only candidate for which this node is not the first quorum member; see `#isInCharge`. */
  #probe: Key | undefined;

  constructor(env: Environment, actions: ReapingActions) {
    this.#env = env;
    this.#node = actions;
  }

  get size(): number {
    return this.#candidates.size;
  }

  get view(): ReapingView {
    const own = [...this.#candidates].filter(([key]) => key !== this.#probe);
    const tombstones = own.filter(([, { isTombstone }]) => isTombstone).length;
    return {
      tombstones,
      longClocks: own.length - tombstones,
      blockedBy: [...this.#blockedBy].map(([node, why]) => ({ node, why })),
    };
  }

  get memory(): unknown {
    return { candidates: this.#candidates, blockedBy: this.#blockedBy, round: this.#round, probe: this.#probe };
  }

  /** Updates the candidates from records that the scrub has read from disk. */
  onSeen(entries: readonly ScannedRecord[]): void {
    for (const { address, record } of entries) {
      const key = keyOfRecord(address);
      const toGo = typeof record === "string" ? [] : this.#toGo(key, record.set);
      if (typeof record === "string" || toGo.length === 0 || !this.#isInCharge(key)) {
        this.#candidates.delete(key);
        continue;
      }
      const digest = recordDigest(key, record.set);
      const known = this.#candidates.get(key);
      if (known?.digest === digest || (known === undefined && this.#candidates.size >= CANDIDATES_MAX)) continue;
      const dueAt = this.#env.now + this.#env.config.reapAfterMs;
      const isTombstone = isDeleted(record.set);
      this.#candidates.set(key, { digest, isTombstone, writers: writersOf(toGo), dueAt, againMs: AGAIN_MS });
    }
    this.#arm();
  }

  onTimer(): void {
    const round = this.#round;
    if (round === undefined) this.#begin();
    else if (++round.tries <= TRIES) for (const node of round.missing) this.#ask(round, node);
    else for (const node of [...round.missing]) this.#stop(node, "silent");
    this.#arm();
  }

  onPeerDown(peer: NodeId): void {
    if (this.#round?.missing.has(peer) === true) this.#stop(peer, "unreachable");
    this.#arm();
  }

  /** Forgets candidates that another node's round has reaped. A second round for them would disturb an idle cluster. */
  onDrop({ records }: ReapDrop): void {
    for (const { key, digest } of records) {
      if (this.#candidates.get(key)?.digest !== digest) continue;
      this.#candidates.delete(key);
      this.#blockedBy.clear();
    }
    this.#arm();
  }

  onWatchReply(from: NodeId, { request, watch, isNotReaping, quiet }: ReapWatchReply): void {
    const round = this.#round;
    if (round?.request !== request || round.phase !== "watching" || !round.missing.has(from)) return;
    if (isNotReaping) return this.#stop(from, "not-reaping");
    round.watches.set(from, watch);
    this.#answered(round, from, quiet);
    if (this.#round !== round || round.missing.size > 0) return;
    // From now on, all members are watching.
    round.phase = "proving";
    round.tries = 0;
    for (const node of round.members) round.missing.add(node);
    assert(round.watches.size === round.missing.size, "the proof began before all members were watching");
    for (const node of round.members) this.#ask(round, node);
    this.#env.timers.set("reap", this.#env.now + RESEND_MS);
  }

  onProofReply(from: NodeId, { request, quiet }: ReapProofReply): void {
    const round = this.#round;
    if (round?.request !== request || round.phase !== "proving" || !round.missing.has(from)) return;
    this.#answered(round, from, quiet);
    if (this.#round !== round) return;
    const { self } = this.#env;
    // This node renews its own epochs last, because the other members' replies are addressed to the current epochs.
    if (round.missing.size === 1 && round.missing.has(self)) this.#ask(round, self);
    if (round.missing.size > 0) return;
    const records = round.quiet.map((i) => round.records[i]!);
    for (const { key } of records) this.#candidates.delete(key);
    this.#end(round);
    for (const node of round.members)
      this.#node.ask(node, { kind: "reap-drop", watch: round.watches.get(node) ?? "", records });
  }

  /**
   * The clock entries that a round would drop. Empty if the record should stay as it is.
   *
   * A record that has values is not dropped, but its clock can be shortened. Every actor that ever wrote a key has an
   * entry in its clock. An entry with no dot among the siblings is spare: it only prevents overwritten versions from
   * reappearing. The proof shows that no such version exists, so all members can remove the spare entries and still
   * have equal records. A member that misses this keeps the longer clock, and a merge or an old context may restore
   * entries. That is harmless, and a later round removes them again. Up to `spareClockEntriesMax` entries are
   * tolerated, so that rounds eventually stop.
   *
   * Clocks are never shortened in a bucket that keeps history, because a point-in-time read merges old records with the
   * current one.
   */
  #toGo(key: Key, set: DvvSet): Clock {
    if (isDeleted(set)) return set.clock;
    const { config } = this.#env;
    const max = config.spareClockEntriesMax;
    if (config.reapAfterMs === Number.POSITIVE_INFINITY || set.clock.length <= max) return [];
    // A guest's value would afterwards look as if only that guest had written it, and be erased with that guest.
    if (set.siblings.some(({ dots }) => dots.some(({ actor }) => isGuestId(actor)))) return [];
    const spare = keepMsOf(config, key) === undefined ? spareEntries(set) : [];
    return spare.length > max ? spare : [];
  }

  #begin(): void {
    const { ring, now, config } = this.#env;
    if (ring === undefined || config.reapAfterMs === Number.POSITIVE_INFINITY) return;
    const records: ReapedRecord[] = [];
    let characters = 0;
    this.#blockedBy.clear();
    for (const [key, candidate] of this.#candidates) {
      const { digest, writers, dueAt } = candidate;
      if (dueAt > now) continue;
      if (!this.#isInCharge(key)) {
        this.#candidates.delete(key);
        continue;
      }
      // A client may have read a value that only an unknown node has, and deleted it through another node. The unknown
      // node would not take part in the round. A member that departed long enough ago to be forgotten also counts as
      // unknown, so tombstones that cover its writes are kept.
      const stranger = writers.find((writer) => memberOf(ring.view, writer) === undefined);
      if (stranger !== undefined) {
        this.#blocked(stranger, "unknown");
        this.#again(candidate);
        continue;
      }
      characters += key.length;
      if (records.length === REAPED_RECORDS_MAX || characters > KEY_CHARACTERS_MAX) break;
      records.push({ key, digest });
    }
    if (records.length === 0) return;
    const remaining = remainingMembers(ring.view);
    const members = remaining.map((member) => member.node);
    const round: Round = {
      request: this.#env.nextRequest(),
      members,
      membersDigest: membersDigest(ring.view),
      records,
      quiet: records.map((_, i) => i),
      watches: new Map(),
      missing: new Set(members),
      phase: "watching",
      tries: 0,
    };
    this.#round = round;
    if (this.#env.isRouting === true) return this.#stop(this.#env.self, "too-large");
    const dormant = new Set(remaining.filter(isDormant).map((member) => member.node));
    for (const node of members)
      if (dormant.has(node)) this.#stop(node, "dormant");
      else if (!this.#env.reachable(node)) this.#stop(node, "unreachable");
    for (const node of members) this.#ask(round, node);
  }

  #ask(round: Round, node: NodeId): void {
    const { request, records, phase, missing } = round;
    if (this.#round !== round) return;
    if (phase === "watching")
      this.#node.ask(node, { kind: "reap-watch-request", request, members: round.membersDigest, records });
    else if (node !== this.#env.self || missing.size === 1)
      this.#node.ask(node, { kind: "reap-proof-request", request, watch: round.watches.get(node) ?? "" });
  }

  #answered(round: Round, from: NodeId, quiet: readonly number[]): void {
    round.missing.delete(from);
    const left = round.quiet.filter((i) => quiet.includes(i));
    if (left.length < round.quiet.length) this.#blocked(from, "not-quiet");
    round.quiet = left;
    if (left.length === 0) this.#end(round);
  }

  /** Fails the round, recording the member that blocked it. */
  #stop(by: NodeId, why: ReapObstacle): void {
    this.#blocked(by, why);
    if (this.#round !== undefined) this.#end(this.#round);
  }

  /** Ends the round. Records that were not reaped are retried later. */
  #end({ records }: Round): void {
    this.#round = undefined;
    for (const { key } of records) {
      const candidate = this.#candidates.get(key);
      if (candidate !== undefined) this.#again(candidate);
    }
    this.#arm();
  }

  #again(candidate: Candidate): void {
    candidate.dueAt = this.#env.now + candidate.againMs;
    candidate.againMs = Math.min(2 * candidate.againMs, AGAIN_MS_MAX);
  }

  #blocked(by: NodeId, why: ReapObstacle): void {
    this.#blockedBy.set(by, why);
    this.#env.note({ what: "reap-blocked", by, why });
  }

  /**
   * A key is reaped by its first quorum member. A server that keeps data is first for every key, so if it is down or
   * has no `reapAfterMs`, no node would start a round and discover what blocks reaping. The nodes that come directly
   * after such servers therefore take one key each, as a probe.
   */
  #isInCharge(key: Key): boolean {
    const { ring, self } = this.#env;
    const counted = this.#env.listOf(key)?.counted ?? [];
    const place = counted.indexOf(self);
    if (place === 0 && key === this.#probe) this.#probe = undefined;
    if (place <= 0 || ring === undefined) return place === 0;
    if (this.#probe !== undefined && this.#probe !== key && this.#candidates.has(this.#probe)) return false;
    const before = counted.slice(0, place).map((node) => memberOf(ring.view, node));
    if (!before.every((member) => member !== undefined && isKeeper(member))) return false;
    this.#probe = key;
    return true;
  }

  #arm(): void {
    const { timers, now, config } = this.#env;
    if (config.reapAfterMs === Number.POSITIVE_INFINITY) return;
    if (this.#round !== undefined) {
      if (!timers.has("reap")) timers.set("reap", now + RESEND_MS);
    } else if (this.#candidates.size === 0) timers.clear("reap");
    else timers.set("reap", Math.max(now, Math.min(...[...this.#candidates.values()].map(({ dueAt }) => dueAt))));
  }
}

/** An actor starts with the id of the node that generated it (`identifiers.ts`). */
function writersOf(clock: Clock): NodeId[] {
  return [...new Set(withoutMarkers(clock).map(({ actor }) => actor.slice(0, NODE_ID_CHARACTERS) as NodeId))];
}
