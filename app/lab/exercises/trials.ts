/** Judges a solution by playing a list of histories on real nodes, and shrinks the first one that fails. */

import { count } from "../../shared/words.ts";
import type { Counterexample, Finding, Judging } from "./exercise.ts";
import type { Solution } from "./sandbox/solution.ts";

/** One history that a solution must survive. */
export interface Trial {
  /** Plays the history on a new cluster. Returns undefined if the solution behaved correctly. */
  run(solution: Solution): Counterexample | undefined;
  /** Simpler variants to try after this history has failed. */
  simpler(): readonly Trial[];
}

export function judgeTrials(judging: Judging, functions: readonly string[], trials: readonly Trial[]): Finding {
  const solution = judging.compile();
  solution.start(functions);
  for (const [i, trial] of trials.entries()) {
    judging.onProgress(`Playing history ${i + 1} of ${trials.length}…`);
    const finding = failureOf(trial, solution);
    if (finding === undefined) continue;
    judging.onProgress("Found a failure. Making it shorter…");
    return shrink(trial, finding, solution);
  }
  const summary = `No counterexample in ${count(trials.length, "history", "histories")}.`;
  return { outcome: "passed", summary, printed: solution.printed };
}

function failureOf(trial: Trial, solution: Solution): Finding | undefined {
  solution.printed = [];
  const counterexample = trial.run(solution);
  return (
    counterexample && { outcome: "failed", summary: counterexample.failure, counterexample, printed: solution.printed }
  );
}

/** Moves to a simpler history that still fails, until there is none. */
function shrink(trial: Trial, finding: Finding, solution: Solution): Finding {
  for (const simpler of trial.simpler()) {
    const found = failureOf(simpler, solution);
    if (found !== undefined) return shrink(simpler, found, solution);
  }
  return finding;
}
