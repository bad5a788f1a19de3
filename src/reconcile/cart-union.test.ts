import { expect, test } from "vitest";
import * as fc from "fast-check";
import { unionCart } from "./cart-union.ts";
import { sortedMap } from "./quantities.ts";

const quantities = fc
  .array(fc.tuple(fc.constantFrom("emma", "faust", "walden"), fc.integer({ min: 1, max: 9 })), { maxLength: 4 })
  .map((entries) => sortedMap(new Map(entries)));
const entriesOf = (map: ReadonlyMap<string, number>) => [...map];

test("the union is commutative, associative and idempotent, down to the order of the entries", async () => {
  await fc.assert(
    fc.property(quantities, quantities, quantities, (a, b, c) => {
      expect(entriesOf(unionCart([a, b]))).toEqual(entriesOf(unionCart([b, a])));
      expect(entriesOf(unionCart([unionCart([a, b]), c]))).toEqual(entriesOf(unionCart([a, unionCart([b, c])])));
      expect(entriesOf(unionCart([a, a]))).toEqual(entriesOf(a));
    }),
  );
});

// Paper: D26.
test("no addition of an item is lost", () => {
  expect(entriesOf(unionCart([new Map([["emma", 1]]), new Map([["walden", 2]])]))).toEqual([
    ["emma", 1],
    ["walden", 2],
  ]);
});

// Paper: D26.
test("a removed item comes back", () => {
  const before = new Map([["walden", 1]]);
  const removed = new Map<string, number>();
  expect(unionCart([before, removed]).has("walden")).toBe(true);
});

test("of two concurrent additions of one item only the larger counts", () => {
  // Both started from one copy; one side added one, the other two, so four would be right.
  expect(unionCart([new Map([["emma", 2]]), new Map([["emma", 3]])]).get("emma")).toBe(3);
});
