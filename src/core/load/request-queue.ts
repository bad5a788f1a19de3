/**
 * Begins only as many requests as the cluster answers promptly. The others wait here, in order, where they cost no
 * message and no write, and can still be rejected for sure. Otherwise they would wait in the queues of links and disks,
 * and time out with an unknown outcome.
 *
 * The limit works like TCP's window: each prompt answer raises it while requests wait, and late ones lower it.
 * States of a request: waiting, then begun or rejected. Limits: `requestsMax` of the node.
 */

import type { Config } from "../protocol/config.ts";
import type { Millis, RequestId } from "../protocol/identifiers.ts";
import type { Timer, TimerTable } from "../protocol/timers.ts";
import { BACKLOG_MIN } from "./backlog.ts";

const LIMIT_FIRST = 64;
/** A request that has waited this share of its time is rejected: the rest might not be enough. */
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
  /** Since few were last under way. It shows the time on slow links, which no limit shortens. */
  #fastestMs: Millis = Infinity;
  /** While requests wait: when one last ended. */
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

  /** True if the request may begin now. Otherwise `take` returns it later, or its timer "queue-timeout" expires. */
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

  /** `tookMs` counts from its beginning, and is undefined if it was not answered. */
  leave(request: RequestId, tookMs?: Millis): void {
    const { now, timers, config } = this.#env;
    timers.stop(this.#waiting.get(request));
    if (this.#waiting.delete(request)) return;
    const isLong = this.#begun-- > BACKLOG_MIN || this.#waiting.size > 0;
    if (!isLong) this.#fastestMs = Infinity;
    else if (tookMs !== undefined) {
      const queuedMs = tookMs - (this.#fastestMs = Math.min(this.#fastestMs, tookMs));
      // Small steps would take hundreds of answers, and by then requests time out. So none begins in this one's place.
      if (queuedMs > 2 * config.slowReplyMs) this.#limit = Math.max(BACKLOG_MIN, Math.min(this.#limit, this.#begun));
      else if (queuedMs > config.slowReplyMs / 2) this.#limit = Math.max(BACKLOG_MIN, this.#limit - 0.25);
      else if (queuedMs < config.slowReplyMs / 4 && this.#waiting.size > 0) this.#limit += 0.5;
    }
    if (this.#waiting.size === 0) return;
    this.#movedAt = now;
    // Not at once: a request may end as it begins, and thousands would nest.
    timers.set("queue", now);
  }

  /** For the timer "queue": the requests that begin now. */
  take(): RequestId[] {
    const { now, timers } = this.#env;
    if (now >= this.stalledAt) {
      // Those under way may wait for a silent peer that the others do not need.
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

  /** When `take` is due although nothing has ended. */
  get stalledAt(): Millis {
    return this.#waiting.size > 0 ? this.#movedAt + 2 * this.#env.config.slowReplyMs : Infinity;
  }
}
