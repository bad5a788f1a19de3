/**
 * Injects faults in a seeded order while some work runs, and records the schedule. It knows nothing about browsers, so
 * it serves both `randomFaults` and the tests that kill whole processes.
 *
 * Faults run in lanes: one after another within a lane, and concurrently across lanes. Each lane and each fault has its
 * own generator, so timing cannot change what a lane draws.
 *
 * Limits: the schedule has one entry for each fault of the run.
 */

import { setTimeout as pause } from "node:timers/promises";
import { Prng } from "../src/base/prng.ts";
import type { FaultRecord } from "./fixture-api.ts";

export interface Injection {
  readonly prng: Prng;
  /** Waits for as long as the fault should last, or until the run fails. */
  readonly hold: () => Promise<void>;
  /** Names whom the fault affects, for the schedule. */
  readonly setTarget: (target: string) => void;
}

/** Resolves when the fault has ended. */
export type Fault = (injection: Injection) => Promise<unknown>;
export type NamedFault = readonly [name: string, fault: Fault];

export interface Lane {
  readonly target?: string;
  /** Injected first and in this order, even if the time is up. */
  readonly first?: readonly NamedFault[];
  /** Shuffled, so that each one is injected once before any is repeated. */
  readonly faults: readonly NamedFault[];
  /** Can delay a fault that must not overlap with one of another lane. */
  readonly turn?: (name: string, inject: () => Promise<void>) => Promise<void>;
}

export interface RunnerOptions {
  readonly seed: number;
  /** For how long new faults begin, counted from the runner's creation. */
  readonly durationMs: number;
  readonly faultMs: (prng: Prng) => number;
  /** The pause before each fault. */
  readonly pauseMs?: (prng: Prng) => number;
  readonly onBegin?: (fault: FaultRecord) => void;
  /** The lane's next fault waits for the result. */
  readonly onEnd?: (fault: FaultRecord) => unknown;
}

/** Starts the workers, which must end soon after `stop` aborts. */
type Work = (stop: AbortSignal) => Promise<unknown>[];

export class FaultRunner {
  readonly schedule: FaultRecord[] = [];
  readonly #options: RunnerOptions;
  readonly #prng: Prng;
  readonly #startedAt = performance.now();
  readonly #failure = new AbortController();

  constructor(options: RunnerOptions) {
    this.#options = options;
    this.#prng = Prng.fromNumber(options.seed).fork();
  }

  get elapsedMs(): number {
    return Math.round(performance.now() - this.#startedAt);
  }

  /** The share of the run's time that has passed. */
  get progress(): number {
    return Math.min(1, this.elapsedMs / this.#options.durationMs);
  }

  get isOver(): boolean {
    return this.progress === 1;
  }

  get counts(): Record<string, number> {
    const counts = new Map<string, number>();
    for (const { name } of this.schedule) counts.set(name, (counts.get(name) ?? 0) + 1);
    return Object.fromEntries(counts);
  }

  /**
   * Injects each lane's faults up to `times` times, or until the time is up. If a fault or a worker throws, the active
   * faults end early, and the call then rejects with the first error.
   */
  async run(lanes: readonly Lane[], work: Work, times = Number.POSITIVE_INFINITY): Promise<void> {
    const [stop, failure] = [new AbortController(), this.#failure.signal];
    const all = (tasks: Promise<unknown>[]) =>
      Promise.all(tasks.map((task) => task.catch((error: unknown) => (this.fail(error), stop.abort()))));
    const workers = all(work(stop.signal));
    await all(lanes.map((lane) => this.#runLane(lane, times, this.#prng.fork())));
    stop.abort();
    await workers;
    failure.throwIfAborted();
  }

  fail(error: unknown): void {
    this.#failure.abort(error);
  }

  async #runLane({ target = "", first = [], faults, turn }: Lane, times: number, prng: Prng): Promise<void> {
    const next = async (fault: NamedFault): Promise<void> => {
      const pauseMs = this.#options.pauseMs?.(prng) ?? prng.between(200, 1_500);
      await pause(pauseMs, undefined, { signal: this.#failure.signal });
      const inject = () => this.#inject(fault, target, prng.fork());
      await (turn?.(fault[0], inject) ?? inject());
    };
    for (const fault of first) await next(fault);
    for (let pass = 0; pass < times && faults.length > 0; pass++)
      for (const fault of prng.shuffled(faults)) {
        if (this.isOver) return;
        await next(fault);
      }
  }

  async #inject([name, fault]: NamedFault, target: string, prng: Prng): Promise<void> {
    const { faultMs, onBegin, onEnd } = this.#options;
    const { signal } = this.#failure;
    signal.throwIfAborted();
    const forMs = faultMs(prng);
    const record = { name, target, startMs: this.elapsedMs, endMs: undefined as number | undefined };
    this.schedule.push(record);
    onBegin?.(record);
    await fault({
      prng,
      hold: () => pause(forMs, undefined, { signal }).catch(() => undefined),
      setTarget: (named) => void (record.target = named),
    });
    record.endMs = this.elapsedMs;
    await onEnd?.(record);
  }
}
