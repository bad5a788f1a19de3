/** Runs an exercise's histories against a solution, and shrinks the first one that fails. */

import { Prng } from "../../../src/base/prng.ts";
import { count } from "../../shared/words.ts";
import type { Counterexample, Exercise, Trial } from "./exercise.ts";
import type { Sandbox } from "./sandbox/open-sandbox.ts";
import { Solution, SolutionError, checkSyntax } from "./sandbox/solution.ts";

export interface Verdict {
  /** "error" means that the code does not load, throws, hangs or returns the wrong type. */
  readonly outcome: "passed" | "failed" | "error";
  readonly summary: string;
  /** Present if the outcome is "failed". */
  readonly counterexample?: Counterexample;
  /** What the code passed to `console.log` in the history that the verdict is about. */
  readonly printed: readonly string[];
}

export interface CheckOptions {
  readonly openSandbox: () => Promise<Sandbox>;
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((words: string) => void) | undefined;
}

/** Rejects only if the check is aborted or the sandbox does not start. */
export async function check(exercise: Exercise, source: string, seed: number, options: CheckOptions): Promise<Verdict> {
  let sandbox: Sandbox | undefined;
  let solution: Solution | undefined;
  try {
    checkSyntax(source);
    sandbox = await options.openSandbox();
    solution = new Solution(sandbox, options.signal);
    await solution.load(source, exercise.functions);
    const trials = exercise.trials(Prng.fromNumber(seed), seed);
    for (const [i, trial] of trials.entries()) {
      options.onProgress?.(`Playing history ${i + 1} of ${trials.length}…`);
      const verdict = await failureOf(trial, solution);
      if (verdict === undefined) continue;
      options.onProgress?.("Found a failure. Making it shorter…");
      return await shrink(trial, verdict, solution);
    }
    const summary = `Passed all ${count(trials.length, "history", "histories")}.`;
    return { outcome: "passed", summary, printed: solution.printed };
  } catch (error) {
    if (!(error instanceof SolutionError)) throw error;
    return { outcome: "error", summary: error.message, printed: solution?.printed ?? [] };
  } finally {
    sandbox?.close();
  }
}

async function failureOf(trial: Trial, solution: Solution): Promise<Verdict | undefined> {
  solution.printed = [];
  const counterexample = await trial.run(solution);
  return (
    counterexample && { outcome: "failed", summary: counterexample.failure, counterexample, printed: solution.printed }
  );
}

/** Moves to a simpler history that still fails, until there is none. */
async function shrink(trial: Trial, verdict: Verdict, solution: Solution): Promise<Verdict> {
  for (const simpler of trial.simpler()) {
    const found = await failureOf(simpler, solution);
    if (found !== undefined) return shrink(simpler, found, solution);
  }
  return verdict;
}
