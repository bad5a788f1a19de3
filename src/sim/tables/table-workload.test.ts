import { expect, test } from "vitest";
import { runAnySeed } from "../any-seed.ts";
import { describeOptions, parseOptions } from "../option-words.ts";

const workloads = ["buckets", "tables"] as const;

// The long checks run more seeds through `npm run sim -- --tables`.
test("a seed with tables holds every invariant, and always writes the same transcript", () => {
  const options = { workloads, trace: true, without: ["dormancy"] };
  const first = runAnySeed(5, options);
  expect(first.failure).toBeUndefined();
  expect(first.sometimes["table answer written"]).toBeGreaterThan(10);
  expect(runAnySeed(5, options).transcriptHash).toBe(first.transcriptHash);
}, 60_000);

test("a seed without tables never touches them", () => {
  const lines: string[] = [];
  runAnySeed(6, { trace: true, onLine: (line) => lines.push(line) });
  expect(lines.length).toBeGreaterThan(1_000);
  expect(lines.filter((line) => /\btable\b/.test(line))).toEqual([]);
}, 60_000);

test("with clocks at twice the speed that the lease tolerates, the checker finds a stale read", () => {
  const options = { workloads, hasFastClocks: true, without: ["core", "followers", "exports", "dormancy"] };
  // The first seed finds one. The others are a reserve in case a code change alters that seed's run.
  const seeds = Array.from({ length: 100 }, (_, i) => 87 + i);
  const found = seeds.some((seed) => /a stale read, by lease/.test(runAnySeed(seed, options).failure?.message ?? ""));
  expect(found).toBe(true);
}, 300_000);

test("a replay keeps the tables and their clocks", () => {
  for (const options of [{ workloads }, { workloads, hasFastClocks: true }])
    expect(parseOptions(describeOptions(options).split(" "))).toEqual(options);
});
