/**
 * Runs seeds in several worker processes (`run-pool-worker.ts`). A worker receives a `SeedOrder` and returns a
 * `SeedReport`. Seeds start in order. After a failure, no new seed starts but running seeds finish, so the lowest
 * failed seed is the one that a single process would have found.
 *
 * A worker may exit without a report because it crashed, ran out of memory, was killed, or exceeded `seedMsMax`. Its
 * seed is then reported as `Unanswered`, and a new worker takes the next seed.
 */

import { type ChildProcess, fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import { ENGINE_FLAGS } from "./engine-flags.mjs";
import type { SeedOrder, SeedReport } from "./seed-order.ts";

/** A seed whose worker exited without a report. */
export interface Unanswered {
  readonly seed: number;
  readonly why: string;
}

/** Enough for the longest seeds on a busy computer. */
export const SEED_MS_MAX = 900_000;
const beside = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
/** Relative to the repository root, because a mutant's copy of the source does not contain this file. */
const BROWSER_WORKER = "e2e/support/seed-worker.ts";

interface Pool {
  readonly processes: number;
  readonly seedMsMax: number;
  readonly inBrowser?: boolean;
}

/**
 * Calls `report` for each seed as it finishes, in any order. `report` returns whether to continue. Resolves when no
 * seed is running. A worker that spends more than `seedMsMax` on one seed is killed.
 */
export async function runInPool(
  orders: Iterable<SeedOrder>,
  { processes, seedMsMax, inBrowser = false }: Pool,
  report: (report: SeedReport | Unanswered) => boolean,
): Promise<void> {
  const worker = inBrowser ? BROWSER_WORKER : beside("run-pool-worker.ts");
  const execArgv = [...ENGINE_FLAGS, "--import", "tsx"];
  const queue = orders[Symbol.iterator]();
  let shouldContinue = true;
  const work = async (): Promise<void> => {
    let child: ChildProcess | undefined;
    try {
      for (let next = queue.next(); shouldContinue && next.done !== true; next = queue.next()) {
        child ??= fork(worker, [beside("seed-order.ts")], { execArgv, serialization: "advanced" });
        const answer = await runInWorker(child, next.value, seedMsMax);
        if ("why" in answer) child = undefined;
        shouldContinue = report(answer) && shouldContinue;
      }
    } finally {
      child?.kill();
    }
  };
  await Promise.all(Array.from({ length: processes }, work));
}

function runInWorker(child: ChildProcess, order: SeedOrder, seedMsMax: number): Promise<SeedReport | Unanswered> {
  const { seed } = order;
  return new Promise((resolve) => {
    let isOverdue = false;
    const overdue = setTimeout(() => {
      isOverdue = true;
      child.kill("SIGKILL");
    }, seedMsMax);
    const onExit = (code: number | null, signal: string | null): void => {
      clearTimeout(overdue);
      const how = signal === null ? `ended with exit code ${code}` : `was ended by ${signal}`;
      const why = isOverdue ? `it did not end within ${seedMsMax / 60_000} minutes` : `its process ${how}`;
      resolve({ seed, why });
    };
    child.once("exit", onExit);
    child.once("message", (report) => {
      clearTimeout(overdue);
      child.off("exit", onExit);
      resolve(report as SeedReport);
    });
    // If the process has just ended, sending fails; the exit handler reports that.
    child.send(order, () => undefined);
  });
}
