import { expect, test } from "vitest";
import { partitionsAhead } from "./bulk-work.ts";

test("small partitions are read up to 16 at a time, and large ones one by one", () => {
  expect([0, 1, 3, 9, 200].map((count) => partitionsAhead(count, 0))).toEqual([1, 2, 6, 16, 16]);
  expect([100_000, 1_000_000].map((each) => partitionsAhead(10, 10 * each))).toEqual([5, 1]);
});
