/**
 * Runs a seed of any kind. The lab imports `swarm.ts` directly, and so loads neither the guests' code, the tables'
 * checkers, the DynamoDB engine nor a recorded build.
 */

import { GuestRun } from "./guests/guest-run.ts";
import { makeMixedNode } from "./older-builds/mixed-builds.ts";
import { SplitRun } from "./partitions/split-run.ts";
import { type SeedOptions, type SeedOutcome, SeedRun } from "./swarm.ts";
import { TableRun } from "./tables/table-run.ts";

export interface AnySeedOptions extends SeedOptions {
  readonly guests?: boolean;
  readonly splits?: boolean;
}

export function runAnySeed(seed: number, options: AnySeedOptions = {}): SeedOutcome {
  if (options.splits === true) return new SplitRun(seed, options).run();
  const mixed = { makeNode: makeMixedNode, ...options };
  return (options.guests === true ? new GuestRun(seed, options) : new SeedRun(seed, mixed, TableRun)).run();
}
