/**
 * Serves requests on the leader. Requests wait until the leader's role is "leading". Each then passes the stages that
 * `#serveWrite` or `#serveRead` lists. A request that has to wait begins with the first stage again at the next step.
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

import type { Millis, NodeId, RequestId } from "../../dynamo/protocol/identifiers.ts";
import { type Admission, DRAW_POLL_MS } from "../capacity/admission.ts";
import type { Meter, Refusal } from "../capacity/meter.ts";
import { TokenBuckets } from "../capacity/token-buckets.ts";
import { withTags } from "../recovery/cursor-tags.ts";
import { type Entry, foundIn } from "../rows/entry.ts";
import { ExportSnapshots } from "./export-snapshots.ts";
import { withIndexes, withVersions } from "../recovery/item-versions.ts";
import type { Leader } from "../raft/leader.ts";
import { checkDenial } from "../guests/item-checks.ts";
import { guardFailure } from "../guests/partition-guard.ts";
import { CATALOG } from "../partitions/catalog.ts";
import { copiedAddresses } from "../partitions/routes.ts";
import { Gate } from "../partitions/gate.ts";
import { decisionIn, isForRead, resolution } from "../partitions/transaction-rows.ts";
import { historyAddress } from "../point-in-time/history-setting.ts";
import { type Decision, PendingEntries } from "./pending-entries.ts";
import { votersOf } from "../raft/quorum.ts";
import { type PlainRead, read } from "./reading.ts";
import type { Replica } from "../raft/replica.ts";
import { viewOf } from "../rows/row-view.ts";
import { SLICE_PAUSE_MS } from "../rows/rows.ts";
import { Sweeper } from "./sweeper.ts";
import {
  type ReadRequest,
  type WriteRequest,
  digestOfRequest,
  has,
  isChecked,
  isDynamoDbCall,
  isPoll,
  isRead,
  needsEngine,
  operationIdOf,
  sinceOf,
} from "../request-kinds.ts";
import type { TableRequest, TableReport, TableResult } from "../table-request.ts";
import { decisionOf, resultOfEntry, resultOfOutcome } from "./writing.ts";

const PENDING_WEIGHT_MAX = 1_048_576;
/** A read renews the lease if less than this share of it is left. */
const RENEW_SHARE = 0.5;
/** A request for changes is a long poll that waits for this share of its timeout. */
const WATCH_SHARE = 0.75;
/** How often a request checks whether the host has loaded the code for DynamoDB's requests. */
const ENGINE_POLL_MS = 20;

type ServedRequest = ReadRequest | WriteRequest;

interface Served {
  readonly request: ServedRequest;
  /** The first round that can prove that this node was still the leader after the request arrived. */
  readonly round: number;
  readonly watchUntil: Millis;
  /** The digest of a write; see `request-kinds.ts`. */
  readonly digest: number | undefined;
  /** The time by which items count as expired for this request. */
  clock?: Millis;
  /** For a write, the entry that it waits for. For a long poll, the last entry up to which it found no changes. */
  index?: number;
  /** The capacity units that a write was charged. */
  units?: number | undefined;
}

/** What the requests of one call of `advance` share. */
interface Pass {
  readonly isTransferring: boolean;
  readonly lease: readonly NodeId[] | undefined;
  /** Writes keep their order, so none may overtake one whose admission is undecided. */
  isUndecided: boolean;
}

/** One request's way through the stages. */
interface Turn<Request extends ServedRequest = ServedRequest> {
  readonly request: Request;
  readonly served: Served;
  readonly pass: Pass;
  /** The voters that have confirmed the leadership. Empty if the request needs no proof. */
  votes: readonly NodeId[];
  meter: Meter | undefined;
}

/** A stage ends the request with a result, makes it wait, or passes it to the next stage by returning undefined. */
type Verdict = TableResult | "wait" | undefined;

