/**
 * A clock that stands still while a slow link is moving requests or replies. A timeout measured by it counts silence
 * instead of duration. Default timeouts use this clock; a `timeoutMs` from the caller uses the real one.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { PROGRESS_EVERY_MS } from "../../core/dynamo/protocol/link-progress.ts";
import type { Clock } from "./ports.ts";

/** How long one report of progress stops the clock. It bridges a few reports that packet loss has delayed. */
const STOPS_MS: Millis = 4 * PROGRESS_EVERY_MS;

export type Timing = Pick<Clock, "now" | "after">;

export class SilenceClock implements Timing {
  readonly #real: Timing;
  /** The real time at which the latest stop ends. */
  #resumesAt: Millis = -Infinity;
  /** The sum of all stops, up to `#resumesAt`. */
  #stoppedMs: Millis = 0;

  constructor(real: Timing) {
    this.#real = real;
  }

  /** `at` is the real time of the latest progress. Repeating a time has no effect. */
  onProgress(at: Millis): void {
    if (at + STOPS_MS <= this.#resumesAt) return;
    this.#stoppedMs += at + STOPS_MS - Math.max(this.#resumesAt, this.#real.now());
    this.#resumesAt = at + STOPS_MS;
  }

  now(): Millis {
    return Math.max(this.#real.now(), this.#resumesAt) - this.#stoppedMs;
  }

  after(ms: Millis, callback: () => void): () => void {
    const dueAt = this.now() + ms;
    let cancel: () => void;
    const wait = (realMs: Millis): void => {
      const stoppedMs = this.#stoppedMs;
      cancel = this.#real.after(realMs, () => (stoppedMs === this.#stoppedMs ? callback() : wait(leftMs())));
    };
    const leftMs = (): Millis => Math.max(0, dueAt + this.#stoppedMs - this.#real.now());
    wait(this.#resumesAt > this.#real.now() ? leftMs() : ms);
    return () => cancel();
  }
}
