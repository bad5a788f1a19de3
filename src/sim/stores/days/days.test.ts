/** The seeds that must catch the mutants in `mutants/days-mutants.ts`. Every third seed has a small budget. */

import { expect, test } from "vitest";
import type { WorkloadName } from "../../workloads.ts";
import { runOrder } from "./days-seed.ts";

async function expectToPass(seeds: readonly number[], workloads: readonly WorkloadName[] = ["days"]): Promise<void> {
  for (const seed of seeds) {
    const { outcome } = await runOrder({ seed, options: { workloads }, twice: false });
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

// The odd seeds have one fault of the mailbox each.
test("with a mailbox, sound or failing, devices that take turns become equal", { timeout: 120_000 }, () =>
  expectToPass([1, 2, 3, 5, 7, 9], ["days", "mailbox"]),
);
