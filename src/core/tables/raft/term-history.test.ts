import { expect, test } from "vitest";
import { type History, type TermStart, agreedUpTo, hasDiverged, lastTerms, unknownUpTo } from "./term-history.ts";

const FIRST: TermStart = [1, 1, 100];
const historyOf = (...starts: TermStart[]): History => ({ from: 0, starts: [FIRST, ...starts] });

test("a follower that is behind, or has an uncommitted term of its own, has not diverged", () => {
  const leader = historyOf([11, 3, 300]);
  expect(hasDiverged(historyOf(), 10, leader)).toBe(false);
  expect(hasDiverged(historyOf([9, 2, 200]), 8, leader)).toBe(false);
});

test("a follower has diverged if the leader lacks an entry that it has committed", () => {
  const leader = historyOf([11, 3, 300]);
  expect(hasDiverged(historyOf(), 11, leader)).toBe(true);
  expect(hasDiverged(historyOf([9, 2, 200]), 9, leader)).toBe(true);
});

test("a term that began twice is a divergence even before any of its entries is committed", () => {
  expect(hasDiverged(historyOf([11, 2, 200]), 10, historyOf([11, 2, 201]))).toBe(true);
  expect(hasDiverged(historyOf([11, 2, 200]), 10, historyOf([11, 2, 200]))).toBe(false);
});

test("terms that one side has forgotten or never knew do not count as a divergence", () => {
  const leader = historyOf([11, 2, 200], [21, 3, 300]);
  expect(hasDiverged(historyOf([11, 2, 200]), 20, lastTerms(leader, 1))).toBe(false);
  expect(hasDiverged(unknownUpTo(15), 20, leader)).toBe(false);
  expect(hasDiverged(unknownUpTo(15), 21, leader)).toBe(true);
});

test("two logs agree up to their first difference, or not at all if no common term is known", () => {
  const other = historyOf([11, 2, 200], [21, 3, 300]);
  expect(agreedUpTo(historyOf([11, 2, 200]), 15, other)).toBe(15);
  expect(agreedUpTo(historyOf([11, 2, 200]), 30, other)).toBe(20);
  expect(agreedUpTo(historyOf([11, 2, 201]), 30, other)).toBe(10);
  expect(agreedUpTo(historyOf([11, 2, 201]), 30, lastTerms(other, 1))).toBe(0);
});
