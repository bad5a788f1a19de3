import { expect, test } from "vitest";
import { runAnySeed } from "../any-seed.ts";
import { describeOptions, parseOptions } from "../option-words.ts";

test("eight seeds with guests keep every invariant, while guests are both served and denied @long", () => {
  const outcomes = Array.from({ length: 8 }, (_, i) => runAnySeed(i + 1, { workloads: ["guests"] }));
  expect(outcomes.flatMap(({ seed, failure }) => (failure ? [`seed ${seed}: ${failure.message}`] : []))).toEqual([]);
  const reached = outcomes.flatMap(({ sometimes }) => Object.keys(sometimes));
  for (const point of ["put a value", "table written", "denied for rights", "denied for claim", "revoked"])
    expect(reached).toContain(`guest ${point}`);
});

test("a seed with guests gives the same transcript when it is replayed from its printed options", () => {
  const options = { workloads: ["guests"] as const, without: ["loss"] };
  const replayed = parseOptions(describeOptions(options).split(" "));
  const [first, second] = [options, replayed].map((each) => runAnySeed(9, { ...each, trace: true }).transcriptHash);
  expect(first).toMatch(/^[0-9a-f]{8}$/);
  expect(second).toBe(first);
});
