/** The work that takes seconds, and would freeze a page: checking code, and replaying a run to mark it. */

import { check } from "../exercises/check.ts";
import { EXERCISES } from "../exercises/index.ts";
import { withReplay } from "../exercises/story/with-replay.ts";
import type { ExerciseId } from "../exercises/titles.ts";
import { markAssignment } from "../homework/mark.ts";

export const JOBS = {
  check: async (asked: { id: ExerciseId; source: string; seed: number }, onProgress: (words: string) => void) =>
    withReplay(asked.id, await check(EXERCISES[asked.id], asked.source, asked.seed, onProgress)),
  mark: markAssignment,
};

export type Jobs = typeof JOBS;
