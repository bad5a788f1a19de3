/**
 * Serves requests on the leader. Requests wait until the leader's role is "leading".
 *
 * A write is evaluated against the latest state, including uncommitted entries. Its result is appended to the log, and
 * the reply is sent once that entry is committed. A retry with a known operation id gets the original reply (Raft
 * thesis, 6.3), unless the id was used for a different write.
 *
 * A read is answered from the committed state once the leader has confirmed that it still leads: by its lease, or else
 * by a heartbeat round that began after the read arrived, as in the read index protocol (Raft thesis, 6.4).
 *
 * Expired items are deleted through the log before a request would see them, so that the next leader's clocks cannot
 * bring them back.
 *
 * Limits: those of `requests.ts`, and PENDING_WEIGHT_MAX of uncommitted entries.
 */

import { assert } from "../../base/assert.ts";
import type { Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import { batchEntry, batchResult } from "./batch.ts";
import { define } from "./define.ts";
import { drop, isDropMarker, remainsOfDropped } from "./drop.ts";
import { entryOf, replyIn } from "./dynamodb-engine.ts";
import { type Entry, INVALID, type Row, WRITTEN, entryWeight, foundIn, rowWeight, batchesOf } from "./entry.ts";
import { Refused, decide } from "./item.ts";
import type { Leader } from "./leader.ts";
import { leftRows } from "./left-behind.ts";
import { digestOfAsk } from "./operations.ts";
import { guardFailure } from "./partition-guard.ts";
import { votersOf } from "./quorum.ts";
import { type ReadAsk, read } from "./reading.ts";
import type { Replica } from "./replica.ts";
import { viewOf } from "./row-view.ts";
import { PAGE_WEIGHT } from "./rows.ts";
import { GROUP_BYTES_MAX, type TableAsk, type TableReport, type TableResult } from "./table-request.ts";
import { ruleRow } from "./vote-rule.ts";

const PENDING_WEIGHT_MAX = 1_048_576;
/** A read renews the lease if less than this share of it is left. */
const RENEW_SHARE = 0.5;
/** A request for changes is a long poll that waits for this share of its timeout. */
const WATCH_SHARE = 0.75;
/** How often a request checks whether the host has loaded the code for DynamoDB's requests. */
const ENGINE_POLL_MS = 20;
/** Typed tables count their time to live in seconds. */
const TTL_CHECK_MS = 1_000;

export type ServedAsk = Exclude<TableAsk, { kind: "plan-recovery" | "resign" }>;
type AnyReadAsk = ReadAsk | Extract<TableAsk, { kind: "dynamodb-read" }>;
type WriteAsk = Exclude<ServedAsk, AnyReadAsk>;
type Decision = Omit<Entry, "term" | "wall">;

interface Served {
  readonly ask: ServedAsk;
  /** The first round that can prove that this node was still the leader after the request arrived. */
  readonly round: number;
  readonly watchUntil: Millis;
  /** The digest of a write; see `operations.ts`. */
  readonly digest: number | undefined;
  /** The time by which items count as expired for this request. */
  clock?: Millis;
  /** For a write, the entry that it waits for. For a long poll, the last entry up to which it found no changes. */
  index?: number;
}

const REUSED: TableResult = {
  outcome: "failed",
  failure: { code: "invalid", fault: "The operation id was already used for a different write", isReused: true },
};

const isRead = (ask: ServedAsk): ask is AnyReadAsk =>
  "isEventual" in ask || ask.kind === "changes" || ask.kind === "left-behind";

export class Service {
  readonly #replica: Replica;
  readonly #leader: Leader;
  readonly #answer: (request: RequestId, result: TableResult) => void;
  readonly #served = new Map<RequestId, Served>();
  /**
   * The uncommitted entries, followed by what is derived from them: the rows that they write, their operation ids,
   * their total weight, and the number of their rows that can expire.
   */
  readonly #pending: (readonly [index: number, entry: Entry])[] = [];
  readonly #latest = new Map<string, Row>();
  readonly #operations = new Map<string, number>();
  #pendingWeight = 0;
  #pendingExpiring = 0;
  /** An earlier leader may have stopped in the middle of a drop. */
  #mayHaveDropped = true;
  #enginePollAt: Millis = Infinity;
  /** When typed items are next checked for expiry, and the last entry that deleted any. */
  #typedExpiry = { checkAt: 0, index: 0 };

  constructor(replica: Replica, leader: Leader, answer: (request: RequestId, result: TableResult) => void) {
    this.#replica = replica;
    this.#leader = leader;
    this.#answer = answer;
  }

  get memory(): unknown {
    return [this.#served, this.#pending, this.#mayHaveDropped, this.#enginePollAt, this.#typedExpiry];
  }

  get wakeAt(): Millis {
    let at = this.#enginePollAt;
    const { now } = this.#replica.host;
    for (const { ask, index, watchUntil } of this.#served.values())
      if (ask.kind === "changes" && index !== undefined && watchUntil > now) at = Math.min(at, watchUntil);
    return at;
  }

  take(request: RequestId, ask: ServedAsk, ttlMs: Millis): void {
    const watchUntil = this.#replica.host.now + WATCH_SHARE * ttlMs;
    const digest = digestOfAsk(ask);
    this.#served.set(request, { ask, round: this.#leader.nextRound, watchUntil, digest });
  }

  drop(request: RequestId): void {
    this.#served.delete(request);
  }

  /** Called after stepping down. Returns the open requests, each with whether its entry may still be committed. */
  abandon(): (readonly [RequestId, mayTakeEffect: boolean])[] {
    return [...this.#served].map(([request, { ask, index }]) => [request, !isRead(ask) && index !== undefined]);
  }

  /** With `isTransferring`, new writes wait so that the target of a leadership transfer can catch up. */
  advance(isTransferring: boolean): void {
    const { role, host } = this.#replica;
    this.#enginePollAt = Infinity;
    if (role !== "leading") return;
    if (!isTransferring) this.#finishDrops();
    this.#answerWrites();
    if (this.#served.size === 0) return;
    const leader = this.#leader;
    const lease = leader.votesOfLease();
    for (const [request, served] of this.#served) {
      const { ask } = served;
      if (!isRead(ask) && (served.index !== undefined || isTransferring || this.#pendingWeight > PENDING_WEIGHT_MAX))
        continue;
      if ("action" in ask && host.dynamoDb?.() === undefined) {
        this.#enginePollAt = host.now + ENGINE_POLL_MS;
        continue;
      }
      // A write needs a round only to read the voters' clocks for expiry.
      const needsRound = isRead(ask) || this.#hasExpiring();
      const isWatching = ask.kind === "changes" && served.index !== undefined;
      const votes = needsRound && !isWatching ? (lease ?? leader.votesOfRound(served.round)) : [];
      if (votes === undefined) {
        leader.requestRound(served.round);
        continue;
      }
      served.clock ??= needsRound ? leader.clockOf(votes) : 0;
      if ("action" in ask && !isTransferring) this.#expireTyped(needsRound ? votes : lease);
      // A denial is not logged: followers of protocol 3 could not parse it, and a later attempt may be allowed.
      const denial = "writes" in ask ? guardFailure(ask, (address) => this.#rowAt(address)) : undefined;
      if (isRead(ask)) this.#read(request, served, ask, this.#report(lease === undefined ? "round" : "lease", votes));
      else if (denial !== undefined) this.#end(request, { outcome: "failed", failure: denial });
      else if (this.#mayHaveForgotten(ask)) {
        const failure = { code: "forgotten", mayTakeEffect: false, index: this.#replica.log.commitIndex } as const;
        this.#end(request, { outcome: "failed", failure });
      } else served.index = this.#write(ask, served);
    }
    // A retried operation may be committed already.
    this.#answerWrites();
  }

  #read(request: RequestId, served: Served, ask: AnyReadAsk, report: TableReport): void {
    const { log, host } = this.#replica;
    if (log.rows.firstExpiry <= served.clock!) return this.#sweep(served.clock!);
    const mayWatch = ask.kind === "changes" && ask.since !== undefined && host.now < served.watchUntil;
    if (mayWatch && served.index === log.commitIndex) return;
    if (ask.kind === "dynamodb-read" && log.commitIndex < this.#typedExpiry.index) return;
    const result: TableResult =
      ask.kind === "dynamodb-read"
        ? { outcome: "dynamodb", ...host.dynamoDb!()!.read(ask, { rows: log.rows, wall: host.wall }), report }
        : read(ask, log, report, 0);
    if (mayWatch && result.outcome === "changes" && result.changes.length === 0)
      return void (served.index = log.commitIndex);
    if (report.proof === "lease" && ask.kind !== "changes" && this.#leader.votesOfLease(RENEW_SHARE) === undefined)
      this.#leader.requestRound();
    this.#end(request, result);
  }

  /** Whether an earlier attempt of this write may have been applied so long ago that its outcome is forgotten. */
  #mayHaveForgotten(ask: WriteAsk): boolean {
    if (!("since" in ask) || this.#indexOf(ask.operation) !== undefined) return false;
    return (ask.since ?? Infinity) < this.#replica.log.rows.forgottenUpTo;
  }

  /** Appends the write unless its operation is known already. Returns the index of its entry. */
  #write(ask: WriteAsk, { clock = 0, digest }: Served): number {
    const { log } = this.#replica;
    const operation = "operation" in ask ? ask.operation : undefined;
    this.#sweep(clock);
    const known = operation === undefined ? undefined : this.#indexOf(operation);
    if (known !== undefined) return known;
    let decision: Decision;
    try {
      decision = this.#decide(ask, log.last.index + 1, clock);
      const written = decision.rows.filter((row) => row[2] === log.last.index + 1);
      const growth = written.reduce((sum, row) => sum + weightOf(row) - weightOf(this.#rowAt(row[0])), 0);
      // Left-behind items and the group's internal settings must fit even when the group is full.
      const bytesMax = (ask.kind === "hand-in" || ask.kind === "set-votes" ? 3 : 1) * GROUP_BYTES_MAX;
      if (growth > 0 && log.rows.bytes + this.#pendingWeight + growth > bytesMax) throw new Refused({ code: "full" });
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      decision = { rows: [], failure: error.failure };
    }
    const index = this.#append({ ...decision, operation, digest });
    this.#mayHaveDropped ||= decision.rows.some(isDropMarker);
    this.#finishDrops();
    return index;
  }

  #decide(ask: WriteAsk, index: number, clock: Millis): Decision {
    const { log, host } = this.#replica;
    const view = viewOf(log.rows, this.#latest);
    if (ask.kind === "write") return decide(ask.writes, index, view, host.wall);
    if (ask.kind === "batch") return batchEntry(ask.writes, index, view, host.wall);
    if (ask.kind === "drop") return drop(ask.table, ask.index, index, view);
    if (ask.kind === "dynamodb-write") return entryOf(host.dynamoDb!()!.write(ask, { view, index, wall: host.wall }));
    if (ask.kind === "define") return define(ask.table, ask.settings, index, view);
    if (ask.kind === "recover") return { rows: [] };
    if (ask.kind === "set-votes") return { rows: [ruleRow(ask.rule, index)] };
    return { rows: leftRows(ask.items, index, Math.max(clock, host.wall)) };
  }

  #sweep(clock: Millis): void {
    const { log } = this.#replica;
    if (log.rows.firstExpiry > clock && this.#pendingExpiring === 0) return;
    const committed = log.rows.expiredAt(clock).filter(([address]) => !this.#latest.has(address));
    const pending = [...this.#latest.values()].filter((row) => row[3] > 0 && row[3] <= clock);
    this.#delete([...committed, ...pending].map(([address]) => address));
  }

  /** Deletes the typed items whose time to live has passed. It needs the clocks of a quorum, but does not wait for them. */
  #expireTyped(votes: readonly NodeId[] | undefined): void {
    const { log, host } = this.#replica;
    if (votes === undefined || host.now < this.#typedExpiry.checkAt) return;
    const expired = host.dynamoDb!()!.expired(log.rows, this.#leader.clockOf(votes));
    this.#delete(expired.filter((address) => !this.#latest.has(address)));
    const index = expired.length > 0 ? log.last.index : this.#typedExpiry.index;
    this.#typedExpiry = { checkAt: host.now + TTL_CHECK_MS, index };
  }

  /** Runs before any further write, so that a table of the same name starts empty. */
  #finishDrops(): void {
    if (!this.#mayHaveDropped) return;
    this.#mayHaveDropped = false;
    this.#delete(remainsOfDropped(viewOf(this.#replica.log.rows, this.#latest)));
  }

  #delete(addresses: readonly string[]): void {
    const { log } = this.#replica;
    for (const run of batchesOf(addresses, (address) => rowWeight([address, null, 0, 0]), PAGE_WEIGHT))
      this.#append({ rows: run.map((address) => [address, null, log.last.index + 1, 0]) });
  }

  #hasExpiring(): boolean {
    return this.#replica.log.rows.firstExpiry < Infinity || this.#pendingExpiring > 0;
  }

  #append(decision: Decision): number {
    const index = this.#leader.append(decision);
    const entry = this.#replica.log.entry(index)!;
    for (const row of entry.rows) if (row[2] === index) this.#latest.set(row[0], row);
    if (entry.operation !== undefined) this.#operations.set(entry.operation, index);
    this.#pending.push([index, entry]);
    this.#count(entry, 1);
    return index;
  }

  #count(entry: Entry, sign: 1 | -1): void {
    this.#pendingWeight += sign * entryWeight(entry);
    this.#pendingExpiring += sign * entry.rows.filter((row) => row[3] > 0).length;
  }

  #answerWrites(): void {
    const { log } = this.#replica;
    // Keep the entries here, because a large commit may compact them out of the log immediately.
    const done = new Map<number, Entry>();
    while ((this.#pending[0]?.[0] ?? Infinity) <= log.commitIndex) {
      const [index, entry] = this.#pending.shift()!;
      done.set(index, entry);
      for (const row of entry.rows)
        if (this.#latest.get(row[0]) === row && row[2] === index) this.#latest.delete(row[0]);
      this.#operations.delete(entry.operation ?? "");
      this.#count(entry, -1);
    }
    assert(this.#pending.length > 0 || this.#latest.size === 0, "an uncommitted row must belong to a pending entry");
    for (const [request, { ask, digest, index = Infinity }] of this.#served)
      if (index <= log.commitIndex && !isRead(ask)) {
        const entry = done.get(index) ?? log.entry(index);
        const first = entry?.digest ?? ("operation" in ask ? log.rows.digestOf(ask.operation) : 0);
        this.#end(request, first !== 0 && first !== digest ? REUSED : this.#resultOf(ask, index, entry));
      }
  }

  #resultOf(ask: WriteAsk, index: number, entry: Entry | undefined): TableResult {
    const { log } = this.#replica;
    const votes = votersOf(log.config).filter((node) => this.#leader.has(node, index));
    const report = { ...this.#report("log", votes), index };
    if (entry?.failure !== undefined) return { outcome: "failed", failure: entry.failure };
    if (entry !== undefined && ask.kind === "dynamodb-write") return { outcome: "dynamodb", ...replyIn(entry), report };
    if (entry !== undefined && ask.kind === "batch") return { outcome: "written", ...batchResult(entry), report };
    if (entry !== undefined) {
      const items = ask.kind === "hand-in" ? [] : entry.rows.map(foundIn);
      return { outcome: "written", failed: entry.failed, items, report };
    }
    const failed = log.rows.outcomeOf("operation" in ask ? ask.operation : "")?.[2] ?? WRITTEN;
    if (failed !== INVALID && ask.kind === "dynamodb-write")
      return { outcome: "dynamodb", isError: failed >= 0, report };
    if (failed === WRITTEN && ask.kind === "batch") return { outcome: "written", refused: [], items: [], report };
    if (failed !== INVALID) return { outcome: "written", failed: failed < 0 ? undefined : failed, items: [], report };
    return { outcome: "failed", failure: { code: "invalid", fault: "This operation was refused before" } };
  }

  #indexOf(operation: string): number | undefined {
    return this.#operations.get(operation) ?? this.#replica.log.rows.outcomeOf(operation)?.[1];
  }

  #rowAt(address: string): Row | undefined {
    const row = this.#latest.get(address) ?? this.#replica.log.rows.get(address);
    return row?.[1] === null ? undefined : row;
  }

  #report(proof: TableReport["proof"], votes: readonly NodeId[]): TableReport {
    const { host, log, era } = this.#replica;
    return { by: host.self, era, term: this.#leader.term, index: log.commitIndex, proof, votes };
  }

  #end(request: RequestId, result: TableResult): void {
    this.#served.delete(request);
    this.#answer(request, result);
  }
}

const weightOf = (row: Row | undefined): number => (typeof row?.[1] === "string" ? rowWeight(row) : 0);
