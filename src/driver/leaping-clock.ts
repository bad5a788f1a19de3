/** A virtual clock for tests. It jumps to the next timer as soon as no other work is pending. */

import { codeLoading } from "./on-demand.ts";
import type { Clock } from "./ports.ts";

const WALL_START = 1_700_000_000_000;

export class LeapingClock implements Clock {
  time = 1_000;
  readonly #timers: { at: number; callback: () => void }[] = [];
  now = () => this.time;
  wall = () => WALL_START + this.time;
  after = (delayMs: number, callback: () => void) => {
    const timer = { at: this.time + delayMs, callback };
    this.#timers.push(timer);
    return () => {
      const i = this.#timers.indexOf(timer);
      if (i >= 0) this.#timers.splice(i, 1);
    };
  };
  get pending(): number {
    return this.#timers.length;
  }
  async pass(ms: number): Promise<void> {
    const until = this.time + ms;
    for (;;) {
      for (let i = 0; i < 3; i++) await new Promise<void>((resolve) => setImmediate(resolve));
      if ((await codeLoading()) !== undefined) continue;
      this.#timers.sort((a, b) => a.at - b.at);
      const next = this.#timers[0];
      if (next === undefined || next.at > until) break;
      this.#timers.shift();
      this.time = Math.max(this.time, next.at);
      next.callback();
    }
    this.time = until;
  }
  /** Lets time pass until the promise has settled. */
  async during<T>(promise: Promise<T>): Promise<T> {
    let over = false;
    const done = promise.finally(() => (over = true));
    done.catch(() => undefined);
    for (let i = 0; i < 5_000 && !over; i++) await this.pass(100);
    return done;
  }
}
