/** All exercises, by id. */

import { mergeCarts, mergeRemovals } from "./carts.ts";
import { compareClocks } from "./clocks.ts";
import { counter } from "./counter.ts";
import type { Exercise } from "./exercise.ts";
import { broadcast } from "./nodes/broadcast.ts";
import { countOnce } from "./nodes/count-once.ts";
import { register } from "./nodes/register.ts";
import { smallDynamo } from "./nodes/small-dynamo.ts";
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
  broadcast,
  "count-once": countOnce,
  register,
  "small-dynamo": smallDynamo,
};
