/** Injects the faults of a run in rounds, two at a time, until the run's time is up. */

import { setTimeout as pause } from "node:timers/promises";
import type { Prng } from "../../src/base/prng.ts";
import { type Fault, inject, OTHER_FAULTS, PROCESS_FAULTS } from "./faults.ts";
import type { LogFile } from "./history.ts";
import type { Stage } from "./stage.ts";

export class FaultRounds {
  readonly counts: Partial<Record<Fault, number>> = {};
  readonly #stage: Stage;
  readonly #log: LogFile;
  readonly #minutes: number;
  readonly #recovery: (() => Promise<void>) | undefined;
  readonly #startedAt = performance.now();

  /** After each fault, the next one waits for `recovery`. */
  constructor(stage: Stage, log: LogFile, minutes: number, recovery?: () => Promise<void>) {
    this.#recovery = recovery;
    this.#stage = stage;
    this.#log = log;
    this.#minutes = minutes;
  }

  /** The share of the run's time that has passed. */
  get progress(): number {
    return Math.min(1, (performance.now() - this.#startedAt) / (this.#minutes * 60_000));
  }

  get isOver(): boolean {
    return this.progress === 1;
  }

  /** Injects the `first` faults and then one of each other kind, while `work` runs. */
  async round(first: readonly Fault[], prng: Prng, work: (stop: AbortSignal) => Promise<void>[]): Promise<void> {
    const faults = Promise.all([
      this.#inject([...first, ...prng.shuffled(PROCESS_FAULTS)], prng.fork()),
      this.#inject(prng.shuffled(OTHER_FAULTS), prng.fork()),
    ]);
    const stop = new AbortController();
    await Promise.all([faults.finally(() => stop.abort()), ...work(stop.signal)]);
  }

  async #inject(faults: readonly Fault[], prng: Prng): Promise<void> {
    for (const fault of faults) {
      if (this.isOver) return;
      this.#log.note("fault", { fault });
      this.counts[fault] = (this.counts[fault] ?? 0) + 1;
      await inject(fault, this.#stage, prng);
      await this.#recovery?.();
      await pause(prng.between(200, 1_500));
    }
  }
}
