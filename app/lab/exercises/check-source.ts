/** Checks a student's code without blocking the page. */

import { runJob } from "../jobs/run-job.ts";
import type { Verdict } from "./check.ts";
import type { ExerciseId } from "./titles.ts";

/** Rejects if the check is aborted or cannot run, which must not be held against the student. */
export function checkSource(
  id: ExerciseId,
  source: string,
  seed: number,
  signal?: AbortSignal,
  onProgress?: (words: string) => void,
): Promise<Verdict> {
  return runJob("check", { id, source, seed }, { signal, onProgress });
}
