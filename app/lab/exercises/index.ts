/** All exercises, by id. */

import { mergeCarts, mergeRemovals } from "./carts.ts";
import { compareClocks } from "./clocks.ts";
import { counter } from "./counter.ts";
import type { Exercise } from "./exercise.ts";
import broadcast from "./ladder/broadcast.ts";
import countOnce from "./ladder/count-once.ts";
import firstDynamo from "./ladder/first-dynamo.ts";
import leaderElection from "./ladder/leader-election.ts";
import register from "./ladder/register.ts";
import replicatedLog from "./ladder/replicated-log.ts";
import smallDynamo from "./ladder/small-dynamo.ts";
import twoPhaseCommit from "./ladder/two-phase-commit.ts";
import { nodeExercise } from "./nodes/node-exercise.ts";
import { preferenceList } from "./preference-list.ts";
import { chooseQuorum } from "./quorum.ts";
import type { ExerciseId } from "./titles.ts";

export const EXERCISES: Readonly<Record<ExerciseId, Exercise>> = {
  "compare-clocks": compareClocks,
  "preference-list": preferenceList,
  "merge-carts": mergeCarts,
  "merge-removals": mergeRemovals,
  counter,
  "choose-quorum": chooseQuorum,
  broadcast: nodeExercise(broadcast),
  "count-once": nodeExercise(countOnce),
  "small-dynamo": nodeExercise(smallDynamo),
  register: nodeExercise(register),
  "two-phase-commit": nodeExercise(twoPhaseCommit),
  "leader-election": nodeExercise(leaderElection),
  "replicated-log": nodeExercise(replicatedLog),
  "first-dynamo": nodeExercise(firstDynamo),
};
