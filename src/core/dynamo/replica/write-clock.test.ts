import { expect, test } from "vitest";
import type { DvvSet } from "./dvvset.ts";
import type { Key, OperationId } from "../protocol/identifiers.ts";
import { CLOCKS_DIFFER_MS, WriteClock } from "./write-clock.ts";

const KEY = "key" as Key;
const versionAt = (at: number): DvvSet => ({
  clock: [],
  siblings: [{ dots: [], operation: "x" as OperationId, at, value: null, checksum: 0 }],
});

test("writes within one millisecond keep their order", () => {
  const clock = new WriteClock();
  expect([1_000, 1_000, 1_000, 1_500].map((wall) => clock.stamp(KEY, wall))).toEqual([1_000, 1_001, 1_002, 1_500]);
});

test("a write is dated later than what its node has read, even if that came from a clock slightly ahead", () => {
  const clock = new WriteClock();
  clock.saw(KEY, versionAt(4_000));
  expect(clock.stamp(KEY, 1_000)).toBe(4_001);
});

test("a clock that is far ahead is ignored, whether another node's or its own before a correction", () => {
  const clock = new WriteClock();
  clock.saw(KEY, versionAt(1_001 + CLOCKS_DIFFER_MS));
  expect(clock.stamp(KEY, 1_000)).toBe(1_000);
  expect(clock.stamp(KEY, 3_600_000)).toBe(3_600_000);
  expect(clock.stamp(KEY, 2_000)).toBe(2_000);
});

test("a node that writes ten keys a millisecond does not run ahead of the clock", () => {
  const clock = new WriteClock();
  const aheadMs = Array.from({ length: 5_000 }, (_, i) => {
    const wall = Math.floor(i / 10);
    return clock.stamp(`key ${i}` as Key, wall) - wall;
  });
  expect(Math.max(...aheadMs)).toBe(0);
});

test("a key keeps its order after more keys were written or read than the clock remembers", () => {
  const clock = new WriteClock();
  clock.saw(KEY, versionAt(1_500));
  for (let i = 0; i < 3_000; i++) clock.saw(`key ${i}` as Key, versionAt(1_600));
  expect(clock.stamp(KEY, 1_000)).toBeGreaterThan(1_500);
  expect(clock.stamp("key 0" as Key, 1_000)).toBeGreaterThan(1_600);
});

test("a key's timestamps reset to the wall clock only once they are more than CLOCKS_DIFFER_MS ahead", () => {
  const clock = new WriteClock();
  const times = Array.from({ length: CLOCKS_DIFFER_MS + 3 }, () => clock.stamp(KEY, 0));
  expect(times.slice(-2)).toEqual([CLOCKS_DIFFER_MS + 1, 0]);
});
