/** Checks every example solution of the node exercises. `ladder.test.ts` has a sample that runs on every push. */

import { describe, expect, test } from "vitest";
import { check } from "../check.ts";
import { EXERCISES } from "../index.ts";
import { rightSolutions } from "../testing/solution-set.ts";
import { NODE_EXERCISES, SOLUTIONS } from "../testing/solutions.ts";

describe.each(NODE_EXERCISES)("%s", { timeout: 240_000 }, (id) => {
  const { wrong, subtle = {} } = SOLUTIONS[id];

  test.each(rightSolutions(SOLUTIONS[id], 1))("a right solution in the style %s passes", async (_, source) => {
    expect((await check(EXERCISES[id], source, 57, undefined, { effort: 0.3 })).summary).toMatch(/^No counterexample/);
  });

  test.each([
    ...Object.entries(wrong).map(([name, [source, failure]]) => [name, source, failure] as const),
    ...Object.entries(subtle).map(([name, source]) => [name, source, /^(?!.*ReferenceError)/] as const),
  ])("a node that %s is refuted", async (_, source, failure) => {
    const { outcome, summary } = await check(EXERCISES[id], source, 1);
    expect([outcome, summary]).toEqual(["failed", expect.stringMatching(failure)]);
  });
});
