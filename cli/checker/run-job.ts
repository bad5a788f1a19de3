/** Runs a job of `worker.ts` in a thread of its own, so that it can be stopped and leaves nothing to the next job. */

import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { builtFolder } from "../built-folder.ts";
import type { Call } from "../command.ts";
import { CommandFailure } from "../exit-codes.ts";
import type { Chosen } from "./inputs.ts";
import { Watchdog } from "./watchdog.ts";
import type { Jobs, WorkerReply } from "./worker.ts";

/** This ends a hang that the watchdog cannot blame on the solution, such as one in the exercise's own code. */
const SILENT_SECONDS_MAX = 90;
const HEAP_MIB = 1_024;

export type Result<Name extends keyof Jobs> = Awaited<ReturnType<Jobs[Name]>>;

/**
 * Rejects with a `CommandFailure`, or with the signal's reason. If the solution hangs, the job starts again with that
 * search counted as an error, so that the student keeps the points of the other searches.
 */
export async function runJob<Name extends keyof Jobs>(
  call: Call,
  chosen: Chosen,
  name: Name,
  input: Parameters<Jobs[Name]>[1],
  onProgress?: (words: string) => void,
  earlier: { readonly hung: readonly number[]; readonly seconds: number } = { hung: [], seconds: 0 },
): Promise<Result<Name>> {
  const { signal, timeoutMs, terminal } = call;
  signal.throwIfAborted();
  const watchdog = new Watchdog();
  const worker = new Worker(join(builtFolder("checker"), "worker.js"), {
    workerData: [chosen, name, input, { cells: watchdog.cells, hung: earlier.hung }],
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MIB },
    // Node warns of a module in a folder whose package.json has no "type".
    execArgv: ["--no-warnings"],
    stdout: true,
  });
  // What an exercise prints must not end up in the results.
  worker.stdout.setEncoding("utf8").on("data", (text: string) => {
    for (const line of text.trimEnd().split("\n")) terminal.note(line);
  });
  const stop = (): void => void worker.terminate();
  let outcome: { readonly result: unknown } | CommandFailure | undefined;
  const giveUp = (reason: string): void => {
    outcome ??= new CommandFailure("failed", `The checker reached no verdict: ${reason}`);
    stop();
  };
  // Counting ticks instead of time keeps a computer that has slept from giving up at once.
  let [seconds, silentSeconds] = [earlier.seconds, 0];
  let hungSearch: number | undefined;
  const timer = setInterval(() => {
    hungSearch ??= watchdog.onSecond();
    if (hungSearch !== undefined) stop();
    if (++seconds * 1_000 >= timeoutMs) giveUp(`it was stopped after ${seconds} s. See --timeout.`);
    if (++silentSeconds >= SILENT_SECONDS_MAX) giveUp(`it hung for ${silentSeconds} s. Look for an endless loop.`);
  }, 1_000);
  signal.addEventListener("abort", stop);
  worker.on("error", (error) => giveUp(String(error)));
  worker.on("message", (reply: WorkerReply) => {
    silentSeconds = 0;
    if ("progress" in reply) onProgress?.(reply.progress);
    else if ("result" in reply) outcome = reply;
    else if (!reply.isOfExercise) giveUp(reply.failure);
    else outcome = new CommandFailure("badExercise", `The exercise "${chosen.name}" has an error. ${reply.failure}`);
  });
  await new Promise((resolve) => worker.once("exit", resolve));
  clearInterval(timer);
  signal.removeEventListener("abort", stop);
  signal.throwIfAborted();
  if (outcome === undefined && hungSearch !== undefined)
    return runJob(call, chosen, name, input, onProgress, { hung: [...earlier.hung, hungSearch], seconds });
  outcome ??= new CommandFailure("failed", "The checker reached no verdict: its thread ended early.");
  if (outcome instanceof CommandFailure) throw outcome;
  return outcome.result as Result<Name>;
}
