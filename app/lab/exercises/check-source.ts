/** Checks a student's code in the browser's sandbox. */

import { type Verdict, check } from "./check.ts";
import { EXERCISES } from "./index.ts";
import { openSandbox } from "./sandbox/open-sandbox.ts";
import type { ExerciseId } from "./titles.ts";

/** Rejects with `SandboxError` if the sandbox does not start, which must not be held against the student. */
export function checkSource(
  id: ExerciseId,
  source: string,
  seed: number,
  signal?: AbortSignal,
  onProgress?: (words: string) => void,
): Promise<Verdict> {
  return check(EXERCISES[id], source, seed, { openSandbox, signal, onProgress });
}
