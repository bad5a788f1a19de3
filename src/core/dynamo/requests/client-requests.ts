/**
 * Tracks the requests that wait for an answer at this node, from local clients and from peers that forwarded them. A
 * quorum member coordinates a request itself, except for a put whose context names another coordinator (paper, section
 * 5). Any other node forwards the request, except for a partial read (`read-targets.ts`).
 *
 * States of a request: rejected or accepted; queued (`request-queue.ts`); coordinated here or forwarded; forwarded once
 * more if the local disk fails or the key has moved; answered, or abandoned by the client.
 *
 * Limits: `requestsMax` requests, or fewer if they could not be answered in time (`backlog.ts`).
 */

import { InFlightMap } from "../../../base/in-flight-map.ts";
import { type ForwardedRequest, HOPS_MAX, type ForwardingPlan } from "./forwarded-request.ts";
import type { Epoch, Key, Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import { horizonOf } from "../horizon/horizon.ts";
import { Backlog } from "../load/backlog.ts";
import { BACKLOG_MS_MAX } from "../load/silence.ts";
import { RequestQueue } from "../load/request-queue.ts";
import { OperationDots } from "../replica/operation-dots.ts";
import { recordBytes } from "../replica/record-size.ts";
import type { ClientResult, ClientWrite, CoordinateGet, CoordinatePut, CoordinateReply } from "../protocol/message.ts";
import { underPolicy } from "./request-quorum.ts";
import { SeenAttempts } from "./sole-attempts.ts";
import { needsOrderer } from "./update-route.ts";
import type { Environment } from "../protocol/environment.ts";
import type { StatisticsRecorder } from "../statistics/statistics-recorder.ts";
import { WriteClock } from "../replica/write-clock.ts";

/** A reply above this size is announced, because its requester could hedge before the link first reports progress. */
const ANNOUNCED_ABOVE_BYTES = 65_536;

export interface ClientRequestsActions {
  /** Whether this node can accept requests for the key. */
  isReady(key: Key): boolean;
  /** Whether this node can coordinate the request as a quorum member rather than as a fallback. */
  mayCoordinate(what: ForwardedRequest): boolean;
  /** Whether this node, which is no quorum member, asks the replicas itself for its client's get. */
  readsDirectly?(what: ForwardedRequest & { readonly kind: "get" }): boolean;
  /** A coordinator that takes precedence over this node and over the caller's choice; see `Fence.coordinatorFor`. */
  preferred?(what: ForwardedRequest): NodeId | undefined;
  coordinate(request: RequestId, what: ForwardedRequest, timeoutMs: Millis): void;
  forward(request: RequestId, what: ForwardedRequest, plan: ForwardingPlan, timeoutMs: Millis): void;
  /** The client has stopped waiting for a forwarded request. */
  drop(request: RequestId): void;
  answerPeer(to: NodeId, message: CoordinateReply, asked: Epoch): void;
  /** A peer's request is waiting for a slow link that is making progress. */
  keepWaiting(peer: NodeId): void;
  /** A request was accepted, so background work must yield. */
  taken(): void;
  /** Reports the latency of a successful request. Failures reflect unresponsive peers, not local load. */
  served(tookMs: Millis): void;
}

type Caller = {
  what: ForwardedRequest;
  readonly request: RequestId;
  readonly startedAt: Millis;
  /** Counted from `startedAt`. Progress on a slow link raises it, up to `limitMs`. */
  timeoutMs: Millis;
  readonly limitMs: Millis;
  /** Undefined while the request is queued. */
  begunAt: Millis | undefined;
  /** A coordinator that was sent the request has not answered. */
  isInDoubt?: true;
} & (
  | {
      readonly kind: "client";
      readonly prefer: NodeId | undefined;
      readonly pinnedTo: NodeId | undefined;
      retried: boolean;
      choseDot: boolean;
    }
  | { readonly kind: "peer"; readonly from: NodeId; readonly epoch: Epoch; readonly hops: number }
);

/** Gets and puts have separate lanes, so that a node still serves reads while its disk is behind with writes. */
interface Lane {
  readonly backlog: Backlog;
  readonly queue: RequestQueue;
}

type Statistics = Pick<StatisticsRecorder, "count" | "onEnded" | "onTurnedAway">;

export class ClientRequests {
  readonly #env: Environment;
  readonly #statistics: Statistics;
  readonly #node: ClientRequestsActions;
  readonly #isLight: boolean;
  readonly #callers = new InFlightMap<RequestId, Caller>();
  readonly #lanes: Readonly<Record<"get" | "put", Lane>>;
  readonly #dots: OperationDots;
  readonly #clock = new WriteClock();
  readonly #seen = new SeenAttempts();

  constructor(env: Environment, statistics: Statistics, actions: ClientRequestsActions, isLight = false) {
    this.#env = env;
    const lane = (): Lane => ({ backlog: new Backlog(env.config), queue: new RequestQueue(env) });
    this.#lanes = { get: lane(), put: lane() };
    this.#dots = new OperationDots(env.self, env.random);
    this.#statistics = statistics;
    this.#node = actions;
    this.#isLight = isLight;
  }

  get size(): number {
    return this.#callers.size;
  }

  get memory(): unknown {
    const lanes = Object.values(this.#lanes).map(({ backlog, queue }) => [backlog.memory, queue.memory]);
    return [this.#callers, this.#dots.memory, this.#clock.memory, this.#seen.memory, lanes];
  }

  /** The peer that has forwarded the request. Undefined for a local client's. */
  senderOf(request: RequestId): NodeId | undefined {
    const caller = this.#callers.get(request);
    return caller?.kind === "peer" ? caller.from : undefined;
  }

  /** `prefer`: the node that answered the preceding read first. */
  onClient(
    request: RequestId,
    what: ForwardedRequest,
    prefer: NodeId | undefined,
    givenMs?: Millis,
    limitMs = givenMs ?? BACKLOG_MS_MAX,
  ): void {
    const timeoutMs = givenMs ?? this.#env.config.requestTimeoutMs;
    // A request that is rejected here has cost nothing, and the client knows that it has had no effect.
    const refusal = this.#isFull(this.#lanes[what.kind], timeoutMs)
      ? "overloaded"
      : this.#node.isReady(what.key)
        ? undefined
        : "not-ready";
    if (refusal !== undefined) {
      const result = failure(refusal);
      this.#statistics.onTurnedAway(what.kind, result);
      this.#env.emit({ kind: "answer", request, what: { kind: "reply", result } });
      return;
    }
    this.#node.taken();
    const startedAt = this.#env.now;
    const timed = this.#withTimestamp(this.#withGeneration(withoutPin(what)));
    this.#accept({
      kind: "client",
      request,
      // Even a put that starts at this node is then coordinated by one of several others.
      what: what.kind === "put" && what.write.needsOtherDevice ? this.#withFixedDot(timed) : timed,
      startedAt,
      timeoutMs,
      limitMs: Math.min(limitMs, BACKLOG_MS_MAX),
      begunAt: undefined,
      prefer,
      pinnedTo: what.kind === "put" && what.write.isPinned === true ? prefer : undefined,
      retried: false,
      choseDot: false,
    });
  }

  /**
   * Notes a put that a rate limit refuses. Returns false if it is a duplicated frame, whose refusal could contradict
   * what its first copy has written. A later duplicate of the refused put is ignored for the same reason.
   */
  mayRefuse(from: NodeId, message: CoordinatePut): boolean {
    return !this.#seen.isDuplicate(from, message);
  }

  /** A peer has forwarded a request to this node. */
  onCoordinate(from: NodeId, message: CoordinateGet | CoordinatePut): void {
    if (this.#seen.isDuplicate(from, message)) return;
    this.#node.taken();
    const caller: Caller = {
      kind: "peer",
      request: message.request,
      what: requestIn(message),
      startedAt: this.#env.now,
      timeoutMs: Math.min(message.ttlMs, this.#env.config.requestTimeoutMs),
      limitMs: BACKLOG_MS_MAX,
      begunAt: undefined,
      from,
      epoch: this.#env.epochOf(from),
      hops: message.hops,
    };
    if (this.#isFull(this.#laneOf(caller), caller.timeoutMs)) this.#answerPeer(caller, failure("overloaded"));
    else this.#accept(caller);
  }

  /** The request has made progress on a slow link. Returns its new deadline; undefined if nobody waits for it. */
  onProgress(request: RequestId): Millis | undefined {
    const caller = this.#callers.get(request);
    if (caller === undefined) return undefined;
    const { now, config } = this.#env;
    const renewedMs = Math.min(caller.limitMs, now - caller.startedAt + config.requestTimeoutMs);
    caller.timeoutMs = Math.max(caller.timeoutMs, renewedMs);
    if (caller.kind === "peer") this.#node.keepWaiting(caller.from);
    return caller.startedAt + caller.timeoutMs;
  }

  /** The request goes on without a coordinator that may still write it. */
  onDoubt(request: RequestId): void {
    const caller = this.#callers.get(request);
    if (caller !== undefined) caller.isInDoubt = true;
  }

  onQueueTimer(): void {
    const { get, put } = this.#lanes;
    for (const own of [...get.queue.take(), ...put.queue.take()]) this.#begin(own, this.#callers.get(own)!);
    const at = Math.min(get.queue.stalledAt, put.queue.stalledAt);
    // A request that completed synchronously in `#begin` may already have set the timer.
    if (at < Infinity && !this.#env.timers.has("queue")) this.#env.timers.set("queue", at);
  }

  onQueueTimeout(request: RequestId): void {
    this.onAnswer(request, failure("overloaded"));
  }

  #accept(caller: Caller): void {
    const own = this.#env.nextRequest();
    const lane = this.#laneOf(caller);
    this.#callers.set(own, caller);
    lane?.backlog.onBegun();
    if (lane?.queue.enter(own, caller.timeoutMs) !== false) this.#begin(own, caller);
  }

  /**
   * Chooses the coordinator: this node if it is a quorum member, and otherwise a node that the request is forwarded to.
   */
  #begin(own: RequestId, caller: Caller): void {
    const { what } = caller;
    caller.begunAt = this.#env.now;
    const timeoutMs = caller.timeoutMs - (caller.begunAt - caller.startedAt);
    const preferred = this.#node.preferred?.(what);
    const isPinned = caller.kind === "client" && caller.pinnedTo !== undefined;
    // Any member finds an update's orderer itself, when it is about to coordinate the update.
    const isUpdate = !this.#isLight && needsOrderer(what);
    const countsHere = !isPinned && !this.#isLight && (isUpdate || this.#node.mayCoordinate(what));
    if (caller.kind === "peer") {
      const { from, hops } = caller;
      const prefer = preferred === from ? undefined : preferred;
      // Nodes with different rings could pass a request in a circle, so the last hop coordinates it in any case.
      if (this.#env.listOf(what.key) === undefined || hops >= HOPS_MAX || (countsHere && prefer === undefined))
        return this.#node.coordinate(own, what, timeoutMs);
      this.#env.note({ what: "handed-on", key: what.key, from });
      const plan = { prefer, countsHere, tried: [from], hops: hops + 1 };
      return this.#node.forward(own, this.#withFixedDot(what), plan, timeoutMs);
    }
    if (caller.pinnedTo === this.#env.self && !this.#isLight) return this.#node.coordinate(own, what, timeoutMs);
    const prefer = preferred ?? (isUpdate ? undefined : caller.prefer);
    if (countsHere && !this.#prefersOtherMember(what.key, prefer)) return this.#node.coordinate(own, what, timeoutMs);
    if (what.kind === "get" && this.#node.readsDirectly?.(what) === true)
      return this.#node.coordinate(own, what, timeoutMs);
    this.#statistics.count("forwarded");
    caller.what = this.#withFixedDot(what);
    caller.choseDot = caller.what !== what;
    this.#forwardFirstAttempt(own, caller, prefer, countsHere);
  }

  /** Forwards a request that no node has yet, under its present dot. `caller.what` remains the form for a repeat. */
  #forwardFirstAttempt(
    own: RequestId,
    caller: Caller & { kind: "client" },
    prefer: NodeId | undefined,
    countsHere: boolean,
  ) {
    let { what } = caller;
    if (caller.choseDot && what.kind === "put") {
      const lendAbove = this.#dots.lendAbove(what.key, this.#env.config.spareClockEntriesMax + 1);
      what = { ...what, write: { ...what.write, lendAbove } };
    }
    const leftMs = Math.max(1, caller.startedAt + caller.timeoutMs - this.#env.now);
    this.#node.forward(
      own,
      what,
      { prefer, pinnedTo: caller.pinnedTo, countsHere, hops: this.#isLight ? 0 : 1 },
      leftMs,
    );
  }

  #answerPeer({ from, request, epoch }: Caller & { kind: "peer" }, result: ClientResult): void {
    if (result.outcome === "got" && recordBytes(result.set) > ANNOUNCED_ABOVE_BYTES) this.#env.keepWaiting(from);
    this.#node.answerPeer(
      from,
      { kind: "coordinate-reply", request, ring: this.#env.ring?.digest ?? 0, result },
      epoch,
    );
  }

  /** The coordinator has a result. It goes to the caller, unless another coordinator may still succeed. */
  onAnswer(request: RequestId, answer: ClientResult): void {
    const caller = this.#callers.get(request);
    if (caller === undefined) return;
    const result = caller.isInDoubt ? withDoubt(answer) : answer;
    const { now } = this.#env;
    const tookMs = result.outcome === "failed" ? undefined : now - caller.startedAt;
    if (tookMs !== undefined) this.#node.served(tookMs);
    if (caller.kind === "peer") {
      this.#end(request, caller, tookMs);
      return this.#answerPeer(caller, result);
    }
    if (caller.choseDot && caller.what.kind === "put" && result.outcome === "failed") {
      const { key, write } = caller.what;
      const { failure, report } = result;
      // No node has used the dot, so the next put of the key may have it.
      if (failure.code === "too-many-siblings" && failure.isFinal) this.#dots.takeBack(key, write);
      if (failure.code === "lent") {
        // The key's clock is long, so the coordinator has offered an actor that is in it already (`lent-actors.ts`).
        caller.what = { kind: "put", key, write: this.#dots.borrow(key, write, failure.dot) };
        return this.#forwardFirstAttempt(request, caller, report?.coordinator, false);
      }
    }
    const deadline = caller.startedAt + caller.timeoutMs;
    const mayFailOver = !this.#isLight && caller.pinnedTo === undefined;
    if (mayFailOver && mayTryElsewhere(result) && !caller.retried && now < deadline) {
      caller.retried = true;
      caller.what = this.#withFixedDot(caller.what);
      this.#node.forward(request, caller.what, { hops: 1 }, deadline - now);
      return;
    }
    if (result.outcome === "got") this.#clock.saw(caller.what.key, result.set);
    const { startedAt, what } = caller;
    this.#statistics.onEnded({ kind: what.kind, startedAt, deadline }, result);
    this.#end(request, caller, tookMs);
    this.#env.emit({ kind: "answer", request: caller.request, what: { kind: "reply", result } });
  }

  /** The client has stopped waiting. A request that this node coordinates still runs to completion. */
  onAbandoned(request: RequestId): void {
    for (const [own, caller] of this.#callers) {
      if (caller.kind !== "client" || caller.request !== request) continue;
      this.#end(own, caller);
      this.#node.drop(own);
      this.#statistics.count("abandoned");
    }
  }

  /**
   * In a cluster that forgets, a put names the generation of its first attempt (`horizon/old-writes.ts`). One that
   * names none is new, even if its timestamp is old, as in a restore from an archive.
   */
  #withGeneration(what: ForwardedRequest): ForwardedRequest {
    const since = horizonOf(this.#env.ring?.view)?.generation;
    if (what.kind === "get" || since === undefined || what.write.since !== undefined) return what;
    return { ...what, write: { ...what.write, since } };
  }

  /**
   * Under last-write-wins the timestamp decides, so a write gets a later one than the versions that this node's clients
   * have seen. Other writes keep their wall-clock time, which point-in-time reads need.
   */
  #withTimestamp(what: ForwardedRequest): ForwardedRequest {
    if (what.kind === "get" || this.#policyOf(what) !== "last-write-wins") return what;
    const at = this.#clock.stamp(what.key, what.write.at);
    return at === what.write.at ? what : { ...what, write: { ...what.write, at } };
  }

  #policyOf({ key, write }: ForwardedRequest & { readonly kind: "put" }): ClientWrite["policy"] {
    const view = this.#env.ring?.view;
    return view === undefined ? write.policy : underPolicy(view, key, write).policy;
  }

  /** Fixes the put's dot, so that every coordinator mints the same one. A second dot would create a false sibling. */
  #withFixedDot(what: ForwardedRequest): ForwardedRequest {
    if (what.kind === "get" || what.write.actor !== undefined) return what;
    return { ...what, write: this.#dots.assign(what.key, what.write, this.#policyOf(what)) };
  }

  #end(request: RequestId, caller: Caller, tookMs?: Millis): void {
    this.#callers.delete(request);
    const { now } = this.#env;
    const lane = this.#laneOf(caller);
    lane?.backlog.onEnded(now, tookMs);
    lane?.queue.leave(request, tookMs === undefined ? undefined : now - caller.begunAt!);
  }

  /**
   * Requests forwarded by a member bypass the lanes, because that member has already admitted them. If all owners
   * rejected such a request, the member would coordinate as a fallback, which costs an extra hint.
   */
  #laneOf(caller: Caller): Lane | undefined {
    return caller.kind === "peer" && caller.hops > 0 ? undefined : this.#lanes[caller.what.kind];
  }

  #isFull(lane: Lane | undefined, timeoutMs: Millis): boolean {
    const { now, config } = this.#env;
    const wasShedding = lane?.backlog.isShedding(now);
    if (lane === undefined || lane.backlog.admits(now, timeoutMs)) return this.#callers.size >= config.requestsMax;
    if (wasShedding) return true;
    // The burst has turned into an overload. Reject the queued requests that would wait too long, since no work has
    // been spent on them yet.
    let before = lane.queue.begun;
    for (const own of [...lane.queue.waiting])
      if (lane.backlog.admits(now, this.#callers.get(own)!.timeoutMs, before)) before++;
      else this.onAnswer(own, failure("overloaded"));
    return true;
  }

  /** Whether the preferred coordinator is another quorum member that is reachable. */
  #prefersOtherMember(key: Key, prefer: NodeId | undefined): boolean {
    if (prefer === undefined || prefer === this.#env.self) return false;
    return this.#env.listOf(key)?.counted.includes(prefer) === true && this.#env.reachable(prefer);
  }
}

function failure(code: "not-ready" | "overloaded"): ClientResult & { readonly outcome: "failed" } {
  return { outcome: "failed", failure: { code }, report: undefined };
}

function withDoubt(result: ClientResult): ClientResult {
  if (result.outcome !== "failed" || result.failure.code !== "too-many-siblings") return result;
  return { ...result, failure: { ...result.failure, isInDoubt: true } };
}

/** True if the local disk failed or the key has moved. Nothing was sent yet, so another node may coordinate. */
function mayTryElsewhere(result: ClientResult): boolean {
  return result.outcome === "failed" && (result.failure.code === "storage" || result.failure.code === "not-ready");
}

function withoutPin(what: ForwardedRequest): ForwardedRequest {
  if (what.kind === "get" || what.write.isPinned === undefined) return what;
  const { isPinned: _, ...write } = what.write;
  return { ...what, write };
}

function requestIn(message: CoordinateGet | CoordinatePut): ForwardedRequest {
  return message.kind === "coordinate-get"
    ? { kind: "get", key: message.key, r: message.r, pr: message.pr }
    : { kind: "put", key: message.key, write: message.write };
}
