/**
 * Reaping: drops a record that consists only of tombstones, once it is proved that no older version of the key
 * exists anywhere. Without that proof, a node that was away would bring deleted values back. The first node
 * that counts for a key starts a round, for a few keys at a time. Its states, in order:
 *
 *   watching  every member is asked to watch the keys (`reap-watch.ts`)
 *   proving   all members are watching; each is asked whether anything has touched the keys since
 *   dropped   nothing has: every member that has the record drops it
 *
 * Limits: CANDIDATES_MAX records are remembered. There is one round at a time, of up to REAPED_RECORDS_MAX
 * records. The proof needs a link between every two members, so a ring that routes messages reaps nothing.
 */

import { keyOfRecord } from "../ring/address.ts";
import { type Clock, type DvvSet, isDeleted, spareEntries } from "../replica/dvvset.ts";
import type { ReapObstacle, ScannedRecord } from "../protocol/effect.ts";
import { keepMsOf } from "../backup/history-ledger.ts";
import { type Key, type Millis, NOT_REAPING, type NodeId, type RequestId } from "../protocol/identifiers.ts";
import { isDormant, isKeeper, memberOf, membersDigest, remainingMembers } from "../membership/membership.ts";
import { type Digest, recordDigest } from "../repair/merkle-forest.ts";
import type {
  ReapDrop,
  ReapProofReply,
  ReapProofRequest,
  ReapWatchReply,
  ReapWatchRequest,
  ReapedRecord,
} from "../protocol/message.ts";
import type { Environment } from "../protocol/environment.ts";
import { reads } from "../protocol/protocol-versions.ts";

const CANDIDATES_MAX = 4_096;
export const REAPED_RECORDS_MAX = 64;
const KEY_CHARACTERS_MAX = 8_192;
const RESEND_MS = 1_000;
const TRIES = 3;
const NODE_ID_CHARACTERS = 32;
/** The protocol version that introduced shortened clocks. */
const CLOCKS_SINCE = 3;
const AGAIN_MS = 1_000;
const AGAIN_MS_MAX = 30_000;

export interface ReapingActions {
  /** Sends a message to a member, which may be this node itself. */
  ask(to: NodeId, message: ReapWatchRequest | ReapProofRequest | ReapDrop): void;
}

/** What `inspect` shows. */
export interface ReapingView {
  /** Tombstones that the scrub has read and that this node is to reap. At most CANDIDATES_MAX. */
  readonly tombstones: number;
  /** The same for records whose clocks are to be shortened. */
  readonly longClocks: number;
  /** The members that blocked the last round, and why. */
  readonly blockedBy: readonly { readonly node: NodeId; readonly why: ReapObstacle }[];
}

interface Candidate {
  readonly digest: Digest;
  readonly isTombstone: boolean;
  /** The nodes whose writes are covered by what is to be dropped. */
  readonly writers: readonly NodeId[];
  /** At first `reapAfterMs` after the scrub has seen the record. That saves work, and is no part of the proof. */
  dueAt: Millis;
  /** The delay after a failed round. It doubles up to AGAIN_MS_MAX. */
  againMs: Millis;
}

interface Round {
  readonly request: RequestId;
  readonly members: readonly NodeId[];
  /** The digest of these members. Nodes that join later do not change it. */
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
 * - When all members are watching, none has an old copy, on the disk or in memory: each has exactly this
 *   record, or none.
 * - A message with an old copy must have been sent earlier. Each member renews the epochs of its links before
 *   it gives its second answer. If the message arrives before that, the key is touched, and the round fails. If
 *   it arrives later, it is ignored.
 * - Whatever is sent afterwards comes from a node without an old copy.
 *
 * So no old copy exists, and none can appear again. It does not matter when each member drops the record, or
 * whether some never hear of it: a tombstone that comes back is harmless, and is reaped again. The proof needs
 * no clock, no order of messages and no limit on delays.
 *
 * Dormant members are members in this proof, and they do not answer. So no tombstone is reaped while one exists, and
 * what it brings back meets the tombstones. Forgetting a dormant member leaves an entry that is dormant for good.
 *
 * **What it assumes.** No disk goes back in time: a browser profile that is restored from a backup has its old
 * records, and nobody is left to say that they were deleted. A removed member never returns under its old id.
 * Nodes that are not members neither keep nor send records. The first cannot be checked, so `reapAfterMs` is
 * Infinity by default, and tombstones are kept.
 */
export class Reaping {
  readonly #env: Environment;
  readonly #node: ReapingActions;
  readonly #candidates = new Map<Key, Candidate>();
  readonly #blockedBy = new Map<NodeId, ReapObstacle>();
  #round: Round | undefined;
  /** The one candidate for which this node is not first; see `#isInCharge`. */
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

