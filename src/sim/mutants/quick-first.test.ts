import { expect, test } from "vitest";
import { LARGE_NODES_MIN } from "../faults/cluster-plan.ts";
import { clusterOfSeed } from "../faults/focused-faults.ts";
import { quickFirst } from "./quick-first.ts";

test("every seed runs once, and large clusters run last", () => {
  const order = quickFirst(1, 120);
  expect(order.toSorted((a, b) => a - b)).toEqual(Array.from({ length: 120 }, (_, i) => 1 + i));
  const nodes = order.map((seed) => 1 + clusterOfSeed(seed).joins.length);
  expect(Math.max(...nodes.slice(0, 50))).toBeLessThan(LARGE_NODES_MIN);
  expect(nodes.at(-1)).toBeGreaterThanOrEqual(LARGE_NODES_MIN);
  expect(quickFirst(7, 3, 45).sort((a, b) => a - b)).toEqual([7, 52, 97]);
});
