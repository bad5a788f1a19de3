/** The example solutions of all exercises. The demo's build does not contain them. */

import type { ExerciseId } from "../titles.ts";
import { FUNCTION_SOLUTIONS } from "./function-solutions.ts";
import { type SolutionSet, rightSolutions } from "./solution-set.ts";

const SETS: Readonly<Record<ExerciseId, SolutionSet>> = {
  ...FUNCTION_SOLUTIONS,
};

/** `right` returns the solution in the first style. */
export const SOLUTIONS = Object.fromEntries(
  Object.entries(SETS).map(([id, set]) => [id, { ...set, right: (seed: number) => rightSolutions(set, seed)[0]![1] }]),
) as Readonly<Record<ExerciseId, SolutionSet & { right(seed: number): string }>>;
