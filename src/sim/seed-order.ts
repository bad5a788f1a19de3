/** The request and response types of a worker process in the pool (`run-pool.ts`). */

import { type SeedOptions, type SeedOutcome, runSeed } from "./swarm.ts";

export interface SeedOrder {
  readonly seed: number;
  readonly options: SeedOptions;
  /** Whether to run the seed twice, to check that both transcripts are identical. */
  readonly twice: boolean;
}

export interface SeedReport {
  readonly outcome: SeedOutcome;
  readonly same: boolean;
}

export function runOrder({ seed, options, twice }: SeedOrder): SeedReport {
  const run = (): SeedOutcome => runSeed(seed, { ...options, trace: twice || options.trace === true });
  const outcome = run();
  return { outcome, same: !twice || run().transcriptHash === outcome.transcriptHash };
}
