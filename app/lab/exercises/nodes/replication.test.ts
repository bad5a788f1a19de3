import { describe, expect, test } from "vitest";
import { check } from "../check.ts";
import { EXERCISES } from "../index.ts";
import { SOLUTIONS } from "../testing/solutions.ts";

// `replication-strictness.test.ts` checks the other styles and mistakes.
describe.each([
  ["register", ["does not write back", "takes a reply from before its crash", "never retries", "waits for all nodes"]],
  [
    "small-dynamo",
    ["lets the last write win", "keeps every value", "replicates to all nodes", "lets one owner keep the data for all"],
  ],
] as const)("%s", { timeout: 120_000 }, (id, mistakes) => {
  test("the reference solution passes with the reference figures", async () => {
    const { summary, costs } = await check(EXERCISES[id], SOLUTIONS[id].right(1), 1);
    expect(summary).toMatch(/^No counterexample in \d{3,} histories\.$/);
    expect(costs!.yours).toEqual(costs!.reference);
  });

  test("the starting code runs, and breaks a promise in a few messages", async () => {
    const { summary, history } = await check(EXERCISES[id], EXERCISES[id].starter, 1);
    expect(summary).toMatch(/, but .* returned/);
    expect(history!.messages.length).toBeLessThanOrEqual(12);
  });

  test.each(mistakes)("a node that %s fails on one screen", async (mistake) => {
    const [source, failure] = SOLUTIONS[id].wrong[mistake]!;
    const { summary, history } = await check(EXERCISES[id], source, 1);
    expect(summary).toMatch(failure);
    expect(history!.messages.length).toBeLessThanOrEqual(25);
  });
});
