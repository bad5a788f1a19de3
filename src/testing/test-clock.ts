/**
 * The clock of `tabring/testing`. While a test awaits a store call or `pass`, the clock jumps from one timer to the
 * next, so the test runs identically on every machine. While the test awaits anything else, it ticks like a real clock.
 */

import { codeLoading } from "../driver/on-demand.ts";
import type { Clock } from "../driver/ports.ts";
import { callAside } from "../driver/request-errors.ts";

const WALL_START = 1_700_000_000_000;
const TICK_MS = 10;
/** Stop fast-forwarding after this long: such a call is waiting for the test to do something, such as `heal`. */
const CALL_MS = 120_000;
/** After this many ticks without a call, a cluster that was not closed stops keeping the process alive. */
const TICKS_AWAKE = 500;

// Capture these at load time, because tests may replace them with fake timers.
const { setTimeout, clearTimeout } = globalThis;
const { setImmediate, MessageChannel } = globalThis as Partial<typeof globalThis>;

/** Resolves when all microtasks have run, which is all that in-memory links and disks need to finish their work. */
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
  /** True if the test is waiting for this alarm, which makes the clock fast-forward. */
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

  /** Advances time until the call has settled, plus one millisecond so that the next write has a later timestamp. */
  async during<Result>(call: Promise<Result>): Promise<Result> {
    const cancel = this.#set(CALL_MS, () => undefined, true);
    try {
      return await call;
    } finally {
      cancel();
      await this.pass(1);
    }
  }

  /** Stops the real-time ticks. */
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

/** Orders alarms by time. On a tie, awaited alarms come last, so the test resumes after everything else that is due. */
function isBefore(a: Alarm, b: Alarm): boolean {
  return a.at < b.at || (a.at === b.at && b.isAwaited && !a.isAwaited);
}
