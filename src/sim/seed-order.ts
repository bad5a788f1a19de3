/** The request and response types of a worker process in the pool (`run-pool.ts`). */

import { type AnySeedOptions, runAnySeed } from "./any-seed.ts";
import type { SeedOutcome } from "./swarm.ts";

export interface SeedOrder {
  readonly seed: number;
  readonly options: AnySeedOptions;
  /** Whether to run the seed twice, to check that both transcripts are identical. */
  readonly twice: boolean;
}

export interface SeedReport {
  readonly outcome: SeedOutcome;
  readonly same: boolean;
}

export function runOrder({ seed, options, twice }: SeedOrder): SeedReport {
  const run = (): SeedOutcome => runAnySeed(seed, { ...options, trace: twice || options.trace === true });
  const outcome = run();
  return { outcome, same: !twice || run().transcriptHash === outcome.transcriptHash };
}
