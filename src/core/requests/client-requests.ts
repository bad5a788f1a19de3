/**
 * Requests that wait for an answer at this node: those of its own clients, and those that peers have
 * forwarded. A quorum member coordinates a request itself, except for a put whose context names another
 * coordinator (paper, section 5). Any other node forwards it.
 *
 * States of a request: refused, or accepted; coordinated here, or forwarded; forwarded once more if this
 * node's disk refuses or the key has moved; answered, or abandoned by the client.
 *
 * Limits: `requestsMax` requests, and fewer if they could not be answered in time (`backlog.ts`).
 */

import { type ForwardedRequest, HOPS_MAX, type ForwardingPlan } from "./forwarded-request.ts";
import type { Epoch, Key, Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import { Backlog } from "../load/backlog.ts";
import { OperationDots } from "../replica/operation-dots.ts";
import type { ClientResult, ClientWrite, CoordinateGet, CoordinatePut, CoordinateReply } from "../protocol/message.ts";
import { underPolicy } from "./request-quorum.ts";
import type { Environment } from "../protocol/environment.ts";
import type { StatisticsRecorder } from "../statistics/statistics-recorder.ts";
import { WriteClock } from "../replica/write-clock.ts";

export interface ClientRequestsActions {
  /** Whether this node can accept requests for the key. */
  isReady(key: Key): boolean;
  /** Whether this node coordinates the request as a quorum member, not as a stand-in. */
  mayCoordinate(what: ForwardedRequest): boolean;
  coordinate(request: RequestId, what: ForwardedRequest, timeoutMs: Millis): void;
  forward(request: RequestId, what: ForwardedRequest, plan: ForwardingPlan, timeoutMs: Millis): void;
  /** The client no longer waits for a request that was forwarded. */
  drop(request: RequestId): void;
  answerPeer(to: NodeId, message: CoordinateReply, asked: Epoch): void;
  /** A request was accepted: background work must give way. */
  taken(): void;
  /** How long a successful request took. Failures are left out: they show which peer was silent, not the load here. */
  served(tookMs: Millis): void;
}

type Caller =
  | {
      readonly kind: "client";
      readonly request: RequestId;
      what: ForwardedRequest;
      readonly startedAt: Millis;
      readonly deadline: Millis;
      retried: boolean;
    }
  | {
      readonly kind: "peer";
      readonly backlog: Backlog | undefined;
      readonly from: NodeId;
      readonly epoch: Epoch;
      readonly request: RequestId;
      readonly startedAt: Millis;
    };

type Statistics = Pick<StatisticsRecorder, "count" | "onEnded" | "onTurnedAway">;

export class ClientRequests {
  readonly #env: Environment;
  readonly #statistics: Statistics;
  readonly #node: ClientRequestsActions;
  readonly #isLight: boolean;
  readonly #callers = new Map<RequestId, Caller>();
  readonly #backlogs: Readonly<Record<"get" | "put", Backlog>>;
  readonly #dots: OperationDots;
  readonly #clock = new WriteClock();

  constructor(env: Environment, statistics: Statistics, actions: ClientRequestsActions, isLight = false) {
    this.#env = env;
    this.#backlogs = { get: new Backlog(env.config), put: new Backlog(env.config) };
    this.#dots = new OperationDots(env.self, env.random);
    this.#statistics = statistics;
    this.#node = actions;
    this.#isLight = isLight;
  }

  get size(): number {
    return this.#callers.size;
  }

  get memory(): unknown {
    return [this.#callers, this.#dots.memory, this.#clock.memory, this.#backlogs.get.memory, this.#backlogs.put.memory];
  }

  /** `prefer`: the node that answered the preceding read first. */
  onClient(
    request: RequestId,
    what: ForwardedRequest,
    prefer: NodeId | undefined,
    timeoutMs = this.#env.config.requestTimeoutMs,
  ): void {
    const refusal = !this.#node.isReady(what.key)
      ? "not-ready"
      : this.#isFull(this.#backlogs[what.kind], timeoutMs)
        ? "overloaded"
        : undefined;
    if (refusal !== undefined) {
      const result = failure(refusal);
      this.#statistics.onTurnedAway(what.kind, result);
      this.#env.emit({ kind: "answer", request, what: { kind: "reply", result } });
      return;
    }
    this.#node.taken();
    const own = this.#env.nextRequest();
    const startedAt = this.#env.now;
    const deadline = startedAt + timeoutMs;
    const timed = this.#timed(what);
    const caller: Caller = { kind: "client", request, what: timed, startedAt, deadline, retried: false };
    this.#callers.set(own, caller);
    this.#backlogs[what.kind].onBegun();
    const countsHere = !this.#isLight && this.#node.mayCoordinate(timed);
    if (countsHere && !this.#isElsewhere(timed.key, prefer)) {
      this.#node.coordinate(own, timed, timeoutMs);
      return;
    }
    this.#statistics.count("forwarded");
    caller.what = this.#repeatable(timed);
    this.#node.forward(own, caller.what, { prefer, countsHere, hops: this.#isLight ? 0 : 1 }, timeoutMs);
  }

  /** A peer has forwarded a request to this node. */
  onCoordinate(from: NodeId, message: CoordinateGet | CoordinatePut): void {
    this.#node.taken();
    const { request, hops } = message;
    const what = requestIn(message);
    const timeoutMs = Math.min(message.ttlMs, this.#env.config.requestTimeoutMs);
    const own = this.#env.nextRequest();
    // A member has admitted what it forwards. If all owners refused, it would stand in, which costs a hint more.
    const backlog = hops === 0 ? this.#backlogs[what.kind] : undefined;
    const isFull = this.#isFull(backlog, timeoutMs);
    const epoch = this.#env.epochOf(from);
    this.#callers.set(own, { kind: "peer", backlog, from, epoch, request, startedAt: this.#env.now });
    backlog?.onBegun();
    const list = this.#env.listOf(what.key);
    if (isFull) this.onAnswer(own, failure("overloaded"));
    else if (list === undefined || hops >= HOPS_MAX || this.#node.mayCoordinate(what))
      this.#node.coordinate(own, what, timeoutMs);
    else {
      this.#env.note({ what: "handed-on", key: what.key, from });
      this.#node.forward(own, this.#repeatable(what), { tried: [from], hops: hops + 1 }, timeoutMs);
    }
  }

  onAnswer(request: RequestId, result: ClientResult): void {
    const caller = this.#callers.get(request);
    if (caller === undefined) return;
    const { now } = this.#env;
    const tookMs = result.outcome === "failed" ? undefined : now - caller.startedAt;
    if (tookMs !== undefined) this.#node.served(tookMs);
    if (caller.kind === "peer") {
      this.#end(request, caller, tookMs);
      const ring = this.#env.ring?.digest ?? 0;
      const reply = { kind: "coordinate-reply", request: caller.request, ring, result } as const;
      this.#node.answerPeer(caller.from, reply, caller.epoch);
      return;
    }
    if (!this.#isLight && mayTryElsewhere(result) && !caller.retried && now < caller.deadline) {
      caller.retried = true;
      caller.what = this.#repeatable(caller.what);
      this.#node.forward(request, caller.what, { hops: 1 }, caller.deadline - now);
      return;
    }
    if (result.outcome === "got") this.#clock.saw(caller.what.key, result.set);
    const { startedAt, deadline, what } = caller;
    this.#statistics.onEnded({ kind: what.kind, startedAt, deadline }, result);
    this.#end(request, caller, tookMs);
    this.#env.emit({ kind: "answer", request: caller.request, what: { kind: "reply", result } });
  }

  /** The client no longer waits. A request that is coordinated here continues. */
  onAbandoned(request: RequestId): void {
    for (const [own, caller] of this.#callers) {
      if (caller.kind !== "client" || caller.request !== request) continue;
      this.#end(own, caller);
      this.#node.drop(own);
      this.#statistics.count("abandoned");
    }
  }

  /**
   * Under last-write-wins the time decides, so a write gets a later one than the versions that clients of
   * this node have seen. Other writes keep the wall-clock time, which point-in-time reads need.
   */
  #timed(what: ForwardedRequest): ForwardedRequest {
    if (what.kind === "get" || this.#policyOf(what) !== "last-write-wins") return what;
    const at = this.#clock.stamp(what.key, what.write.at);
    return at === what.write.at ? what : { ...what, write: { ...what.write, at } };
  }

  #policyOf({ key, write }: ForwardedRequest & { readonly kind: "put" }): ClientWrite["policy"] {
    const view = this.#env.ring?.view;
    return view === undefined ? write.policy : underPolicy(view, key, write).policy;
  }

  /** Gives a put the dot that it will have at every coordinator: a second one would make a false sibling. */
  #repeatable(what: ForwardedRequest): ForwardedRequest {
    if (what.kind === "get" || what.write.actor !== undefined) return what;
    return { ...what, write: this.#dots.assign(what.key, what.write, this.#policyOf(what)) };
  }

  #end(request: RequestId, caller: Caller, tookMs?: Millis): void {
    this.#callers.delete(request);
    (caller.kind === "peer" ? caller.backlog : this.#backlogs[caller.what.kind])?.onEnded(this.#env.now, tookMs);
  }

  #isFull(backlog: Backlog | undefined, timeoutMs: Millis): boolean {
    return this.#callers.size >= this.#env.config.requestsMax || backlog?.admits(this.#env.now, timeoutMs) === false;
  }

  /** Whether another quorum member that can be reached is to coordinate. */
  #isElsewhere(key: Key, prefer: NodeId | undefined): boolean {
    if (prefer === undefined || prefer === this.#env.self) return false;
    return this.#env.listOf(key)?.counted.includes(prefer) === true && this.#env.reachable(prefer);
  }
}

function failure(code: "not-ready" | "overloaded"): ClientResult & { readonly outcome: "failed" } {
  return { outcome: "failed", failure: { code }, report: undefined };
}

/** This node's disk refused, or the key has moved. Nothing was sent yet, so another node may coordinate. */
function mayTryElsewhere(result: ClientResult): boolean {
  return result.outcome === "failed" && (result.failure.code === "storage" || result.failure.code === "not-ready");
}

function requestIn(message: CoordinateGet | CoordinatePut): ForwardedRequest {
  return message.kind === "coordinate-get"
    ? { kind: "get", key: message.key, r: message.r, pr: message.pr }
    : { kind: "put", key: message.key, write: message.write };
}
