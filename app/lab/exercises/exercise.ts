/** An exercise asks the student for a few functions, and has a checker that searches for a counterexample to them. */

import type { Prng } from "../../../src/base/prng.ts";
import type { Run } from "../../../src/lab/time/timeline.ts";
import type { Solution } from "./sandbox/solution.ts";

/** A run of real nodes in which the student's code goes wrong. */
export interface Counterexample {
  readonly run: Run;
  readonly key: string;
  readonly steps: readonly {
    readonly says: string;
    /** The time in the run at which the step is complete. */
    readonly endsAt: number;
    /** The value that the step stored, as JSON. */
    readonly wrote?: string | undefined;
  }[];
  readonly failure: string;
}

/** One history that a solution must survive. */
export interface Trial {
  /** Plays the history on a new cluster. Resolves with undefined if the solution behaved correctly. */
  run(solution: Solution): Promise<Counterexample | undefined>;
  /** Simpler variants to try after this history has failed. */
  simpler(): readonly Trial[];
}

export interface Exercise {
  /** The paragraphs of the task. Text between backticks is code. */
  task(seed: number): readonly string[];
  readonly functions: readonly string[];
  readonly starter: string;
  /** Shown on request. */
  readonly hint: string;
  /** Shown once the solution passes. */
  readonly lesson: string;
  trials(random: Prng, seed: number): readonly Trial[];
}
