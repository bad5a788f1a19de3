/** The seeds that must catch the mutants in `mutants/days-mutants.ts`. Every third seed has a small budget. */

import { expect, test } from "vitest";
import { runOrder } from "./days-seed.ts";

async function expectToPass(seeds: readonly number[]): Promise<void> {
  for (const seed of seeds) {
    const { outcome } = await runOrder({ seed, options: { workloads: ["days"] }, twice: false });
    expect(outcome.failure, `seed ${seed}`).toBeUndefined();
  }
}

test(
  "below the budget, members that meet become equal, and no confident read lacks a write",
  { timeout: 120_000 },
  () => expectToPass([1, 2, 4, 5, 7, 8, 10, 11, 13, 14]),
);

test("beyond the budget, the data is spread, and no confident read lacks a write", { timeout: 120_000 }, () =>
  expectToPass([3, 6, 9, 12]),
);
