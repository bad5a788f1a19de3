/** The slow tests of the exercises on pure functions. `exercises.test.ts` has a sample that runs on every push. */

import { describe, expect, test } from "vitest";
import { Prng } from "../../../src/base/prng.ts";
import { check } from "./check.ts";
import { EXERCISES } from "./index.ts";
import { rightSolutions } from "./testing/solution-set.ts";
import { FUNCTION_EXERCISES, SOLUTIONS } from "./testing/solutions.ts";
import { UNUSUAL_SOLUTIONS } from "./testing/unusual-solutions.ts";

const TIMEOUT_MS = 120_000;
const random = Prng.fromNumber(57);
const seeds = (length: number): number[] => Array.from({ length }, () => random.uint32());

describe.each(FUNCTION_EXERCISES)("%s", { timeout: TIMEOUT_MS }, (id) => {
  const { wrong, subtle = {} } = SOLUTIONS[id];
  const [seed] = seeds(1) as [number];

  test.each(rightSolutions(SOLUTIONS[id], seed))("a right solution in the style %s passes", async (_, source) => {
    expect(await check(EXERCISES[id], source, seed)).toMatchObject({ outcome: "passed" });
  });

  test.each([
    ...Object.entries(wrong).map(([name, [source]]) => [name, source, seeds(5)] as const),
    ...Object.entries(subtle).map(([name, source]) => [name, source, seeds(2)] as const),
  ])("a solution that %s is refuted at every seed", async (_, source, tried) => {
    for (const each of tried) {
      const { outcome, summary } = await check(EXERCISES[id], source, each);
      expect(outcome, `seed ${each}: ${summary}`).toBe("failed");
    }
  });
});

test.each(UNUSUAL_SOLUTIONS)("%s passes", { timeout: TIMEOUT_MS }, async (_, id, source) => {
  expect(await check(EXERCISES[id], source, 1)).toMatchObject({ outcome: "passed" });
});
