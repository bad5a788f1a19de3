/**
 * Lets the conditional puts of a key through one at a time, and fairly. `update-route.ts` says which nodes do that.
 *
 * The writer that is nearest to the orderer would win every race. So a put says how often its writer has lost in a row
 * (`ClientWrite.losses`), and the put with the most losses goes first. If it is rejected again, its writer gets a
 * **turn**: puts with fewer losses wait until that writer has sent its next result. Timers only end waits. The worst
 * that an early one can cause is a conflict.
 *
 * States of a key:
 *
 *   open        No put may go now. The key is forgotten once it has no put and no turn.
 *   reading     This node reads its own copy, to test the conditions of the waiting puts.
 *   passing     A put has passed that test, and neither the next node's answer nor its record has arrived yet.
 *   unanswered  The same, but the links to the next nodes are down. The key stays closed for the rest of the timeout.
 *
 * Limits: `requestsMax` puts, each with its timeout.
 */

import { assert } from "../../../base/assert.ts";
import { crc32 } from "../../../base/crc32.ts";
import type { Completion, Environment } from "../protocol/environment.ts";
import type { Key, Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import type { ClientResult, ClientWrite } from "../protocol/message.ts";
import type { Timer } from "../protocol/timers.ts";
import { type Clock, type DvvSet, EMPTY, covers } from "../replica/dvvset.ts";
import { earlierMint, isRival, mint } from "../replica/mint.ts";
import { dotOfWrite } from "../replica/operation-dots.ts";
import type { Replica } from "../replica/replica.ts";
import type { ClientRequests } from "./client-requests.ts";
import { type ForwardedPut, type ForwardingPlan, HOPS_MAX } from "./forwarded-request.ts";
import { rejectionOf } from "./sole-attempts.ts";
import { unansweredReport, underPolicy } from "./request-quorum.ts";
import { needsOrderer, nextCheckersOf, orderersOf } from "./update-route.ts";

/** A turn ends after this time if its writer does not return, for example because its function has thrown. */
const TURN_MS: Millis = 1_000;
/**
 * A put that has lost is told so in its turn, so that its writer computes only once more. After this time it is told in
 * any case, or its writer would take this node for silent.
 */
const UNTOLD_MS: Millis = 500;

export interface UpdateActions {
  coordinate(request: RequestId, what: ForwardedPut, timeoutMs: Millis): void;
  forward(request: RequestId, what: ForwardedPut, plan: ForwardingPlan, timeoutMs: Millis): void;
}

interface Put {
  readonly request: RequestId;
  readonly what: ForwardedPut;
  /** The node that has forwarded the put, or this one. */
  readonly from: NodeId;
  readonly arrivedAt: Millis;
  /** The nodes to which it has been passed on, in order. */
  among?: readonly NodeId[] | undefined;
  /** When its key stops waiting for an answer. */
  openAt?: Millis;
  timer: Timer;
}

interface Queue {
  readonly key: Key;
  state: "open" | "reading" | "passing" | "unanswered";
  passed?: Put | undefined;
  /** The most losses first, and otherwise in the order of arrival. */
  waiting: readonly Put[];
  /** `losses` is what the next put of the turn's writer will have. */
  turn: { losses: number; readonly request: RequestId; readonly timer: Timer } | "expired" | undefined;
}

type Clients = Pick<ClientRequests, "onAnswer" | "senderOf">;

const lossesOf = ({ what }: Put): number => what.write.losses ?? 0;

export class UpdateQueue {
  readonly #env: Environment;
  readonly #replica: Pick<Replica, "read" | "merge">;
  readonly #clients: Clients;
  readonly #node: UpdateActions;
  readonly #queues = new Map<Key, Queue>();
  /** The queues that have passed a put on, by the request of their put. */
  readonly #passing = new Map<RequestId, Queue>();

  constructor(env: Environment, replica: Pick<Replica, "read" | "merge">, clients: Clients, actions: UpdateActions) {
    this.#env = env;
    this.#replica = replica;
    this.#clients = clients;
    this.#node = actions;
  }

  /** The number of waiting puts. */
  get size(): number {
    return [...this.#queues.values()].reduce((sum, { waiting }) => sum + waiting.length, 0);
  }

  get memory(): unknown {
    const brief = ({ timer: _, ...put }: Put) => put;
    return [...this.#queues.values()].map(({ key, state, passed, waiting, turn }) => [
      [key, state, passed && brief(passed), waiting.map(brief)],
      typeof turn === "object" ? [turn.losses, turn.request] : turn,
    ]);
  }

  concerns(key: Key): boolean {
    return this.#queues.has(key);
  }

  /** Takes over a put that this node is about to coordinate. Returns false if the put may start at once. */
  takes(request: RequestId, given: ForwardedPut, timeoutMs: Millis): boolean {
    const { now, self, timers, ring } = this.#env;
    const { key, write } = given;
    // The check of a guest's put may have found that it has lost, and made it unstorable. It still gets its turn.
    const hasLost = write.losses !== undefined && write.omittedChecksum === undefined;
    if (ring === undefined || (write.siblingsMax !== 1 && !hasLost)) return false;
    const what: ForwardedPut = needsOrderer(given) ? { ...given, write: { ...write, checks: 0 } } : given;
    const orderers = what === given ? [] : orderersOf(this.#env, key);
    if (orderers.length > 0 && orderers[0] !== self) {
      const countsHere = orderers.includes(self);
      const among = countsHere ? orderers.slice(0, orderers.indexOf(self)) : orderers;
      this.#node.forward(request, what, { among, countsHere, hops: HOPS_MAX }, timeoutMs);
      return true;
    }
    const from = this.#clients.senderOf(request) ?? self;
    if (!this.#queues.has(key) && !hasLost && nextCheckersOf(this.#env, what, from) === undefined) return false;
    const queue = this.#queues.get(key) ?? { key, state: "open", waiting: [], turn: undefined };
    const timer = timers.replace(undefined, "update-timeout", request, now + timeoutMs);
    const put: Put = { request, what, from, arrivedAt: now, timer };
    queue.waiting = [...queue.waiting, put].sort((a, b) => lossesOf(b) - lossesOf(a));
    this.#queues.set(key, queue);
    this.#advance(queue);
    return true;
  }

  onCompletion(completion: Completion): void {
    if (completion.kind === "read") this.#decide(this.#queues.get(completion.key)!, completion.set);
  }

  /** A request that this node has forwarded has ended. */
  onAnswer(request: RequestId, result: ClientResult): void {
    const queue = this.#passing.get(request);
    if (queue === undefined) return;
    const put = queue.passed!;
    if (result.outcome === "failed" && result.failure.code === "too-many-siblings") this.#giveTurn(queue, put);
    if (result.outcome === "put") this.#store(put.what, result.clock);
    // A link that counts as down can still deliver the put, if its stall ends just then.
    const isLost = result.outcome === "failed" && result.failure.code === "quorum" && put.among!.length > 0;
    if (!isLost) return this.#reopen(queue);
    queue.state = "unanswered";
    put.timer = this.#env.timers.replace(put.timer, "update-timeout", request, Math.max(this.#env.now, put.openAt!));
  }

  /** The record of an accepted put usually arrives a round trip before the answer, which waits for a quorum. */
  onStored(key: Key, { clock }: DvvSet): void {
    const queue = this.#queues.get(key);
    if (queue?.passed !== undefined && covers(clock, dotOfWrite(queue.passed.what.write))) this.#reopen(queue);
  }

  /** A put that was passed on is moving over a slow link, and its caller now waits until `deadline`. */
  onProgress(request: RequestId, deadline: Millis): void {
    const put = this.#passing.get(request)?.passed;
    if (put !== undefined) put.timer = this.#env.timers.replace(put.timer, "update-timeout", request, deadline);
  }

  /** The time of a put is over, or the turn that followed its rejection. */
  onTimeout(request: RequestId): void {
    const { self, ring } = this.#env;
    for (const queue of [...this.#queues.values()]) {
      if (queue.state === "unanswered" && queue.passed!.request === request) return this.#reopen(queue);
      const put = [queue.passed, ...queue.waiting].find((each) => each?.request === request);
      if (put !== undefined) {
        this.#remove(queue, put);
        const report = ring && unansweredReport(self, ring.view, put.what, put.among?.slice(0, 1) ?? []);
        this.#clients.onAnswer(request, { outcome: "failed", failure: { code: "quorum" }, report });
      } else if (typeof queue.turn === "object" && queue.turn.request === request) queue.turn = "expired";
      else continue;
      return this.#advance(queue);
    }
  }

  /** The answer can overtake a large record, and this node would then let the winner's rivals through. */
  #store(what: ForwardedPut, accepted: Clock): void {
    const { key } = what;
    const write = this.#writeOf(what);
    if (!this.#env.mayStore(key) || write.policy === "last-write-wins" || !covers(accepted, dotOfWrite(write))) return;
    const { set } = mint(EMPTY, write, write.actor!, write.value === null ? 0 : crc32(write.value));
    this.#replica.merge(key, set, "write", { kind: "nobody" }, "relaxed");
  }

  #writeOf({ key, write }: ForwardedPut): ClientWrite {
    return this.#env.ring === undefined ? write : underPolicy(this.#env.ring.view, key, write);
  }

  #reopen(queue: Queue): void {
    assert(queue.passed !== undefined, "a key stops waiting for a put that it has not passed on");
    this.#passing.delete(queue.passed.request);
    this.#env.timers.stop(queue.passed.timer);
    queue.state = "open";
    queue.passed = undefined;
    this.#advance(queue);
  }

  #advance(queue: Queue): void {
    const { key, waiting, turn } = queue;
    // An answer can start further requests in the same step, which may have replaced the queue.
    if (queue.state !== "open" || this.#queues.get(key) !== queue) return;
    if (!waiting.some((put) => mayGo(queue, put))) {
      if (typeof turn !== "object") this.#queues.delete(key);
      return;
    }
    queue.state = "reading";
    // The copy of a node that is fenced, or is handing the key over, may have versions that were replaced long ago.
    if (this.#env.mayStore(key)) this.#replica.read(key, { kind: "update" });
    else this.#decide(queue, EMPTY);
  }

  /** Rejects the puts that have lost, up to the first that gets a turn or may be written. */
  #decide(queue: Queue, set: DvvSet): void {
    assert(queue.state === "reading", "the puts of a key are decided without a read");
    const { now } = this.#env;
    let winner: Put | undefined;
    for (const put of queue.waiting) {
      const write = this.#writeOf(put.what);
      const hasLost = earlierMint(set, write) === undefined && set.siblings.some((one) => isRival(one, write));
      const isNext = winner === undefined && mayGo(queue, put);
      if (isNext && !hasLost) winner = put;
      else if (hasLost && (isNext || now - put.arrivedAt >= UNTOLD_MS)) {
        this.#remove(queue, put);
        if (isNext) this.#giveTurn(queue, put);
        const failure = rejectionOf(write, set.siblings.length);
        this.#clients.onAnswer(put.request, { outcome: "failed", failure, report: undefined });
      }
    }
    queue.state = "open";
    if (typeof queue.turn === "object" && winner !== undefined) this.#env.timers.stop(queue.turn.timer);
    if (queue.turn === "expired" || winner !== undefined) queue.turn = undefined;
    if (winner !== undefined) this.#start(queue, winner);
    this.#advance(queue);
  }

  #start(queue: Queue, put: Put): void {
    const { request, what, from, timer } = put;
    const leftMs = Math.max(1, timer.at - this.#env.now);
    const among = (put.among = nextCheckersOf(this.#env, what, from));
    if (among === undefined) {
      this.#remove(queue, put);
      return this.#node.coordinate(request, what, leftMs);
    }
    queue.waiting = queue.waiting.filter((other) => other !== put);
    queue.state = "passing";
    queue.passed = put;
    this.#passing.set(request, queue);
    // The writer's next result comes here again, so a turn at the next node would only delay it.
    const write = { ...what.write, checks: what.write.checks! + 1, losses: undefined };
    // A stalled link can still deliver the put when its caller has given up. So the key stays closed for the default
    // timeout, within which that link works again or is closed.
    const timeoutMs = Math.max(leftMs, this.#env.config.requestTimeoutMs);
    put.openAt = this.#env.now + timeoutMs;
    this.#node.forward(request, { ...what, write }, { among, hops: HOPS_MAX }, timeoutMs);
  }

  #giveTurn(queue: Queue, put: Put): void {
    const { timers, now } = this.#env;
    const { request } = put;
    // A first loss is usually a chance meeting of two writers. And once a turn has gone unused, the other functions may
    // throw as well, for example because the last ticket is sold.
    if (lossesOf(put) === 0 || queue.turn === "expired") return;
    // A writer that has not heard of the last winner yet keeps its turn, but gets no more time.
    queue.turn ??= { losses: 0, request, timer: timers.replace(undefined, "update-timeout", request, now + TURN_MS) };
    queue.turn.losses = lossesOf(put) + 1;
  }

  #remove(queue: Queue, put: Put): void {
    queue.waiting = queue.waiting.filter((other) => other !== put);
    this.#env.timers.stop(put.timer);
  }
}

/** An update that another node has ordered already waits for no turn. */
function mayGo({ turn }: Queue, put: Put): boolean {
  return typeof turn !== "object" || lossesOf(put) >= turn.losses || (put.what.write.checks ?? 0) > 0;
}
