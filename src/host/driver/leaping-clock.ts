/**
 * The virtual clock of the in-memory clusters and of other tests. While a test lets time pass, the clock jumps to the
 * next timer as soon as no other work is pending. Otherwise it stands still.
 */

import { codeLoading } from "./on-demand.ts";
import type { Clock } from "./ports.ts";

const WALL_START = 1_700_000_000_000;

// Capture these at load time, because tests may replace them with fake timers.
const { setTimeout, setImmediate, MessageChannel } = globalThis as Partial<typeof globalThis>;

function nextTask(): Promise<void> {
  return new Promise((resolve) => {
    if (setImmediate !== undefined) return void setImmediate(resolve);
    if (MessageChannel === undefined) return void setTimeout!(resolve);
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => resolve(port1.close());
    port2.postMessage(undefined);
  });
}

export class LeapingClock implements Clock {
  time = 1_000;
  /** The wall-clock time at which `time` was 0. */
  wallStart = WALL_START;
  readonly #timers: { at: number; callback: () => void }[] = [];
  now = () => this.time;
  wall = () => this.wallStart + this.time;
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
    // A test may bring its own storage, which can need more than one task to answer.
    do await this.idle(3);
    while (this.leap(until));
  }

  /** Lets time pass until the promise has settled. */
  async during<T>(promise: Promise<T>): Promise<T> {
    let over = false;
    const done = promise.finally(() => (over = true));
    done.catch(() => undefined);
    for (let i = 0; i < 5_000 && !over; i++) await this.pass(100);
    return done;
  }

  /** Waits for this many tasks of the real event loop, and for code that is loading. */
  protected async idle(tasks: number): Promise<void> {
    do for (let i = 0; i < tasks; i++) await nextTask();
    while ((await codeLoading()) !== undefined);
  }

  /** Runs the next timer and returns true. If no timer is due by `until`, jumps to that time and returns false. */
  protected leap(until: number): boolean {
    const [next] = this.#timers.sort((a, b) => a.at - b.at);
    if (next === undefined || next.at > until) {
      this.time = until;
      return false;
    }
    this.#timers.shift();
    this.time = Math.max(this.time, next.at);
    next.callback();
    return true;
  }
}
