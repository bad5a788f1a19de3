/** The thread that loads an exercise and runs one job. `tool/package/checker.ts` bundles it with the sandbox. */

import { createHash } from "node:crypto";
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import { parentPort, workerData } from "node:worker_threads";
import { check } from "../../app/lab/exercises/check.ts";
import type { Exercise } from "../../app/lab/exercises/exercise.ts";
import { grade, partsOf } from "../../app/lab/exercises/grade.ts";
import { EXERCISES } from "../../app/lab/exercises/index.ts";
import { ExerciseError, nodeExercise } from "../../app/lab/exercises/nodes/node-exercise.ts";
import { type SteerRequest, steer } from "../../app/lab/exercises/steer.ts";
import { decodeReplay } from "../../app/lab/exercises/story/replay-link.ts";
import { withReplay } from "../../app/lab/exercises/story/with-replay.ts";
import { EXERCISE_TITLES, type ExerciseId } from "../../app/lab/exercises/titles.ts";
import { editorFiles } from "./editor-files.ts";
import type { Chosen } from "./inputs.ts";
import type { SavedFailure } from "./saved-failures.ts";
import type { Watch } from "./watchdog.ts";
import { watched } from "./watched.ts";

export type Jobs = typeof JOBS;
export type WorkerReply =
  | { readonly progress: string }
  | { readonly result: unknown }
  | { readonly failure: string; readonly isOfExercise: boolean };

const PROGRESS_MS = 100;

const [{ name, file, seed, effort }, job, input, watch] = workerData as [Chosen, keyof Jobs, never, Watch];
const reply = (message: WorkerReply): void => parentPort!.postMessage(message);
const titleOf = ({ problem }: Exercise): string => problem?.title ?? EXERCISE_TITLES[name as ExerciseId];

let reportedMs = -Infinity;
function onProgress(progress: string): void {
  if (performance.now() - reportedMs < PROGRESS_MS) return;
  reportedMs = performance.now();
  reply({ progress });
}

const JOBS = {
  describe: (exercise: Exercise) => ({
    hint: exercise.hint,
    parts: partsOf(exercise),
    isUsualTask: exercise.task(seed).join() === exercise.task(1).join(),
  }),
  starter: (exercise: Exercise, command: string) => editorFiles(exercise, titleOf(exercise), seed, command),
  async check(exercise: Exercise, { source, saved }: { source: string; saved: readonly SavedFailure[] }) {
    const workload = workloadOf(exercise);
    const earlier = saved.filter((each) => each.workload === workload).map(({ plan }) => plan);
    const found = await check(exercise, source, seed, onProgress, { earlier, effort });
    const verdict = withReplay(name, found, exercise.problem?.bookkeeping);
    const steps = decodeReplay(verdict.replay ?? "")?.steps ?? [];
    return { ...verdict, workload, steps, title: titleOf(exercise), lesson: exercise.lesson };
  },
  steer: (exercise: Exercise, asked: { source: string; request: SteerRequest }) =>
    steer(exercise, asked.source, asked.request),
  grade: (exercise: Exercise, source: string) => grade(exercise, source, seed, onProgress, effort),
};

/** A plan contains requests, so a plan from another exercise or an earlier draft could fail a right solution. */
function workloadOf({ problem }: Exercise): string {
  const requests = Array.from({ length: problem?.requestsMax ?? 0 }, (_, index) => problem!.requests(index));
  return `${name} ${createHash("sha256").update(JSON.stringify(requests)).digest("hex").slice(0, 12)}`;
}

async function load(): Promise<Exercise> {
  if (file === undefined) return EXERCISES[name as ExerciseId];
  try {
    return nodeExercise(((await import(pathToFileURL(file).href)) as { default?: unknown }).default);
  } catch (error) {
    let advice = "";
    if (String(error).includes("package 'tabring'")) advice = `. Install Tabring in ${dirname(file)}.`;
    else if (/outside a module|token 'export'|file extension/.test(String(error)))
      advice = ". Use JavaScript, in a file whose name ends in .mjs.";
    else if (error instanceof SyntaxError) advice = '. "node --check FILE" shows the line.';
    throw new ExerciseError(wordsOf(error) + advice, { cause: error });
  }
}

/** The innermost line of the stack that belongs to neither Node nor this bundle, and so to the lecturer's code. */
function foreignFrameOf(error: unknown): string | undefined {
  const frames = error instanceof Error ? (error.stack?.split("\n") ?? []) : [];
  return frames.find((frame) => /^\s+at .*file:/.test(frame) && !frame.includes(import.meta.url))?.trim();
}

function wordsOf(error: unknown): string {
  return error instanceof ExerciseError ? error.message : `${String(error)} ${foreignFrameOf(error) ?? ""}`.trim();
}

try {
  reply({ result: await JOBS[job](watched(await load(), watch), input) });
} catch (error) {
  const isOfExercise = error instanceof ExerciseError || !(error instanceof Error) || Boolean(foreignFrameOf(error));
  reply({ failure: wordsOf(error), isOfExercise });
}
// This ends only the thread, once its output is passed on, even if the exercise has left a timer running.
process.stdout.write("", () => process.exit());