  /** The scrub has read these records from this node's disk. */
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

  /** Another node's round has succeeded. A second round for the same records would disturb an idle cluster. */
  onDrop({ records }: ReapDrop): void {
    for (const { key, digest } of records) {
      if (this.#candidates.get(key)?.digest !== digest) continue;
      this.#candidates.delete(key);
      this.#blockedBy.clear();
    }
    this.#arm();
  }

  onWatchReply(from: NodeId, { request, watch, quiet }: ReapWatchReply): void {
    const round = this.#round;
    if (round?.request !== request || round.phase !== "watching" || !round.missing.has(from)) return;
    if (watch === NOT_REAPING && quiet.length === 0) return this.#stop(from, "not-reaping");
    round.watches.set(from, watch);
    this.#answered(round, from, quiet);
    if (this.#round !== round || round.missing.size > 0) return;
    // From now on, all members are watching.
    round.phase = "proving";
    round.tries = 0;
    for (const node of round.members) round.missing.add(node);
    for (const node of round.members) this.#ask(round, node);
    this.#env.timers.set("reap", this.#env.now + RESEND_MS);
  }

  onProofReply(from: NodeId, { request, quiet }: ReapProofReply): void {
    const round = this.#round;
    if (round?.request !== request || round.phase !== "proving" || !round.missing.has(from)) return;
    this.#answered(round, from, quiet);
    if (this.#round !== round) return;
    const { self } = this.#env;
    // This node renews its own epochs last, because the answers of the others are addressed to the present ones.
    if (round.missing.size === 1 && round.missing.has(self)) this.#ask(round, self);
    if (round.missing.size > 0) return;
    const records = round.quiet.map((i) => round.records[i]!);
    for (const { key } of records) this.#candidates.delete(key);
    this.#end(round);
    for (const node of round.members)
      this.#node.ask(node, { kind: "reap-drop", watch: round.watches.get(node) ?? "", records });
  }

  /**
   * The clock entries that a round would drop; none if the record is to stay as it is.
   *
   * A record with values is shortened instead of dropped. Each actor that ever wrote a key has an entry in its clock.
   * An entry without a dot among the siblings is spare: it only keeps overwritten versions from coming back. The proof
   * says that no such version exists, so all members remove the spare entries and still have equal records. A member
   * that misses this keeps the longer clock, and a merge or an old context may bring entries back. That is harmless,
   * and they are removed another time. `spareClockEntriesMax` entries may stay, so that rounds come to an end.
   *
   * Where a bucket keeps a history, clocks stay as they are: a point-in-time read merges old records with the
   * present one.
   */
  #toGo(key: Key, set: DvvSet): Clock {
    if (isDeleted(set)) return set.clock;
    const { config } = this.#env;
    const max = config.spareClockEntriesMax;
    if (config.reapAfterMs === Number.POSITIVE_INFINITY || set.clock.length <= max) return [];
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
      const { digest, isTombstone, writers, dueAt } = candidate;
      if (dueAt > now) continue;
      // A member with an older build would keep the longer clock, and give it back to the others.
      if (!isTombstone && this.#env.protocol < CLOCKS_SINCE) {
        this.#again(candidate);
        continue;
      }
      if (!this.#isInCharge(key)) {
        this.#candidates.delete(key);
        continue;
      }
      // A client may have read a value that only an unknown node has, and deleted it elsewhere. That node would
      // not be asked. A member that departed so long ago that it is forgotten counts as unknown, too, and its
      // tombstones stay.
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
      else if (!this.#env.reads(node, "reap-watch-request")) this.#stop(node, "older");
      else if (!this.#env.reachable(node)) this.#stop(node, "unreachable");
    if (this.#round === round && !reads(this.#env.protocol, "reap-watch-request")) this.#stop(this.#env.self, "older");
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

  /** The round has failed because of this member. */
  #stop(by: NodeId, why: ReapObstacle): void {
    this.#blocked(by, why);
    if (this.#round !== undefined) this.#end(this.#round);
  }

  /** The records that are left are tried again later. */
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
   * The first node that counts for a key reaps it. A server that keeps data is first for every key, so if it is down or
   * has no `reapAfterMs`, nobody would begin a round and learn what stands in the way. The nodes that come right after
   * such servers therefore take on one key each, as a probe.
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

/** An actor begins with the id of the node that drew it (`identifiers.ts`). */
function writersOf(clock: Clock): NodeId[] {
  return [...new Set(clock.map(({ actor }) => actor.slice(0, NODE_ID_CHARACTERS) as NodeId))];
}
