/** Assigning tokens without spacing violations, and removing violations. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { NodeId } from "../protocol/identifiers.ts";
import { copiesForOthers, crowds, dealSpaced, listsOf, repairSpacing, spaced } from "./token-spacing.ts";

const node = (n: number) => n.toString(16).padStart(32, "0") as NodeId;
const nodes = (text: string) => [...text].map((letter) => node(letter.charCodeAt(0)));
const text = (owners: readonly NodeId[]) => owners.map((id) => String.fromCharCode(parseInt(id, 16))).join("");

test("two tokens of one node that are closer than N violate the spacing, also across the end of the ring", () => {
  expect(crowds(nodes("abcabc"), 3)).toBe(0);
  expect(crowds(nodes("abcab"), 3)).toBe(2);
  expect(crowds(nodes("aab"), 2)).toBe(1);
  expect(crowds(nodes("aab"), 1)).toBe(0);
  expect(spaced(nodes("abcd"), node(97), 2, 2)).toBe(true);
  expect(spaced(nodes("abcd"), node(97), 2, 3)).toBe(false);
});

test("a preference list has each node once", () => {
  expect(listsOf(nodes("aabc"), 2).map(text)).toEqual(["ab", "ab", "bc", "ca"]);
  expect(listsOf(nodes("aaaa"), 2).map(text)).toEqual(["a", "a", "a", "a"]);
});

test("copies are counted for each node that is new in a list, except for the joining node", () => {
  const before = listsOf(nodes("abcabc"), 2);
  expect(copiesForOthers(before, listsOf(nodes("dbcabc"), 2), node(100))).toBe(0);
  expect(copiesForOthers(before, listsOf(nodes("acbabc"), 2), node(100))).toBe(2);
});

test("tokens can be assigned without violations exactly if no node has more than one N-th of them", async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 6 }),
      fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 30 }),
      (n, counts) => {
        const targets = new Map(counts.map((count, i) => [node(i + 1), count]));
        const total = counts.reduce((sum, count) => sum + count, 0);
        const dealt = dealSpaced(targets, total, n);
        if (Math.max(...counts) > Math.floor(total / n)) expect(dealt).toBeUndefined();
        else {
          for (const [id, count] of targets) expect(dealt!.filter((owner) => owner === id)).toHaveLength(count);
          expect(dealt).toHaveLength(total);
          expect(crowds(dealt!, n)).toBe(0);
        }
      },
    ),
    { numRuns: 500 },
  );
});

test("repairing the spacing keeps all counts, adds no violations, and stays within the limit of copies", async () => {
  const deal = fc
    .integer({ min: 4, max: 9 })
    .chain((size) => fc.array(fc.integer({ min: 1, max: size }), { minLength: 24, maxLength: 48 }));
  await fc.assert(
    fc.property(deal, fc.integer({ min: 2, max: 3 }), fc.nat(30), (numbers, n, copiesMax) => {
      const before = numbers.map((number) => node(number));
      const dealt = before.map((id, i) => (i % 6 === 0 ? node(99) : id));
      const repaired = repairSpacing(before, dealt, node(99), n, copiesMax);
      expect([...repaired].sort()).toEqual([...dealt].sort());
      expect(crowds(repaired, n)).toBeLessThanOrEqual(crowds(dealt, n));
      const copies = (owners: readonly NodeId[]) => copiesForOthers(listsOf(before, n), listsOf(owners, n), node(99));
      expect(copies(repaired)).toBeLessThanOrEqual(Math.max(copiesMax, copies(dealt)));
    }),
    { numRuns: 100 },
  );
});

test("one swap separates two tokens that are too close", () => {
  const before = nodes("abcdabcabcddabcd");
  expect(crowds(before, 3)).toBe(1);
  const repaired = repairSpacing(before, before, node(122), 3, 8);
  expect(crowds(repaired, 3)).toBe(0);
  expect(repaired.filter((id, i) => id !== before[i])).toHaveLength(2);
});
