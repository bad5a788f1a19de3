/**
 * Lets the virtual clock run by itself, for `tabring/testing`. While a test awaits a store call or `pass`, the clock
 * jumps from one timer to the next, so the test runs identically on every machine. While the test awaits anything else,
 * it ticks like a real clock.
 */

import { LeapingClock } from "../host/driver/leaping-clock.ts";
import { callAside } from "../host/driver/request-errors.ts";

const TICK_MS = 10;
/** Stop fast-forwarding after this long: such a call is waiting for the test to do something, such as `heal`. */
const CALL_MS = 120_000;
/** After this many ticks without a call, a cluster that was not closed stops keeping the process alive. */
const TICKS_AWAKE = 500;

// Capture these at load time, because tests may replace them with fake timers.
const { setTimeout, clearTimeout } = globalThis;

export class TestClock extends LeapingClock {
  /** The times that the test is waiting for. The clock fast-forwards as long as there is one. */
  readonly #waits = new Set<{ readonly until: number; readonly resolve: () => void }>();
  #isRunning = false;
  #isStopped = false;
  #tick: ReturnType<typeof setTimeout> | undefined;
  #ticks = 0;

  override pass(ms: number): Promise<void> {
    this.#ticks = 0;
    return new Promise((resolve) => void this.#wait(ms, resolve));
  }

  /** Advances time until the call has settled, plus one millisecond so that the next write has a later timestamp. */
  override async during<Result>(call: Promise<Result>): Promise<Result> {
    const cancel = this.#wait(CALL_MS);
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

  #wait(ms: number, resolve = (): void => undefined): () => void {
    const wait = { until: this.time + ms, resolve };
    this.#waits.add(wait);
    if (!this.#isRunning) void this.#run();
    return () => this.#waits.delete(wait);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    clearTimeout(this.#tick);
    // In-memory links and disks need only microtasks, so one task is enough for them to finish their work.
    for (await this.idle(1); this.#waits.size > 0; await this.idle(1)) {
      const first = [...this.#waits].reduce((a, b) => (b.until < a.until ? b : a));
      callAside(() => {
        if (this.leap(first.until)) return;
        this.#waits.delete(first);
        first.resolve();
      });
    }
    this.#isRunning = false;
    if (this.#isStopped) return;
    this.#tick = setTimeout(() => this.#wait(TICK_MS), TICK_MS);
    if (++this.#ticks > TICKS_AWAKE) (this.#tick as { unref?: () => void }).unref?.();
  }
}
