/**
 * Rejects requests that a node could not answer in time, before they cost anything. A new request has to wait for
 * about the number under way divided by the rate of answers (Little's law). States:
 *
 *   short     few are under way; nothing is measured
 *   long      the rate is measured. All are accepted, so that a burst of requests gets through
 *   shedding  the wait has reached half of the time bound. From then on, only those are accepted that wait a tenth of
 *             it, until a window passes without a rejection
 *
 * A node has one for gets and one for puts, so that it still reads while its disk is behind. Limits: a few numbers.
 */

import type { Environment } from "../protocol/environment.ts";
import type { Millis } from "../protocol/identifiers.ts";

/** This many may always be under way. */
export const BACKLOG_MIN = 64;
const WINDOW_MS: Millis = 500;
const BURST_SHARE = 0.5;
const SHEDDING_SHARE = 0.1;

interface Window {
  readonly since: Millis;
  answers: number;
  fastestMs: Millis;
  hasRejected: boolean;
}

export class Backlog {
  readonly #env: Environment;
  #size = 0;
  #window: Window | undefined;
  /** Answers a millisecond in the last window; Infinity if it showed no queue. */
  #rate = Infinity;
  #isShedding = false;

  constructor(env: Environment) {
    this.#env = env;
  }

  get memory(): unknown {
    return [this.#window, this.#rate, this.#isShedding];
  }

  /** A caller that allows more time than usual may wait longer. */
  admits(timeoutMs: Millis): boolean {
    if (this.#size < BACKLOG_MIN) return true;
    const window = (this.#window ??= this.#newWindow());
    const boundMs = Math.max(timeoutMs, this.#env.config.requestTimeoutMs);
    if (this.#size / this.#rate <= boundMs * (this.#isShedding ? SHEDDING_SHARE : BURST_SHARE)) return true;
    this.#isShedding = window.hasRejected = true;
    return false;
  }

  onBegun(): void {
    this.#size++;
  }

  /** `tookMs` is undefined if the request has failed or was abandoned. */
  onEnded(tookMs?: Millis): void {
    const window = this.#window;
    const { now, config } = this.#env;
    if (--this.#size === 0) this.#forget();
    else if (window !== undefined && tookMs !== undefined) {
      window.answers++;
      window.fastestMs = Math.min(window.fastestMs, tookMs);
      if (now - window.since < WINDOW_MS) return;
      // If some are answered quickly, the others wait for a silent peer and not in a queue.
      const isQueue = window.hasRejected || window.fastestMs > config.slowReplyMs;
      this.#rate = isQueue ? window.answers / (now - window.since) : Infinity;
      this.#isShedding = window.hasRejected;
      if (window.hasRejected || this.#size >= BACKLOG_MIN) this.#window = this.#newWindow();
      else this.#forget();
    }
  }

  #forget(): void {
    this.#window = undefined;
    this.#rate = Infinity;
    this.#isShedding = false;
  }

  #newWindow(): Window {
    return { since: this.#env.now, answers: 0, fastestMs: Infinity, hasRejected: false };
  }
}
