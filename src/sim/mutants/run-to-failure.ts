/**
 * `tsx run-to-failure.ts SEED...`, `--each SEED...` or `--scenario NAME`; `run-mutants.ts` starts it
 * in mutated trees. `--workload=NAME,...` after the seeds selects their workloads.
 *
 * Runs seeds until one fails or, with `--each`, all of the given ones. Prints one line of JSON: the number of
 * seeds that ran, and those that failed. A scenario counts as seed 0 and fails if one of its checks or an
 * invariant fails, whatever its transcript says.
 */

import { readFileSync } from "node:fs";
import type { AnySeedOptions } from "../any-seed.ts";
import { runAnyOrder } from "../run-order.ts";
import { runScenario } from "../scenarios/scenario.ts";
import { HARNESS } from "../checkers/invariant.ts";
import { parseWorkloads } from "../workloads.ts";

export interface FailedSeed {
  readonly seed: number;
  readonly invariant: string;
  readonly message: string;
}

export interface SeedsReport {
  readonly seeds: number;
  readonly failed: readonly FailedSeed[];
}

/** An exception of the harness also counts as a failure: its assertions check the contract between node and host. */
async function failureOf(seed: number, options: AnySeedOptions): Promise<FailedSeed | undefined> {
  try {
    const { failure } = (await runAnyOrder({ seed, options, twice: false })).outcome;
    return failure === undefined ? undefined : { seed, ...failure };
  } catch (error) {
    return {
      seed,
      invariant: HARNESS,
      message: error instanceof Error ? (error.stack ?? error.message) : String(error),
    };
  }
}

function failureOfScenario(name: string): FailedSeed | undefined {
  try {
    runScenario(readFileSync(new URL(`../scenarios/${name}.txt`, import.meta.url), "utf8"));
    return undefined;
  } catch (error) {
    return { seed: 0, invariant: "scenario", message: error instanceof Error ? error.message : String(error) };
  }
}

const named = process.argv.find((word) => word.startsWith("--workload="));
const mode: AnySeedOptions = {
  workloads: parseWorkloads(named?.split("=")[1]!.split(",") ?? []),
  // The seeds that mutants name were found at the paper's pace, and take another course without it.
  ...(named !== undefined && { without: ["eager", "partial-reads"] }),
};
const words = process.argv.slice(2).filter((word) => word !== named);
const [scenario] = words[0] === "--scenario" ? words.slice(1) : [];
const each = words[0] === "--each";
const seeds = scenario !== undefined ? [0] : words.slice(each ? 1 : 0).map(Number);
const failed: FailedSeed[] = [];
let run = 0;
for (const seed of seeds) {
  run++;
  const failure = scenario === undefined ? await failureOf(seed, mode) : failureOfScenario(scenario);
  if (failure === undefined) continue;
  failed.push(failure);
  if (!each) break;
}
process.stdout.write(`${JSON.stringify({ seeds: run, failed } satisfies SeedsReport)}\n`);
