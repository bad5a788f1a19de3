/** The slow tests of the last two exercises. `replication.test.ts` has a sample that runs on every push. */

import { describe, expect, test } from "vitest";
import { check } from "../check.ts";
import { EXERCISES } from "../index.ts";
import { rightSolutions } from "../testing/solution-set.ts";
import { SOLUTIONS } from "../testing/solutions.ts";

const SEED = 57;

describe.each(["register", "small-dynamo"] as const)("%s", { timeout: 120_000 }, (id) => {
  test.each(rightSolutions(SOLUTIONS[id], SEED))("a right solution in the style %s passes", async (_, source) => {
    expect((await check(EXERCISES[id], source, SEED)).summary).toMatch(/^No counterexample/);
  });

  test.each(Object.entries(SOLUTIONS[id].wrong))("a node that %s is refuted", async (_, [source, failure]) => {
    expect((await check(EXERCISES[id], source, SEED)).summary).toMatch(failure);
  });
});
