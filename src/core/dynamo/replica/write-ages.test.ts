import { expect, test } from "vitest";
import { Prng } from "../../../base/prng.ts";
import type { Key } from "../protocol/identifiers.ts";
import { type DvvSet, EMPTY, type Sibling } from "./dvvset.ts";
import { WriteAges, greatestAges } from "./write-ages.ts";

const key = "key" as Key;
/** Each version is named by its date. */
const setOf = (...dates: number[]): DvvSet => ({
  clock: [],
  siblings: dates.map((at) => ({ operation: `${at}`, at }) as Sibling),
});
const agesOf = (ages: readonly { ageMs: number }[]) => ages.map(({ ageMs }) => ageMs);

test("a version's age counts from its arrival, or from the node's start if it was there before", () => {
  const ages = new WriteAges(8);
  ages.onStart(50);
  ages.onWrite(key, setOf(1), setOf(1, 2), 100);
  ages.onWrite(key, setOf(1, 2), setOf(1, 2, 3), 400);
  expect(agesOf(ages.of(key, setOf(1, 2, 3), 500.5))).toEqual([450, 400, 100]);
});

test("many later writes do not make an old version look new", () => {
  const ages = new WriteAges(8);
  for (let n = 1; n <= 1_000; n++) ages.onWrite(key, EMPTY, setOf(n), n);
  expect(agesOf(ages.of(key, setOf(1, 500), 1_000))).toEqual([999, 500]);
});

test("no age is too high, however wrong the dates are", () => {
  const [ages, random] = [new WriteAges(8), new Prng([1, 1, 3, 0])];
  const dates = Array.from(
    { length: 40_000 },
    (_, now) => now + (now % 7 === 0 ? -random.below(50) - 1 / (now + 2) : 0),
  );
  dates.forEach((at, now) => ages.onWrite(key, EMPTY, setOf(at), now));
  expect(dates.filter((at, now) => ages.of(key, setOf(at), 40_000)[0]!.ageMs > 40_000 - now)).toEqual([]);
});

test("a coordinator reports each version's greatest age, including its own wait", () => {
  const [{ operation }] = setOf(1).siblings as [Sibling];
  const reported = [
    { operation, ageMs: 30, heardAt: 100 },
    { operation, ageMs: 50, heardAt: 140 },
  ];
  expect(greatestAges(setOf(1, 2), reported, 150)).toEqual([{ operation, ageMs: 80 }]);
});
