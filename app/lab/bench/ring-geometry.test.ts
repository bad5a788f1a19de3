import { expect, test } from "vitest";
import { SIZE, arcsOf, pairsOf, pointAt, sector } from "./ring-geometry.ts";

test("a turn begins at the top and goes clockwise", () => {
  const [top, right] = [pointAt(0, 100), pointAt(0.25, 100)];
  expect([top.x, top.y].map(Math.round)).toEqual([SIZE / 2, SIZE / 2 - 100]);
  expect([right.x, right.y].map(Math.round)).toEqual([SIZE / 2 + 100, SIZE / 2]);
});

test("neighbouring tokens of one owner form one arc, and every token is in an arc", () => {
  expect(arcsOf(["a", "a", "b", "a"])).toEqual([
    { owner: "a", from: 0, to: 2 },
    { owner: "b", from: 2, to: 3 },
    { owner: "a", from: 3, to: 4 },
  ]);
  expect(arcsOf([])).toEqual([]);
});

test("a full turn is not drawn as an empty piece", () => {
  expect(sector(0, 1, 10, 20)).not.toBe(sector(0, 0, 10, 20));
});

test("a pair that is cut both ways is listed once, and marked as such", () => {
  const ways = [
    { from: "a", to: "b" },
    { from: "b", to: "a" },
    { from: "c", to: "a" },
  ];
  expect(pairsOf(ways)).toEqual([
    { from: "a", to: "b", both: true },
    { from: "c", to: "a", both: false },
  ]);
});

test("a small ring of one owner keeps its hole: the ends of both arcs differ after rounding", () => {
  expect(new Set(sector(0, 1, 66, 92).match(/\d+\.\d+ \d+\.\d+/g)).size).toBe(4);
});
