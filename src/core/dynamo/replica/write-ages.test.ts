import { expect, test } from "vitest";
import type { Key } from "../protocol/identifiers.ts";
import { type DvvSet, EMPTY, type Sibling } from "./dvvset.ts";
import { WriteAges } from "./write-ages.ts";

const setOf = (...ids: string[]): DvvSet => ({
  clock: [],
  siblings: ids.map((operation) => ({ operation }) as Sibling),
});

test("a version's age counts from its own arrival, and is reported for half a minute", () => {
  const [ages, key, all] = [new WriteAges(8), "key" as Key, setOf("a", "b", "repaired")];
  ages.onWrite(key, EMPTY, setOf("a"), { now: 100, wall: 5_100 });
  ages.onWrite(key, setOf("a", "repaired"), all, { now: 400, wall: 5_400 });
  expect(ages.of(key, all, 500.5)).toEqual([
    { operation: "a", ageMs: 400, arrivedAt: 5_100 },
    { operation: "b", ageMs: 100, arrivedAt: 5_400 },
  ]);
  const reported = all.siblings.map(({ operation }) => ({ operation, ageMs: 200, arrivedAt: 7 }));
  expect(ages.of(key, all, 500, reported).map(({ ageMs }) => ageMs)).toEqual([400, 200, 100, 200, 200]);
  expect(ages.of("other" as Key, all, 500)).toEqual([]);
  expect(ages.of(key, all, 30_400)).toEqual([{ operation: "b", ageMs: 30_000, arrivedAt: 5_400 }]);
});
