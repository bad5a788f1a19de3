/** The work that takes seconds, and would freeze a page: checking and steering code, and replaying a run to mark it. */

import { check } from "../exercises/check.ts";
import type { SearchOptions } from "../exercises/exercise.ts";
import { EXERCISES } from "../exercises/index.ts";
import { type SteerRequest, steer } from "../exercises/steer.ts";
import { withReplay } from "../exercises/story/with-replay.ts";
import type { ExerciseId } from "../exercises/titles.ts";
import { markAssignment } from "../homework/mark.ts";

interface Code {
  readonly id: ExerciseId;
  readonly source: string;
}

export const JOBS = {
  async check(
    { id, source, seed, ...options }: Code & SearchOptions & { seed: number },
    onProgress: (words: string) => void,
  ) {
    const exercise = EXERCISES[id];
    return withReplay(id, await check(exercise, source, seed, onProgress, options), exercise.problem?.bookkeeping);
  },
  steer: ({ id, source, request }: Code & { request: SteerRequest }) => steer(EXERCISES[id], source, request),
  mark: markAssignment,
};

export type Jobs = typeof JOBS;
