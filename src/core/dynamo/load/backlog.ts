/**
 * Load shedding: rejects requests that the node could not answer in time, before they cost anything. A new request
 * waits for roughly the number in flight divided by the completion rate (Little's law). States:
 *
 *   short     few requests are in flight; nothing is measured
 *   long      the rate is measured, but all requests are accepted, so that a burst gets through
 *   shedding  the queue is still growing and the wait has reached half the timeout. Only requests that would queue for
 *             at most a twentieth of the timeout are accepted, until SHEDDING_MS pass without a rejection
 *
 * Limits: constant memory.
 */

import { assert } from "../../../base/assert.ts";
import type { Config } from "../protocol/config.ts";
import type { Millis } from "../protocol/identifiers.ts";

/** This many requests may always be in flight. */
export const BACKLOG_MIN = 16;
const WINDOW_MS: Millis = 500;
const SHEDDING_MS: Millis = 1_000;
const BURST_SHARE = 0.5;
const SHEDDING_SHARE = 0.05;

interface Window {
  readonly since: Millis;
  answers: number;
  late: number;
  /** `peak` and `fastestMs` cover the whole time since the backlog became long. */
  peak: number;
  fastestMs: Millis;
  /** Replies per millisecond in the two previous windows. The higher rate is used, because replies come in batches. */
  readonly rates: readonly [number, number];
  /** At or above this size the queue counts as growing. Callers that await each reply before sending never reach it. */
  readonly growsFrom: number;
}

export class Backlog {
  readonly #config: Config;
  #size = 0;
  #window: Window | undefined;
  #shedsUntil: Millis = 0;

  constructor(config: Config) {
    this.#config = config;
  }

  get memory(): unknown {
    return [this.#window, this.#shedsUntil];
  }

  isShedding(now: Millis): boolean {
    return now < this.#shedsUntil;
  }

  /** Whether to accept a request that has `size` others ahead of it. A longer timeout permits a longer wait. */
  admits(now: Millis, timeoutMs: Millis, size = this.#size): boolean {
    const config = this.#config;
    const isShedding = this.isShedding(now);
    if (size < BACKLOG_MIN) {
      if (!isShedding) this.#window = undefined;
      return true;
    }
    const window = (this.#window ??= {
      since: now,
      answers: 0,
      late: 0,
      peak: 0,
      fastestMs: Infinity,
      rates: [Infinity, Infinity],
      growsFrom: Infinity,
    });
    const boundMs = Math.max(timeoutMs, config.requestTimeoutMs);
    const waitMs = size / Math.max(window.rates[0], window.rates[1]);
    const isInTime = waitMs <= boundMs * BURST_SHARE;
    // Subtract the fastest reply time: it reflects link latency, which shedding cannot reduce.
    const isShort = isInTime && waitMs - window.fastestMs <= boundMs * SHEDDING_SHARE;
    const admits = isShedding ? isShort : isInTime || size < window.growsFrom;
    if (admits) window.peak = Math.max(window.peak, size + 1);
    else this.#shedsUntil = now + SHEDDING_MS;
    return admits;
  }

  onBegun(): void {
    this.#size++;
  }

  /** `tookMs` is undefined if the request failed or was abandoned. */
  onEnded(now: Millis, tookMs?: Millis): void {
    const window = this.#window;
    const config = this.#config;
    assert(this.#size > 0, "more requests ended than began");
    this.#size--;
    if (window === undefined) return;
    if (tookMs !== undefined) {
      window.answers++;
      if (tookMs > config.slowReplyMs) window.late++;
      window.fastestMs = Math.min(window.fastestMs, tookMs);
    }
    const { since, answers, late, peak } = window;
    if (now - since < WINDOW_MS) return;
    // If most replies are prompt, or there are none, requests are waiting for an unresponsive peer, not in a queue.
    const growsFrom = late > answers / 2 ? peak : Infinity;
    const rates = [window.rates[1], answers / (now - since)] as const;
    this.#window = { ...window, since: now, answers: 0, late: 0, rates, growsFrom };
  }
}
