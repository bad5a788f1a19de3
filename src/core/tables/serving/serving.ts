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
 * Limits: those of `requests.ts`, and PENDING_WEIGHT_MAX of uncommitted entries.
 */

import type { Millis, NodeId, RequestId } from "../../protocol/identifiers.ts";
import { type Admission, DRAW_POLL_MS } from "../capacity/admission.ts";
import type { Refusal } from "../capacity/meter.ts";
import { TokenBuckets } from "../capacity/token-buckets.ts";
import { readWithTags } from "./cursor-tags.ts";
import { type Entry, foundIn } from "../rows/entry.ts";
import { ExportSnapshots } from "./export-snapshots.ts";
import { withIndexes, withVersions } from "./item-versions.ts";
import type { Leader } from "../raft/leader.ts";
import { digestOfRequest } from "./operations.ts";
import { guardFailure } from "../guests/partition-guard.ts";
import { CATALOG } from "../partitions/catalog.ts";
import { Gate } from "../partitions/gate.ts";
import { decisionIn, isForRead, resolution } from "../partitions/transaction-rows.ts";
import { type Decision, PendingEntries } from "./pending-entries.ts";
import { votersOf } from "../raft/quorum.ts";
import { type ReadRequest, read } from "./reading.ts";
import type { Replica } from "../raft/replica.ts";
import { restoresTyped } from "./restoring.ts";
import { viewOf } from "../rows/row-view.ts";
import { SLICE_PAUSE_MS } from "../rows/rows.ts";
import { Sweeper } from "./sweeper.ts";
import type { TableRequest, TableReport, TableResult } from "../table-request.ts";
import { type WriteRequest, decisionOf, resultOfEntry, resultOfOutcome } from "./writing.ts";

const PENDING_WEIGHT_MAX = 1_048_576;
/** A read renews the lease if less than this share of it is left. */
const RENEW_SHARE = 0.5;
/** A request for changes is a long poll that waits for this share of its timeout. */
const WATCH_SHARE = 0.75;
/** How often a request checks whether the host has loaded the code for DynamoDB's requests. */
const ENGINE_POLL_MS = 20;

export type ServedRequest = Exclude<TableRequest, { kind: "archive" | "draw" | "plan-recovery" | "resign" }>;
type AnyReadRequest = ReadRequest | Extract<TableRequest, { kind: "dynamodb-read" | "export" }>;

interface Served {
  readonly request: ServedRequest;
  /** The first round that can prove that this node was still the leader after the request arrived. */
  readonly round: number;
  readonly watchUntil: Millis;
  /** The digest of a write; see `operations.ts`. */
  readonly digest: number | undefined;
  /** The time by which items count as expired for this request. */
  clock?: Millis;
  /** For a write, the entry that it waits for. For a long poll, the last entry up to which it found no changes. */
  index?: number;
  /** The capacity units that a write was charged. */
  units?: number | undefined;
}

const REUSED: TableResult = {
  outcome: "failed",
  failure: { code: "invalid", fault: "The operation id was already used for a different write", isReused: true },
};

const isRead = (request: ServedRequest): request is AnyReadRequest =>
  "isEventual" in request || request.kind === "changes" || request.kind === "left-behind" || request.kind === "export";

/** Whether a leader whose disk fails may be able to answer this request; see `Service.#withoutEntry`. */
export const mayNeedNoEntry = (request: TableRequest): boolean =>
  request.kind === "define" ||
  (request.kind === "partition" && (request.step.type === "release" || isForRead(request.step)));

/** Other groups act on the reply to such a request, so its entry must outlive a restore of this server. */
const isStepOfTransaction = (request: ServedRequest): boolean =>
  request.kind === "partition"
    ? ["finish", "resolve"].includes(request.step.type)
    : request.route?.transaction?.isRead === false;

export class Service {
  readonly buckets: TokenBuckets;
  readonly #admission: Admission;
  readonly #replica: Replica;
  readonly #leader: Leader;
  readonly #answer: (id: RequestId, result: TableResult) => void;
  readonly #served = new Map<RequestId, Served>();
  readonly #pending: PendingEntries;
  readonly #sweeper: Sweeper;
  readonly #exports = new ExportSnapshots();
  /** Undefined in group 0 while no table is partitioned. */
  #gate: Gate | undefined;
  #enginePollAt: Millis = Infinity;
  /** When a request continues to build an index, or checks whether its tokens have arrived. */
  #nextSliceAt: Millis = Infinity;

