/** The example solutions of all exercises. The demo's build does not contain them. */

import type { ExerciseId } from "../titles.ts";
import { type SolutionSet, rightSolutions } from "./solution-set.ts";
import { broadcastSolutions } from "./solutions/broadcast.ts";
import { chooseQuorumSolutions } from "./solutions/choose-quorum.ts";
import { compareClocksSolutions } from "./solutions/compare-clocks.ts";
import { countOnceSolutions } from "./solutions/count-once.ts";
import { counterSolutions } from "./solutions/counter.ts";
import { mergeCartsSolutions } from "./solutions/merge-carts.ts";
import { mergeRemovalsSolutions } from "./solutions/merge-removals.ts";
import { preferenceListSolutions } from "./solutions/preference-list.ts";
import { registerSolutions } from "./solutions/register.ts";
import { firstDynamoSolutions } from "./solutions/first-dynamo.ts";
import { smallDynamoSolutions } from "./solutions/small-dynamo.ts";
import { leaderElectionSolutions } from "./solutions/leader-election.ts";
import { replicatedLogSolutions } from "./solutions/replicated-log.ts";
import { twoPhaseCommitSolutions } from "./solutions/two-phase-commit.ts";

const SETS: Readonly<Record<ExerciseId, SolutionSet>> = {
  broadcast: broadcastSolutions,
  "choose-quorum": chooseQuorumSolutions,
  "compare-clocks": compareClocksSolutions,
  "count-once": countOnceSolutions,
  counter: counterSolutions,
  "merge-carts": mergeCartsSolutions,
  "merge-removals": mergeRemovalsSolutions,
  "preference-list": preferenceListSolutions,
  "small-dynamo": smallDynamoSolutions,
  "leader-election": leaderElectionSolutions,
  "replicated-log": replicatedLogSolutions,
  "two-phase-commit": twoPhaseCommitSolutions,
  register: registerSolutions,
  "first-dynamo": firstDynamoSolutions,
};

/** `right` returns the solution in the first style. */
export const SOLUTIONS = Object.fromEntries(
  Object.entries(SETS).map(([id, set]) => [id, { ...set, right: (seed: number) => rightSolutions(set, seed)[0]![1] }]),
) as Readonly<Record<ExerciseId, SolutionSet & { right(seed: number): string }>>;

/** The exercises in which students write pure functions, and not a node. */
export const FUNCTION_EXERCISES = [
  "compare-clocks",
  "preference-list",
  "merge-carts",
  "merge-removals",
  "counter",
  "choose-quorum",
] as const;