const REUSED: TableResult = {
  outcome: "failed",
  failure: { code: "invalid", fault: "The operation id was already used for a different write", isReused: true },
};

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
      if (isPoll(request) && index !== undefined && watchUntil > now) at = Math.min(at, watchUntil);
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
    this.#createGateIfNeeded();
    this.#gate?.advance(isTransferring);
    if (this.#served.size === 0) return;
    const pass: Pass = { isTransferring, lease: this.#leader.votesOfLease(), isUndecided: false };
    for (const [id, served] of this.#served) {
      const { request } = served;
      const verdict = isRead(request)
        ? this.#serveRead({ request, served, pass, votes: [], meter: undefined })
        : this.#serveWrite({ request, served, pass, votes: [], meter: undefined });
      if (verdict !== "wait") this.#end(id, verdict);
    }
    // A retried operation may be committed already.
    this.#answerWrites();
    this.#gate?.advance(isTransferring);
  }

  /** A write that passes all stages waits for its entry, and `#answerWrites` replies. */
  #serveWrite(turn: Turn<WriteRequest>): TableResult | "wait" {
    return (
      this.#bypassFailingDisk(turn) ??
      this.#awaitLog(turn) ??
      this.#route(turn) ??
      this.#awaitEngine(turn) ??
      this.#keepOrder(turn) ??
      this.#proveLeadership(turn) ??
      this.#expireTyped(turn) ??
      this.#authorize(turn) ??
      this.#rejectForgotten(turn) ??
      this.#expireBeforeWrite(turn) ??
      this.#deduplicate(turn) ??
      this.#check(turn) ??
      this.#meter(turn) ??
      this.#evaluateWrite(turn)
    );
  }

  /** A read is authorized and metered during its evaluation, which followers share for eventual reads. */
  #serveRead(turn: Turn<ReadRequest>): TableResult | "wait" {
    return (
      this.#route(turn) ??
      this.#awaitEngine(turn) ??
      this.#proveLeadership(turn) ??
      this.#expireTyped(turn) ??
      this.#expireBeforeRead(turn) ??
      this.#evaluateRead(turn)
    );
  }

  #bypassFailingDisk({ request, served }: Turn<WriteRequest>): Verdict {
    const { disk, host } = this.#replica;
    if (!disk.isFailing) return undefined;
    const decision = this.#withoutEntry(request, served.index);
    if (decision === undefined) return "wait";
    const items = request.kind === "partition" ? decision.rows.map(foundIn) : [];
    return { outcome: "written", failed: decision.failed, items, report: this.#report("lease", [host.self]) };
  }

  /** Waits for the write's own entry, or until the log takes new ones. */
  #awaitLog({ request, served, pass }: Turn<WriteRequest>): Verdict {
    const isBusy = this.#pending.weight > PENDING_WEIGHT_MAX || this.#sweeper.holdsBack(request);
    return served.index !== undefined || pass.isTransferring || isBusy ? "wait" : undefined;
  }

  /** Whether the request belongs to this group, and no lock, split or export holds it back. */
  #route({ request }: Turn): Verdict {
    return this.#gate?.admit(request);
  }

  #awaitEngine({ request }: Turn): Verdict {
    const { host } = this.#replica;
    if (!needsEngine(request) || host.dynamoDb?.() !== undefined) return undefined;
    this.#enginePollAt = host.now + ENGINE_POLL_MS;
    return "wait";
  }

  #keepOrder({ pass }: Turn): Verdict {
    return pass.isUndecided ? "wait" : undefined;
  }

  /** A write's entry is its own proof, so a write needs a round only to read the voters' clocks for expiry. */
  #proveLeadership(turn: Turn): Verdict {
    const { request, served, pass } = turn;
    const leader = this.#leader;
    const needsRound = isRead(request) || this.#sweeper.hasExpiring;
    const isWatching = isPoll(request) && served.index !== undefined;
    const votes = needsRound && !isWatching ? (pass.lease ?? leader.votesOfRound(served.round)) : [];
    if (votes === undefined) {
      leader.requestRound(served.round);
      return "wait";
    }
    served.clock ??= needsRound ? leader.clockOf(votes) : 0;
    turn.votes = votes;
    return undefined;
  }

  #expireTyped({ request, pass, votes }: Turn): Verdict {
    // The expiry of typed items needs the clocks of a quorum, but a write does not wait for them.
    const clocks = votes.length > 0 ? votes : pass.lease;
    if (!isDynamoDbCall(request) || pass.isTransferring || clocks === undefined) return undefined;
    return this.#sweeper.expireTyped(() => this.#leader.clockOf(clocks)) ? undefined : this.#pause(SLICE_PAUSE_MS);
  }

  /** A denial is not logged, because a later attempt may be allowed. */
  #authorize({ request }: Turn): Verdict {
    if (!has(request, "guests", "items")) return undefined;
    const failure = guardFailure(request, (address) => this.#pending.view.at(address));
    return failure && { outcome: "failed", failure };
  }

  /** Rejects a write if an earlier attempt may have been applied so long ago that its outcome is forgotten. */
  #rejectForgotten({ request }: Turn): Verdict {
    const { log } = this.#replica;
    const since = sinceOf(request);
    if (since === undefined || this.#knownIndexOf(request) !== undefined) return undefined;
    const mayBeForgotten = (this.#gate?.sinceOf(since) ?? since) < log.rows.forgottenUpTo;
    if (!mayBeForgotten) return undefined;
    this.#gate?.onForgotten(since);
    return { outcome: "failed", failure: { code: "forgotten", mayTakeEffect: false, index: log.commitIndex } };
  }

  #expireBeforeWrite(turn: Turn): Verdict {
    // An internal step reads no items, and may have to release the locks that keep them from expiring.
    if (turn.request.kind === "partition" || this.#sweeper.expire(turn.served.clock!, this.#gate)) return undefined;
    return this.#refuse(turn, "waiting");
  }

  /** A retry waits for the entry of its first attempt. */
  #deduplicate(turn: Turn): Verdict {
    const known = this.#knownIndexOf(turn.request);
    if (known === undefined) return undefined;
    turn.served.index = known;
    return "wait";
  }

  /** Follows deduplication, because a retry must get its first reply. Like a denial, the refusal is not logged. */
  #check(turn: Turn): Verdict {
    const { request } = turn;
    if (!isChecked(request)) return undefined;
    const { host, log } = this.#replica;
    // If a participant has refused this transaction, its coordinator only had to learn that it is no retry.
    const voted = request.route?.vote?.failure;
    const state = { index: log.last.index + 1, view: this.#pending.view, wall: host.wall };
    const denial =
      voted?.code === "denied" ? voted.denial : checkDenial(withIndexes(request, this.#replica), host.checks, state);
    const failure = denial && ({ code: "denied", mayTakeEffect: false, denial } as const);
    return failure && this.#refuse(turn, { outcome: "failed", failure });
  }

  #meter(turn: Turn): Verdict {
    // A participant has throttled this transaction, and its coordinator only had to learn that it is no retry.
    const failure = turn.request.route?.vote?.failure;
    if (failure?.code === "throttled")
      return this.#refuse(turn, { outcome: "failed", failure: { ...failure, mayTakeEffect: false } });
    turn.meter = this.#admission.meterFor(turn.request);
    const early = turn.meter?.refusal();
    return early && this.#refuse(turn, early);
  }

  /** Appends the result of the write to the log. */
  #evaluateWrite(turn: Turn<WriteRequest>): TableResult | "wait" {
    const { request, served, meter } = turn;
    if (request.kind === "partition" || request.route !== undefined) this.#createGateIfNeeded(true);
    const [replica, pending, gate] = [this.#replica, this.#pending, this.#gate];
    gate?.recordStamp(request);
    const decision = decisionOf(withIndexes(request, replica), { replica, pending, gate, clock: served.clock!, meter });
    // The budgets of a typed request are known only now.
    const refusal = meter?.refusal();
    if (refusal !== undefined) return this.#refuse(turn, refusal);
    served.units = meter?.spend();
    served.index = pending.append({ ...decision, operation: operationIdOf(request), digest: served.digest });
    gate?.onAppended(decision);
    this.#sweeper.finishDrops(decision);
    return "wait";
  }

  /** Waits until the deletes of expired items are committed. A failing disk cannot commit them, so the read goes on. */
  #expireBeforeRead({ request, served }: Turn): Verdict {
    const hasExpired = this.#sweeper.hasExpired(served.clock!, this.#gate);
    if (hasExpired) this.#sweeper.expire(served.clock!, this.#gate);
    const isExpiring = hasExpired || (isDynamoDbCall(request) && this.#sweeper.isExpiringTyped);
    return isExpiring && !this.#replica.disk.isFailing ? "wait" : undefined;
  }

  #evaluateRead({ request, served, pass, votes }: Turn<ReadRequest>): TableResult | "wait" {
    const { log, host, disk } = this.#replica;
    const report = this.#report(pass.lease === undefined ? "round" : "lease", votes);
    if (request.kind === "export") return this.#exports.read(request, log.rows, report, host.now);
    // On a failing disk expired items are hidden. Typed items outlast their time to live, as they may in DynamoDB, and
    // an archive has the expiry times instead.
    const hiddenBy = disk.isFailing ? served.clock! : 0;
    const mayWatch = isPoll(request) && request.since !== undefined && host.now < served.watchUntil;
    if (mayWatch && served.index === log.commitIndex) return "wait";
    if (!isDynamoDbCall(request) && disk.isFailing && this.#dependsOnRenewal(request, report, hiddenBy)) return "wait";
    const result = this.#admission.read(request, (meter): TableResult =>
      isDynamoDbCall(request)
        ? {
            outcome: "dynamodb",
            ...host.dynamoDb!()!.read(request, { rows: log.rows, wall: host.wall, meter }),
            report,
          }
        : withTags(request, log, read(request, log, report, hiddenBy, this.#gate?.rows)),
    );
    if (result === "waiting") return this.#pause(DRAW_POLL_MS);
    if (result === "building") return this.#pause(SLICE_PAUSE_MS);
    if (mayWatch && result.outcome === "changes" && result.changes.length === 0) {
      served.index = log.commitIndex;
      return "wait";
    }
    if (report.proof === "lease" && !isPoll(request) && this.#leader.votesOfLease(RENEW_SHARE) === undefined)
      this.#leader.requestRound();
    return result;
  }

  /**
   * Throttles a write, or holds it and all later ones back. Like a read, throttling needs proof that this node still
   * leads: otherwise the write could be the retry of one that a later leader has applied.
   */
  #refuse({ served: { round }, pass }: Turn, refusal: Refusal): TableResult | "wait" {
    const leader = this.#leader;
    if (refusal === "waiting") this.#pause(DRAW_POLL_MS);
    else if ((leader.votesOfLease() ?? leader.votesOfRound(round)) === undefined) leader.requestRound(round);
    else return refusal;
    pass.isUndecided = true;
    return "wait";
  }

  #pause(ms: Millis): "wait" {
    this.#nextSliceAt = this.#replica.host.now + ms;
    return "wait";
  }

  /** The index of the entry that an earlier attempt of this write has appended. */
  #knownIndexOf(request: TableRequest): number | undefined {
    const operation = operationIdOf(request);
    return operation === undefined ? undefined : this.#pending.indexOf(operation);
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
    // An index or a setting that only an unwritten entry has would count as present, and is lost if the node stops.
    const settings = [...copiedAddresses(request.table), historyAddress(request.table)];
    if (settings.some((address) => this.#pending.rows.has(address))) return undefined;
    const decision = decisionOf(request, { replica: this.#replica, pending: this.#pending, clock: 0 });
    const isSame = decision.failure === undefined && decision.rows.every((row) => row === log.rows.get(row[0]));
    return isSame ? decision : undefined;
  }

  /**
   * Whether the read would see an expired item that an unfinished write may renew once the disk works. Such an item can
   * be neither shown nor reported as gone.
   */
  #dependsOnRenewal(request: PlainRead, report: TableReport, clock: Millis): boolean {
    const { log } = this.#replica;
    const rows = this.#gate?.rows ?? log.rows;
    const written = [...this.#pending.rows.values()].flatMap(([address, text]) => (text === null ? [] : address));
    const isExpired = (address: string): boolean => (rows.get(address)?.[3] || Infinity) <= clock;
    const kept = new Set([...written, ...(this.#gate?.locks ?? [])].filter(isExpired));
    const textOf = (shown?: Set<string>): string => JSON.stringify(read(request, log, report, clock, rows, shown));
    return kept.size > 0 && textOf(kept) !== textOf();
  }

  #createGateIfNeeded(isNeeded = false): void {
    const { group, log } = this.#replica;
    if (this.#gate === undefined && (isNeeded || group !== 0 || CATALOG.in(log.rows, this.#pending.rows) !== undefined))
      this.#gate = new Gate(this.#replica, this.#pending, (index) => this.#leader.isCopied(index));
  }

  #answerWrites(): void {
    const { log } = this.#replica;
    const done = this.#pending.takeCommitted();
    for (const [id, { request, digest, units, index = Infinity }] of this.#served)
      if (index <= log.commitIndex && !isRead(request)) {
        if (isStepOfTransaction(request) && !this.#leader.isCopied(index)) continue;
        const entry = done.get(index) ?? log.entry(index);
        const operation = operationIdOf(request);
        const first = entry?.digest ?? (operation === undefined ? 0 : log.rows.digestOf(operation));
        this.#end(id, first !== 0 && first !== digest ? REUSED : this.#resultOf(request, index, entry, units));
      }
  }

  #resultOf(request: WriteRequest, index: number, entry: Entry | undefined, units: number | undefined): TableResult {
    const { log } = this.#replica;
    const votes = votersOf(log.config).filter((node) => this.#leader.has(node, index));
    const report = { ...this.#report("log", votes), index, ...(units !== undefined && { units }) };
    if (entry === undefined) return resultOfOutcome(request, log.rows.outcomeOf(operationIdOf(request) ?? ""), report);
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
