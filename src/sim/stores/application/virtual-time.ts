/** The clocks of a seed, and the globals through which real time or real randomness could enter it. */

import type { Prng } from "../../../base/prng.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { LeapingClock } from "../../../host/driver/leaping-clock.ts";
import type { Clock } from "../../../host/driver/ports.ts";

/** More timers than this in one instant are a loop without a delay. */
const TIMERS_AT_ONCE_MAX = 20_000;
const CHAIN_MAX = 5;

export class SeedClock extends LeapingClock {
  #timersAtOnce = 0;

  protected override leap(until: number): boolean {
    const before = this.time;
    const hasRun = super.leap(until);
    this.#timersAtOnce = hasRun && this.time === before ? this.#timersAtOnce + 1 : 0;
    if (this.#timersAtOnce > TIMERS_AT_ONCE_MAX) throw new Error("timers keep firing while no time passes");
    return hasRun;
  }

  /** Every disk and link of a seed uses timers or microtasks, so one task between two timers is enough. */
  override async pass(ms: Millis): Promise<void> {
    const until = this.time + ms;
    do await this.idle(1);
    while (this.leap(until));
  }

  /** Lets time pass until the condition holds. Returns false if it still does not after `msMax`. */
  async until(condition: () => boolean, msMax: Millis): Promise<boolean> {
    const endsAt = this.time + msMax;
    for (await this.idle(1); !condition(); await this.idle(1)) if (!this.leap(endsAt)) return false;
    return true;
  }
}

/** The timers of one page. None of them runs once the page is gone, and they are late while it is hidden. */
export class PageClock implements Clock {
  isStopped = false;
  readonly now: () => Millis;
  readonly wall: () => Millis;
  readonly #clock: Clock;
  /** While the page is hidden: how often its chained timers may fire. */
  #chainedMs: Millis | undefined;
  /** The number of timers that have led to the one that is running. */
  #depth = 0;
  /** The timers that are due, and wait for the page to be woken. */
  readonly #late = new Set<() => void>();

  constructor(clock: Clock, aheadMs: Millis = 0) {
    this.#clock = clock;
    this.now = () => clock.now();
    this.wall = () => clock.wall() + aheadMs;
  }

  get isHidden(): boolean {
    return this.#chainedMs !== undefined;
  }

  /** As in Chromium, timers then fire once a second, and those at the end of a chain of five once in `chainedMs`. */
  hide(chainedMs: Millis): void {
    this.#chainedMs = chainedMs;
  }

  show(): void {
    this.#chainedMs = undefined;
    for (const fire of [...this.#late]) if (this.#late.has(fire)) fire();
  }

  readonly after: Clock["after"] = (ms, callback) => {
    const depth = this.#depth + 1;
    const stop = (): void => {
      cancel();
      this.#late.delete(fire);
    };
    const fire = (): void => {
      if (this.#late.has(fire)) stop();
      this.#depth = depth;
      try {
        if (!this.isStopped) callback();
      } finally {
        this.#depth = 0;
      }
    };
    let cancel = this.#clock.after(ms, () => {
      if (this.#chainedMs === undefined) return fire();
      const everyMs = depth > CHAIN_MAX ? this.#chainedMs : 1_000;
      this.#late.add(fire);
      cancel = this.#clock.after(everyMs - (this.now() % everyMs), fire);
    });
    return stop;
  };
}

/**
 * Records and counters read `Date.now` and `crypto`. Without `crypto.subtle`, as on plain HTTP, files are hashed
 * synchronously instead of on another thread.
 */
export async function withSeededGlobals<Result>(
  clock: Clock,
  prng: Prng,
  work: () => Promise<Result>,
): Promise<Result> {
  const crypto = Object.getOwnPropertyDescriptor(globalThis, "crypto")!;
  const now = Object.getOwnPropertyDescriptor(Date, "now")!;
  const getRandomValues = (bytes: Uint8Array): Uint8Array => {
    for (let i = 0; i < bytes.length; i++) bytes[i] = prng.uint32();
    return bytes;
  };
  Object.defineProperty(globalThis, "crypto", { value: { getRandomValues }, configurable: true });
  const { warn } = globalThis.console;
  // The real one returns whole milliseconds, and a record with another time is invalid.
  Date.now = () => Math.floor(clock.wall());
  // Pages follow keys that they may not read, and the store warns of each.
  globalThis.console.warn = () => undefined;
  try {
    return await work();
  } finally {
    Object.defineProperty(globalThis, "crypto", crypto);
    Object.defineProperty(Date, "now", now);
    globalThis.console.warn = warn;
  }
}
