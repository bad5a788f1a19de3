import { expect, test } from "vitest";
import { HintIndex } from "./hint-index.ts";
import type { Key, NodeId } from "../protocol/identifiers.ts";

const [milk, eggs] = ["carts/milk", "carts/eggs"] as Key[] as [Key, Key];
const [a, b] = ["a", "b"] as NodeId[] as [NodeId, NodeId];

// Paper: D22.
test("hints are listed by key and by target, in order of arrival", () => {
  const index = new HintIndex();
  index.add(milk, a);
  index.add(eggs, a);
  index.add(milk, b);
  index.add(milk, a);
  expect(index.size).toBe(3);
  expect([...index.keysFor(a)]).toEqual([milk, eggs]);
  expect(index.targets()).toEqual([a, b]);
  expect([...index.targetsOf(milk)]).toEqual([a, b]);
});

// Paper: D22.
test("a hint whose removal is in flight is not delivered again, but counts until it is removed", () => {
  const index = new HintIndex();
  index.add(milk, a);
  index.leave(milk, a);
  expect([...index.keysFor(a)]).toEqual([]);
  expect(index.targets()).toEqual([]);
  expect([index.size, index.has(milk, a), [...index.targetsOf(milk)]]).toEqual([1, true, [a]]);
  index.remove(milk, a);
  expect([index.size, index.has(milk, a)]).toEqual([0, false]);
  index.remove(milk, a);
  expect(index.size).toBe(0);
});

test("a hint whose removal failed is delivered again, and counts once", () => {
  const index = new HintIndex();
  index.add(milk, a);
  index.leave(milk, a);
  index.add(milk, a);
  expect([index.size, index.count(a), [...index.keysFor(a)]]).toEqual([1, 1, [milk]]);
});
