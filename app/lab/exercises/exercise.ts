/** An exercise asks the student for a few functions, and has a checker that searches for a counterexample to them. */

import type { Prng } from "../../../src/base/prng.ts";
import type { Run } from "../model/time/timeline.ts";
import type { Costs, NodeHistory } from "./nodes/history.ts";
import type { Plan } from "./nodes/plan.ts";
import type { FaultKind, Problem } from "./nodes/problem.ts";
import type { Globals, Solution } from "./sandbox/solution.ts";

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

/** What a checker has found out about code that runs. It crosses from a worker to the page, so it is plain data. */
export interface Finding {
  readonly outcome: "passed" | "failed";
  readonly summary: string;
  /** Present if the outcome is "failed". */
  readonly counterexample?: Counterexample;
  /** Takes the place of `counterexample` in the exercises whose code is a node. A pass has a sample. */
  readonly history?: NodeHistory;
  /** Whether a node's failure is one of safety, and not a lack of progress or an error in its code. */
  readonly breaksSafety?: boolean;
  /** The index of the plan among `earlier` that still fails. */
  readonly replayed?: number;
  /** Present if a node has passed, and its exercise has a benchmark. */
  readonly costs?: Costs;
  /** What the code passed to the console in the history that the finding is about. */
  readonly printed: readonly string[];
}

/** Only the exercises whose code is a node have these. */
export interface SearchOptions {
  /** The plans of earlier failures, which are replayed first. */
  readonly earlier?: readonly Plan[];
  /** Only these of the exercise's faults happen. */
  readonly faults?: readonly FaultKind[];
  /** Multiplies the length of the search. The default is 1. */
  readonly effort?: number;
  /** Only a breach of safety counts as a failure, so that an earlier failure of another kind cannot hide one. */
  readonly isSafetyOnly?: boolean;
}

/** What a checker works with. */
export interface Judging extends SearchOptions {
  /** Returns a new copy of the student's code. A copy costs milliseconds and is never freed, so restart it instead. */
  compile(globals?: Globals): Solution;
  readonly seed: number;
  readonly random: Prng;
  /** Must be called every few seconds at least. Otherwise the page assumes that the check hangs. */
  onProgress(words: string): void;
}

export interface Exercise {
  /** The paragraphs of the task. Text between backticks is code. */
  task(seed: number): readonly string[];
  readonly starter: string;
  /** Shown on request. */
  readonly hint: string;
  /** Shown once the solution passes. */
  readonly lesson: string;
  /** Present if the code is a node. */
  readonly problem?: Problem;
  /** Throws `SolutionError` if the code cannot be checked. */
  judge(judging: Judging): Finding;
}
