/**
 * Spreads the start of a server's large bulk call over several tasks. The call must still behave as if it had started
 * at once, so the remaining steps are run before anything else uses a key of its bucket.
 */

import { composed } from "../../../base/spellings.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";

const STEPS_PER_TASK = 1_024;

interface Job {
  readonly prefix: string;
  readonly steps: Iterator<void>;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class DeferredSteps {
  readonly #nextTask: () => Promise<void> | undefined;
  /** In the order of their calls. */
  readonly #jobs: Job[] = [];
  #isStepping = false;

  constructor(nextTask: () => Promise<void> | undefined) {
    this.#nextTask = nextTask;
  }

  run(bucket: string, steps: Iterator<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#jobs.push({ prefix: composed(`${bucket}/`), steps, resolve, reject }) === 1) void this.#work();
    });
  }

  readonly finishBefore = (key: Key): void => {
    if (this.#jobs.length === 0 || this.#isStepping) return;
    if (this.#jobs.some(({ prefix }) => composed(key).startsWith(prefix))) this.#step(Infinity);
  };

  async #work(): Promise<void> {
    while (this.#jobs.length > 0) {
      await this.#nextTask();
      this.#step(STEPS_PER_TASK);
    }
  }

  #step(countMax: number): void {
    this.#isStepping = true;
    for (let count = 0; count < countMax && this.#jobs.length > 0; count++)
      try {
        if (this.#jobs[0]!.steps.next().done === true) this.#jobs.shift()!.resolve();
      } catch (error) {
        this.#jobs.shift()!.reject(error);
      }
    this.#isStepping = false;
  }
}
