import { expect, test } from "vitest";
import { describeOptions, parseOptions } from "./option-words.ts";
import { shrink } from "./shrink.ts";
import { type SeedOptions, type SeedOutcome, runSeed } from "./swarm.ts";

test("options are written and read back", () => {
  const options = { without: ["loss", "core"], dropActions: [1, 3], callersMax: 2 };
  expect(describeOptions(options)).toBe("without=loss,core drop=1,3 callers=2");
  expect(parseOptions(describeOptions(options).split(" "))).toEqual(options);
  expect(parseOptions([])).toEqual({});
  expect(parseOptions(["weather=fine"])).toBeUndefined();
});

const real = runSeed(117, { callersMax: 1 });

/** Fails as long as there are crashes, the third of five actions, and at least two clients. */
function fake(seed: number, options: SeedOptions = {}): SeedOutcome {
  const { without = [], dropActions = [], callersMax = 8 } = options;
  const fails = !without.includes("crashes") && !dropActions.includes(2) && callersMax >= 2;
  return {
    ...real,
    seed,
    failure: fails ? { invariant: "no-lost-write", message: "gone" } : undefined,
    faultClasses: ["loss", "crashes", "jitter"].filter((name) => !without.includes(name)),
    actions: ["0", "1", "2", "3", "4"],
  };
}

test("shrinking leaves out what the failure does not need", () => {
  const { options, outcome } = shrink(7, {}, () => true, fake);
  expect(options.without).toEqual(["core", "ambush", "chained-puts", "loss", "jitter"]);
  expect([...(options.dropActions ?? [])].sort()).toEqual([0, 1, 3, 4]);
  expect(options.callersMax).toBe(2);
  expect(outcome.failure?.message).toBe("gone");
});

test("shrinking a seed of guests sets no number of callers, which its replay would reject", () => {
  const { options } = shrink(7, { workloads: ["guests"] }, () => true, fake);
  expect(options.callersMax).toBeUndefined();
});

test("shrinking stops when time is up, and does not change a seed that passes", () => {
  expect(shrink(7, {}, () => false, fake)).toMatchObject({ options: {}, runs: 1 });
  const { options, runs } = shrink(7, { without: ["crashes"] }, () => true, fake);
  expect([options, runs]).toEqual([{ without: ["crashes"] }, 1]);
});
