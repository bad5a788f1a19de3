import { expect, test } from "vitest";
import { explore } from "./explorer.ts";
import { type ModelOptions, UpdateModel } from "./update-model.ts";

const STATES_MAX = 300_000;
const worlds = {
  "two pages race": { pages: ["ab", "cd"], faults: [], isOrdered: true },
  "a page bypasses the orderer": { pages: ["ab", "c"], faults: ["bypass"], isOrdered: true },
  "a reply is lost": { pages: ["a", "cd"], faults: ["silence", "bypass"], isOrdered: true },
  "the orderer's link is dead": { pages: ["a", "cd"], faults: ["dead-link"], isOrdered: true },
  "a frozen tab is taken over": { pages: ["a", "c"], faults: ["takeover"], isOrdered: true },
  "the orderer stops waiting": { pages: ["a", "cd"], faults: ["silence", "timeout"] },
  "a node crashes": { pages: ["a", "cd"], faults: ["crash"] },
  "a tab is taken over after a crash": { pages: ["a", "c"], faults: ["takeover", "crash"] },
  "a delete is forgotten": { pages: ["a", "c"], faults: ["silence", "forget"] },
} satisfies Record<string, ModelOptions>;

test.each(Object.entries(worlds))("each update takes effect exactly once if %s", { timeout: 120_000 }, (_, options) => {
  const { complete, violation } = explore(new UpdateModel(options), STATES_MAX);
  expect(violation).toBeUndefined();
  expect(complete).toBe(true);
});

test.each([
  ["traces", "the orderer stops waiting", "once"],
  ["traces", "a node crashes", "once"],
  ["traces-of-unsent", "a frozen tab is taken over", "once"],
  ["superseding", "a frozen tab is taken over", "once"],
  ["other-device", "the orderer's link is dead", "no-fabrication"],
  ["second-check", "a page bypasses the orderer", "no-fabrication"],
  ["one-at-a-time", "two pages race", "no-fabrication"],
  ["orderer-stores", "a page bypasses the orderer", "no-fabrication"],
  ["whole-chain", "two pages race", "no-lost-write"],
  ["stamps", "a delete is forgotten", "no-resurrection"],
] as const)(
  "without the rule %s, the world in which %s breaks %s",
  { timeout: 120_000 },
  (without, world, invariant) => {
    const { violation } = explore(new UpdateModel({ ...worlds[world], without }), STATES_MAX);
    expect(violation?.error).toMatchObject({ invariant });
  },
);
