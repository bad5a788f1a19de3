/**
 * Starts only as many requests as the cluster can answer promptly. The rest wait here in FIFO order, where they cost no
 * messages or writes and can still be rejected with a definite outcome. Otherwise they would wait in link and disk
 * queues, and time out with an unknown outcome.
 *
 * The limit works like TCP's congestion window: while requests are waiting, each prompt reply raises it, and late
 * replies lower it. States of a request: waiting, then started or rejected. Limits: the node's `requestsMax`.
 */

import { assert } from "../../../base/assert.ts";
import type { Config } from "../protocol/config.ts";
import type { Millis, RequestId } from "../protocol/identifiers.ts";
import type { Timer, TimerTable } from "../protocol/timers.ts";
import { BACKLOG_MIN } from "./backlog.ts";

const LIMIT_FIRST = 64;
/** A request is rejected after waiting for this fraction of its timeout, because the rest might not be enough. */
const WAITING_SHARE = 0.8;

interface Timing {
  readonly now: Millis;
  readonly timers: TimerTable;
  readonly config: Config;
}

export class RequestQueue {
  readonly #env: Timing;
  readonly #waiting = new Map<RequestId, Timer>();
  #begun = 0;
  #limit = LIMIT_FIRST;
  /** The fastest reply since few requests were last in flight. It estimates link latency, which no limit can reduce. */
  #fastestMs: Millis = Infinity;
  /** When a request last finished. Maintained only while requests are waiting. */
  #movedAt: Millis = 0;

  constructor(env: Timing) {
    this.#env = env;
  }

  get memory(): unknown {
    return [[...this.#waiting.keys()], this.#limit, this.#fastestMs, this.#movedAt];
  }

  get begun(): number {
    return this.#begun;
  }

  /** Oldest first. */
  get waiting(): Iterable<RequestId> {
    return this.#waiting.keys();
  }

  /**
   * Returns true if the request may start now. Otherwise `take` returns it later, or its "queue-timeout" timer fires.
   */
  enter(request: RequestId, timeoutMs: Millis): boolean {
    const { now, timers } = this.#env;
    if (this.#waiting.size === 0) {
      if (this.#begun < this.#limit) {
        this.#begun++;
        return true;
      }
      this.#movedAt = now;
      timers.set("queue", now);
    }
    this.#waiting.set(request, timers.replace(undefined, "queue-timeout", request, now + WAITING_SHARE * timeoutMs));
    return false;
  }

  /** `tookMs` is measured from when the request started. It is undefined if the request was not answered. */
  leave(request: RequestId, tookMs?: Millis): void {
    const { now, timers, config } = this.#env;
    timers.stop(this.#waiting.get(request));
    if (this.#waiting.delete(request)) return;
    assert(this.#begun > 0, "a request left the queue that was neither waiting nor started");
    const isLong = this.#begun-- > BACKLOG_MIN || this.#waiting.size > 0;
    if (!isLong) this.#fastestMs = Infinity;
    else if (tookMs !== undefined) {
      const queuedMs = tookMs - (this.#fastestMs = Math.min(this.#fastestMs, tookMs));
      // If the reply was very late, cut the limit so that no request starts in its place. Small steps would take
      // hundreds of replies, and requests would time out by then.
      if (queuedMs > 2 * config.slowReplyMs) this.#limit = Math.max(BACKLOG_MIN, Math.min(this.#limit, this.#begun));
      else if (queuedMs > config.slowReplyMs / 2) this.#limit = Math.max(BACKLOG_MIN, this.#limit - 0.25);
      else if (queuedMs < config.slowReplyMs / 4 && this.#waiting.size > 0) this.#limit += 0.5;
    }
    if (this.#waiting.size === 0) return;
    this.#movedAt = now;
    // Defer to a timer: a request can finish synchronously as it starts, so thousands of calls could nest.
    timers.set("queue", now);
  }

  /** Handles the "queue" timer. Returns the requests that may start now. */
  take(): RequestId[] {
    const { now, timers } = this.#env;
    if (now >= this.stalledAt) {
      // The queue has stalled. The requests in flight may be waiting for an unresponsive peer that the others do not
      // need.
      this.#limit = Math.max(this.#limit, 2 * this.#begun);
      this.#movedAt = now;
    }
    const taken: RequestId[] = [];
    for (const [request, timer] of this.#waiting) {
      if (this.#begun >= this.#limit) break;
      this.#begun++;
      this.#waiting.delete(request);
      timers.stop(timer);
      taken.push(request);
    }
    return taken;
  }

  /** When `take` must be called even if no request has finished. */
  get stalledAt(): Millis {
    return this.#waiting.size > 0 ? this.#movedAt + 2 * this.#env.config.slowReplyMs : Infinity;
  }
}
