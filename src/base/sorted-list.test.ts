import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SortedList } from "./sorted-list.ts";

type Item = [key: string, value: number];

const keyOf = (number: number) => String(number).padStart(4, "0");
const number = fc.nat(2_500);
// Runs of keys are long enough to split leaves and to empty them.
const run = fc.tuple(fc.boolean(), number, fc.nat(1_200), fc.integer({ min: 1, max: 3 }));

test("a sorted list behaves like a sorted map", async () => {
  const check = (runs: [boolean, number, number, number][], ranges: [number, number][]) => {
    const [list, model] = [new SortedList<Item>(), new Map<string, Item>()];
    const wrong = [];
    for (const [isSet, first, count, step] of runs)
      for (let i = 0; i < count; i++) {
        const item: Item = [keyOf(first + i * step), i];
        const old = isSet ? list.set(item) : list.delete(item[0]);
        if (old !== model.get(item[0]) || list.get(item[0]) !== (isSet ? item : undefined)) wrong.push(item);
        if (isSet) model.set(item[0], item);
        else model.delete(item[0]);
      }
    const sorted = [...model.values()].sort(([a], [b]) => (a < b ? -1 : 1));
    expect([wrong, list.size, list.all().join()]).toEqual([[], sorted.length, sorted.join()]);
    for (const [first, last] of ranges.map(([from, to]) => [keyOf(from), keyOf(to)] as const)) {
      const within = sorted.filter(([key]) => key >= first && key <= last);
      expect([...list.between(first, last)].join()).toBe(within.join());
      expect([...list.between(first, last, true)].join()).toBe(within.reverse().join());
    }
  };
  await fc.assert(fc.property(fc.array(run), fc.array(fc.tuple(number, number)), check), { numRuns: 40 });
});

test("a string is its own key", () => {
  const list = new SortedList<string>();
  for (const key of ["ba", "", "ab", "aa", "ab", "b"]) list.set(key);
  expect([list.delete("a"), list.delete("b")]).toEqual([undefined, "b"]);
  expect(list.all()).toEqual(["", "aa", "ab", "ba"]);
  expect([...list.between("ab", "ba", true)]).toEqual(["ba", "ab"]);
});
