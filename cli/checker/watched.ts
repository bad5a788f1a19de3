/** The worker's side of `watchdog.ts`, which records whether the solution's code is running, or the exercise's. */

import type { Exercise } from "../../app/lab/exercises/exercise.ts";
import type { Globals, Solution } from "../../app/lab/exercises/sandbox/solution.ts";
import { SolutionError } from "../../app/lab/exercises/sandbox/source.ts";
import { CELL, type Watch } from "./watchdog.ts";

const HUNG =
  "A call of your code did not finish. Look for an endless loop, or one that builds large arrays or strings.";

export function watched(exercise: Exercise, { cells, hung }: Watch): Exercise {
  const runAs =
    <Args extends unknown[], Result>(owner: "solution" | "exercise", work: (...args: Args) => Result) =>
    (...args: Args): Result => {
      if (owner === "solution") Atomics.add(cells, CELL.call, 1);
      const before = Atomics.exchange(cells, CELL.isInSolution, Number(owner === "solution"));
      try {
        return work(...args);
      } finally {
        Atomics.store(cells, CELL.isInSolution, before);
      }
    };
  let searches = 0;
  return {
    ...exercise,
    judge(judging) {
      Atomics.store(cells, CELL.search, ++searches);
      if (hung.includes(searches)) throw new SolutionError(HUNG);
      const compile = (globals: Globals = {}): Solution => {
        const functions = Object.fromEntries(
          Object.entries(globals.functions ?? {}).map(([name, offered]) => [name, runAs("exercise", offered)]),
        );
        const solution = judging.compile({ ...globals, functions });
        solution.start = runAs("solution", solution.start.bind(solution));
        solution.call = runAs("solution", solution.call.bind(solution));
        solution.run = runAs("solution", solution.run.bind(solution));
        solution.variables = runAs("solution", solution.variables.bind(solution));
        return solution;
      };
      return exercise.judge({ ...judging, compile });
    },
  };
}
