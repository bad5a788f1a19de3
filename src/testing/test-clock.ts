/**
 * The clock of `tabring/testing`. While a test waits for a call or for `pass`, it leaps from alarm to alarm, so such a
 * test runs the same way on every machine. While the test waits for anything else, it ticks like a real clock.
 */

import { codeLoading } from "../driver/on-demand.ts";
import type { Clock } from "../driver/ports.ts";
import { callAside } from "../driver/request-errors.ts";

const WALL_START = 1_700_000_000_000;
const TICK_MS = 10;
/** A call that takes longer waits for the test to do something, such as `heal`. */
const CALL_MS = 120_000;
/** After so many ticks without a call, a cluster that was not closed lets its process end. */
const TICKS_AWAKE = 500;

// Taken now, because tests may replace them with fake timers.
const { setTimeout, clearTimeout } = globalThis;
const { setImmediate, MessageChannel } = globalThis as Partial<typeof globalThis>;

/** Resolves when all microtasks have run. Links and disks in memory need nothing else. */
function nextTask(): Promise<void> {
  return new Promise((resolve) => {
    if (setImmediate !== undefined) return void setImmediate(resolve);
    if (MessageChannel === undefined) return void setTimeout(resolve);
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => resolve(port1.close());
    port2.postMessage(undefined);
  });
}

interface Alarm {
  readonly at: number;
  readonly callback: () => void;
  /** The test waits for it, so the clock leaps. */
  readonly isAwaited: boolean;
}

export class TestClock implements Clock {
  #time = 1_000;
  readonly #alarms = new Set<Alarm>();
  #awaited = 0;
  #isLeaping = false;
  #isStopped = false;
  #tick: ReturnType<typeof setTimeout> | undefined;
  #ticks = 0;

  readonly now = (): number => this.#time;
  readonly wall = (): number => WALL_START + this.#time;
  readonly after = (ms: number, callback: () => void): (() => void) => this.#set(ms, callback, false);

  pass(ms: number): Promise<void> {
    this.#ticks = 0;
    return new Promise((resolve) => void this.#set(ms, resolve, true));
  }

  /** Lets time pass until the call has ended, and a millisecond more: the next write is then the newer one. */
  async during<Result>(call: Promise<Result>): Promise<Result> {
    const cancel = this.#set(CALL_MS, () => undefined, true);
    try {
      return await call;
    } finally {
      cancel();
      await this.pass(1);
    }
  }

  /** Ends the ticking. */
  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#tick);
  }

  #set(ms: number, callback: () => void, isAwaited: boolean): () => void {
    const alarm = { at: this.#time + Math.max(0, ms), callback, isAwaited };
    this.#alarms.add(alarm);
    if (isAwaited) this.#awaited++;
    if (isAwaited && !this.#isLeaping) void this.#leap();
    return () => this.#remove(alarm);
  }

  #remove(alarm: Alarm): void {
    if (this.#alarms.delete(alarm) && alarm.isAwaited) this.#awaited--;
  }

  async #leap(): Promise<void> {
    this.#isLeaping = true;
    clearTimeout(this.#tick);
    for (await nextTask(); this.#awaited > 0; await nextTask()) {
      if (codeLoading() !== undefined) {
        await codeLoading();
        continue;
      }
      const next = [...this.#alarms].reduce((first, alarm) => (isBefore(alarm, first) ? alarm : first));
      this.#remove(next);
      this.#time = next.at;
      callAside(next.callback);
    }
    this.#isLeaping = false;
    if (this.#isStopped) return;
    this.#tick = setTimeout(() => this.#set(TICK_MS, () => undefined, true), TICK_MS);
    if (++this.#ticks > TICKS_AWAKE) (this.#tick as { unref?: () => void }).unref?.();
  }
}

/** The test continues after everything else that is due at the same moment. */
function isBefore(a: Alarm, b: Alarm): boolean {
  return a.at < b.at || (a.at === b.at && b.isAwaited && !a.isAwaited);
}
