/** Runs a seed with or without guests. The lab imports `swarm.ts` directly, and so does not load the guests' code. */

import { GuestRun } from "./guests/guest-run.ts";
import { type SeedOptions, type SeedOutcome, runSeed } from "./swarm.ts";

export interface AnySeedOptions extends SeedOptions {
  readonly guests?: boolean;
}

export function runAnySeed(seed: number, options: AnySeedOptions = {}): SeedOutcome {
  return options.guests === true ? new GuestRun(seed, options).run() : runSeed(seed, options);
}
