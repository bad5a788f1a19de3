/** The ids and titles of the exercises, the easier ones first. Lists import this file, which loads no checker. */

export const EXERCISE_TITLES = {
  "compare-clocks": "Compare two vector clocks",
  "preference-list": "Build a preference list",
  "merge-carts": "Merge carts so that nothing is lost",
  "merge-removals": "Merge carts so that nothing removed returns",
  counter: "A counter that survives partitions",
  "choose-quorum": "Choose N, R and W within a budget",
  broadcast: "Broadcast over a lossy network",
  "count-once": "Count each request exactly once",
  "small-dynamo": "Build a small Dynamo",
  register: "Build a linearizable register",
  "two-phase-commit": "Commit everywhere or nowhere",
  "leader-election": "Elect a leader",
  "replicated-log": "Replicate a log with Raft",
  "first-dynamo": "Build a small Dynamo with W = 1",
} as const;

/** These remain for homework that was set with an earlier release, and lists do not offer them. */
export const RETIRED_EXERCISES: readonly string[] = ["first-dynamo"];

export type ExerciseId = keyof typeof EXERCISE_TITLES;

export function isExerciseId(id: string): id is ExerciseId {
  return Object.hasOwn(EXERCISE_TITLES, id);
}
