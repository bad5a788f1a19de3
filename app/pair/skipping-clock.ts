/** A real-time clock that can skip ahead, so that the visitor need not wait the seconds that nodes take to join. */

import type { Clock } from "../../src/host/driver/ports.ts";

/** Far below the nodes' timeouts, so that no node takes a skip for a failure. */
const SKIP_MS = 100;

interface Timer {
  readonly at: number;
  readonly callback: () => void;
  handle?: ReturnType<typeof setTimeout>;
}

export class SkippingClock implements Clock {
  #skippedMs = 0;
  readonly #timers = new Set<Timer>();

  readonly now = (): number => performance.now() + this.#skippedMs;
  readonly wall = (): number => Date.now() + this.#skippedMs;
  readonly after = (ms: number, callback: () => void): (() => void) => {
    const timer: Timer = { at: this.now() + ms, callback };
    this.#timers.add(timer);
    this.#schedule(timer);
    return () => {
      this.#timers.delete(timer);
      clearTimeout(timer.handle);
    };
  };

  /** Skips ahead in small steps until the promise has settled. */
  async hurry(work: Promise<void>): Promise<void> {
    const skipping = setInterval(() => {
      this.#skippedMs += SKIP_MS;
      // Rescheduling a timer that is already due would postpone it, possibly at every step.
      for (const timer of this.#timers) if (timer.at > this.now() - SKIP_MS) this.#schedule(timer);
    }, 5);
    await work.finally(() => clearInterval(skipping));
  }

  #schedule(timer: Timer): void {
    clearTimeout(timer.handle);
    timer.handle = setTimeout(() => {
      this.#timers.delete(timer);
      timer.callback();
    }, timer.at - this.now());
  }
}
