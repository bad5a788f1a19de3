import { expect, test } from "vitest";
import { explore } from "./explorer.ts";
import { HorizonModel, type ModelOptions } from "./horizon-model.ts";

const base = { servers: 1, holders: 1, fallbacks: 0, writes: ["put", "delete"], generations: 2 } as const;
const worlds = {
  "a member is away": { ...base, generations: 3 },
  "a client repeats a put": { ...base, writes: ["put", "put", "delete"], retries: true },
  "a fallback keeps a hint": { ...base, fallbacks: 1, retries: true },
  "two servers lose contact": { ...base, servers: 2 },
  "a browser profile is restored": { ...base, restores: 1 },
  "the second server is restored": { ...base, servers: 2, holders: 0, restores: 1 },
} satisfies Record<string, ModelOptions>;

test.each(Object.entries(worlds))("nothing is lost and nothing comes back if %s", (_, options) => {
  const { complete, violation } = explore(new HorizonModel(options), 100_000);
  expect(violation).toBeUndefined();
  expect(complete).toBe(true);
});

test.each([
  ["fence", "a member is away", "no-resurrection"],
  ["fence", "the second server is restored", "no-resurrection"],
  ["since", "a client repeats a put", "no-resurrection"],
  ["taint", "a fallback keeps a hint", "no-resurrection"],
  ["all-servers", "two servers lose contact", "no-lost-write"],
  ["set-aside", "a client repeats a put", "no-lost-write"],
] as const)("without the rule %s, the world in which %s breaks %s", (without, world, invariant) => {
  const { violation } = explore(new HorizonModel({ ...worlds[world], without }), 100_000);
  expect(violation?.error).toMatchObject({ invariant });
});