  constructor(
    replica: Replica,
    leader: Leader,
    admission: Admission,
    answer: (id: RequestId, result: TableResult) => void,
  ) {
    this.#replica = replica;
    this.#leader = leader;
    this.#answer = answer;
    this.#pending = new PendingEntries(replica, leader);
    this.#sweeper = new Sweeper(replica, this.#pending);
    this.#admission = admission;
    this.buckets = new TokenBuckets(replica, this.#pending);
  }

  get memory(): unknown {
    const parts = [this.#pending, this.#sweeper, this.#exports, this.buckets].map(({ memory }) => memory);
    return [this.#served, parts, this.#enginePollAt, this.#nextSliceAt];
  }

  get wakeAt(): Millis {
    const { now } = this.#replica.host;
    let at = Math.min(this.#enginePollAt, this.#nextSliceAt, this.#exports.wakeAt(now));
    for (const { request, index, watchUntil } of this.#served.values())
      if (request.kind === "changes" && index !== undefined && watchUntil > now) at = Math.min(at, watchUntil);
    return Math.min(at, this.#gate?.wakeAt ?? Infinity);
  }

  /** See `Splitter.copiedAt`. */
  get copiedAt(): Millis {
    return this.#gate?.copiedAt ?? -Infinity;
  }

  take(id: RequestId, request: ServedRequest, ttlMs: Millis): void {
    const watchUntil = this.#replica.host.now + WATCH_SHARE * ttlMs;
    const digest = digestOfRequest(request);
    this.#served.set(id, { request, round: this.#leader.nextRound, watchUntil, digest });
  }

  drop(id: RequestId): void {
    this.#served.delete(id);
  }

  /** Called after stepping down. Returns the open requests, each with whether its entry may still be committed. */
  abandon(): (readonly [RequestId, mayTakeEffect: boolean])[] {
    return [...this.#served].map(([id, { request, index }]) => [id, !isRead(request) && index !== undefined]);
  }

  /** With `isTransferring`, new writes wait so that the target of a leadership transfer can catch up. */
  advance(isTransferring: boolean): void {
    const { role, host } = this.#replica;
    this.#enginePollAt = this.#nextSliceAt = Infinity;
    this.#exports.advance(host.now);
    if (role !== "leading") return;
    if (!isTransferring) this.buckets.recordPeaks();
    if (!isTransferring) this.#sweeper.keepStreams();
    if (!isTransferring) this.#sweeper.finishDrops();
    this.#answerWrites();
    this.#openGate();
    this.#gate?.advance(isTransferring);
    if (this.#served.size === 0) return;
    const leader = this.#leader;
    const lease = leader.votesOfLease();
    // Writes keep their order, so none may overtake one whose admission is undecided.
    let isUndecided = false;
    for (const [id, served] of this.#served) {
      const { request } = served;
      if (this.#replica.disk.isFailing && !isRead(request)) {
        const decision = this.#withoutEntry(request, served.index);
        const report = this.#report("lease", [host.self]);
        const items = request.kind === "partition" ? (decision?.rows.map(foundIn) ?? []) : [];
        if (decision !== undefined) this.#end(id, { outcome: "written", failed: decision.failed, items, report });
        continue;
      }
      if (!isRead(request) && (served.index !== undefined || isTransferring || this.#isBusy())) continue;
      const verdict = this.#gate?.admit(request);
      if (verdict !== undefined) {
        if (verdict !== "wait") this.#end(id, verdict);
        continue;
      }
      if (("action" in request || restoresTyped(request)) && host.dynamoDb?.() === undefined) {
        this.#enginePollAt = host.now + ENGINE_POLL_MS;
        continue;
      }
      if (isUndecided && !isRead(request)) continue;
      // A write needs a round only to read the voters' clocks for expiry.
      const needsRound = isRead(request) || this.#sweeper.hasExpiring;
      const isWatching = request.kind === "changes" && served.index !== undefined;
      const votes = needsRound && !isWatching ? (lease ?? leader.votesOfRound(served.round)) : [];
      if (votes === undefined) {
        leader.requestRound(served.round);
        continue;
      }
      served.clock ??= needsRound ? leader.clockOf(votes) : 0;
      // The expiry of typed items needs the clocks of a quorum, but a write does not wait for them.
      const clocks = needsRound ? votes : lease;
      if (
        "action" in request &&
        !isTransferring &&
        clocks &&
        !this.#sweeper.expireTyped(() => leader.clockOf(clocks))
      ) {
        this.#nextSliceAt = host.now + SLICE_PAUSE_MS;
        continue;
      }
      // A denial is not logged: followers of protocol 3 could not parse it, and a later attempt may be allowed.
      const denial =
        "writes" in request ? guardFailure(request, (address) => this.#pending.view.at(address)) : undefined;
      if (isRead(request))
        this.#read(id, served, request, this.#report(lease === undefined ? "round" : "lease", votes));
      else if (denial !== undefined) this.#end(id, { outcome: "failed", failure: denial });
      else if (this.#mayHaveForgotten(request)) {
        const failure = { code: "forgotten", mayTakeEffect: false, index: this.#replica.log.commitIndex } as const;
        this.#end(id, { outcome: "failed", failure });
      } else {
        const written = this.#write(request, served);
        if (typeof written === "number") served.index = written;
        else isUndecided = !this.#throttle(id, served, written);
      }
    }
    // A retried operation may be committed already.
    this.#answerWrites();
    this.#gate?.advance(isTransferring);
  }

  /**
   * Decides a write that changes no row while the only voter cannot write: the end of an export's hold, a read's
   * question about a transaction, or a `define` such as applications repeat at every start. `index` is that of its
   * entry, if it has one already.
   */
  #withoutEntry(request: WriteRequest, index: number | undefined): Decision | undefined {
    const { log } = this.#replica;
    if (request.kind === "partition" && isForRead(request.step)) {
      const committed = viewOf(log.rows);
      const decision = decisionIn(committed, request.step.id);
      return decision === undefined || this.#leader.isCopied(decision[2])
        ? resolution(committed, request.step.id)
        : undefined;
    }
    if (request.kind === "partition" && request.step.type === "release")
      return index === undefined ? this.#gate?.decisionOf(request.step) : log.entry(index);
    if (request.kind !== "define" || this.#sweeper.isDropping) return undefined;
    const decision = decisionOf(request, this.#replica, this.#pending, 0);
    const isSame = decision.failure === undefined && decision.rows.every((row) => row === log.rows.get(row[0]));
    return isSame ? decision : undefined;
  }

  /**
   * Whether the read would see an expired item that an unfinished write may renew once the disk works. Such an item can
   * be neither shown nor reported as gone.
   */
  #dependsOnRenewal(request: ReadRequest, report: TableReport, clock: Millis): boolean {
    const { log } = this.#replica;
    const rows = this.#gate?.rows ?? log.rows;
    const written = [...this.#pending.rows.values()].flatMap(([address, text]) => (text === null ? [] : address));
    const isExpired = (address: string): boolean => (rows.get(address)?.[3] || Infinity) <= clock;
    const kept = new Set([...written, ...(this.#gate?.locks ?? [])].filter(isExpired));
    const textOf = (shown?: Set<string>): string => JSON.stringify(read(request, log, report, clock, rows, shown));
    return kept.size > 0 && textOf(kept) !== textOf();
  }

  #openGate(isNeeded = false): void {
    const { group, log } = this.#replica;
    if (this.#gate === undefined && (isNeeded || group !== 0 || CATALOG.in(log.rows, this.#pending.rows) !== undefined))
      this.#gate = new Gate(this.#replica, this.#pending, (index) => this.#leader.isCopied(index));
  }

  #read(id: RequestId, served: Served, request: AnyReadRequest, report: TableReport): void {
    const { log, host, disk } = this.#replica;
    if (this.#sweeper.hasExpired(served.clock!, this.#gate)) {
      this.#sweeper.expire(served.clock!, this.#gate);
      if (!disk.isFailing) return;
    }
    // A failing disk cannot commit those deletes, so the items are hidden. An archive has their expiry times instead.
    const hiddenBy = disk.isFailing ? served.clock! : 0;
    if (request.kind === "export") return this.#end(id, this.#exports.read(request, log.rows, report, host.now));
    const mayWatch = request.kind === "changes" && request.since !== undefined && host.now < served.watchUntil;
    if (mayWatch && served.index === log.commitIndex) return;
    // On a failing disk typed items outlast their time to live, as they may in DynamoDB.
    if (request.kind === "dynamodb-read" && this.#sweeper.isExpiringTyped && !disk.isFailing) return;
    if (request.kind !== "dynamodb-read" && disk.isFailing && this.#dependsOnRenewal(request, report, hiddenBy)) return;
    const result = this.#admission.read(request, (meter): TableResult =>
      request.kind === "dynamodb-read"
        ? {
            outcome: "dynamodb",
            ...host.dynamoDb!()!.read(request, { rows: log.rows, wall: host.wall, meter }),
            report,
          }
        : readWithTags(request, log, () => read(request, log, report, hiddenBy, this.#gate?.rows)),
    );
    if (result === "waiting") return void (this.#nextSliceAt = host.now + DRAW_POLL_MS);
    if (result === "building") return void (this.#nextSliceAt = host.now + SLICE_PAUSE_MS);
    if (mayWatch && result.outcome === "changes" && result.changes.length === 0)
      return void (served.index = log.commitIndex);
    if (report.proof === "lease" && request.kind !== "changes" && this.#leader.votesOfLease(RENEW_SHARE) === undefined)
      this.#leader.requestRound();
    this.#end(id, result);
  }

  /**
   * Returns false if the write has to wait. Like a read, throttling needs proof that this node still leads: otherwise
   * the write could be the retry of one that a later leader has applied.
   */
  #throttle(id: RequestId, { round }: Served, refusal: Refusal): boolean {
    const leader = this.#leader;
    if (refusal === "waiting") this.#nextSliceAt = this.#replica.host.now + DRAW_POLL_MS;
    else if ((leader.votesOfLease() ?? leader.votesOfRound(round)) === undefined) leader.requestRound(round);
    else this.#end(id, refusal);
    return !this.#served.has(id);
  }

  /** Writes also wait for a drop to finish, because the space that it frees counts only once it is committed. */
  #isBusy(): boolean {
    return this.#pending.weight > PENDING_WEIGHT_MAX || this.#sweeper.isDropping;
  }

  /** Whether an earlier attempt of this write may have been applied so long ago that its outcome is forgotten. */
  #mayHaveForgotten(request: WriteRequest): boolean {
    if (!("since" in request) || this.#pending.indexOf(request.operation) !== undefined) return false;
    const since = request.since ?? Infinity;
    return (this.#gate?.sinceOf(since) ?? since) < this.#replica.log.rows.forgottenUpTo;
  }

  /** Appends the write unless its operation is known already. Returns the index of its entry, if it is admitted. */
  #write(request: WriteRequest, served: Served): number | Refusal {
    const { clock = 0, digest } = served;
    const operation = "operation" in request ? request.operation : undefined;
    // An internal step reads no items, and may have to release the locks that keep them from expiring.
    if (request.kind !== "partition" && !this.#sweeper.expire(clock, this.#gate)) return "waiting";
    const known = operation === undefined ? undefined : this.#pending.indexOf(operation);
    if (known !== undefined) return known;
    // A participant has throttled this transaction, and its coordinator only had to learn that it is no retry.
    const failure = request.route?.vote?.failure;
    if (failure?.code === "throttled") return { outcome: "failed", failure: { ...failure, mayTakeEffect: false } };
    const meter = this.#admission.meterFor(request);
    const early = meter?.refusal();
    if (early !== undefined) return early;
    if (request.kind === "partition" || request.route !== undefined) this.#openGate(true);
    this.#gate?.recordStamp(request);
    const decision =
      request.kind === "partition"
        ? this.#gate!.decisionOf(request.step)
        : decisionOf(withIndexes(request, this.#replica), this.#replica, this.#pending, clock, meter);
    // The budgets of a typed request are known only now.
    const refusal = meter?.refusal();
    if (refusal !== undefined) return refusal;
    served.units = meter?.spend();
    const index = this.#pending.append({ ...decision, operation, digest });
    this.#gate?.onAppended(decision);
    this.#sweeper.finishDrops(decision);
    return index;
  }

  #answerWrites(): void {
    const { log } = this.#replica;
    const done = this.#pending.takeCommitted();
    for (const [id, { request, digest, units, index = Infinity }] of this.#served)
      if (index <= log.commitIndex && !isRead(request)) {
        if (isStepOfTransaction(request) && !this.#leader.isCopied(index)) continue;
        const entry = done.get(index) ?? log.entry(index);
        const first = entry?.digest ?? ("operation" in request ? log.rows.digestOf(request.operation) : 0);
        this.#end(id, first !== 0 && first !== digest ? REUSED : this.#resultOf(request, index, entry, units));
      }
  }

  #resultOf(request: WriteRequest, index: number, entry: Entry | undefined, units: number | undefined): TableResult {
    const { log } = this.#replica;
    const votes = votersOf(log.config).filter((node) => this.#leader.has(node, index));
    const report = { ...this.#report("log", votes), index, ...(units !== undefined && { units }) };
    if (entry === undefined)
      return resultOfOutcome(request, log.rows.outcomeOf("operation" in request ? request.operation : ""), report);
    return withVersions(resultOfEntry(request, entry, report), log.rows);
  }

  #report(proof: TableReport["proof"], votes: readonly NodeId[]): TableReport {
    const { host, log, era, group } = this.#replica;
    const source = { by: host.self, ...(group !== 0 && { group }), era };
    return { ...source, term: this.#leader.term, index: log.commitIndex, proof, votes };
  }

  #end(id: RequestId, result: TableResult): void {
    this.#served.delete(id);
    this.#answer(id, result);
  }
}
