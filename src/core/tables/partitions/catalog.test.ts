import { expect, test } from "vitest";
import { type Catalog, NO_CATALOG, isRetired, withHandedIn, withReport, withRetired } from "./catalog.ts";

const [PARENT, CHILD] = [7, 8];
const first = { group: PARENT, from: "", parent: 0, bornAt: 1, slot: 0 };
const child = { group: CHILD, from: "80000000", parent: PARENT, bornAt: 9, slot: 1 };
const report = (order: string, more = {}) => ({ table: "stock", parent: PARENT, order, children: [], ...more });
const groupsIn = ({ tables }: Catalog) => tables[0]!.partitions.map(({ group }) => group);

const unsplit = { ...NO_CATALOG, tables: [{ name: "stock", partitions: [first], reserved: [], isDropped: false }] };
const reserved = withReport(unsplit, report("1", { wanted: { group: CHILD, max: 2 } }));
const abandoned = withReport(reserved, report("3"));

test("a split that was given up is published if a later leader has it", () => {
  expect([groupsIn(abandoned), abandoned.retired]).toEqual([[PARENT], [CHILD]]);
  const revived = withReport(abandoned, report("4", { children: [child] }));
  expect([groupsIn(revived), revived.retired, revived.abandoned]).toEqual([[PARENT, CHILD], [], undefined]);
});

test("a late report of an earlier leader does not publish it", () => {
  expect(withReport(abandoned, report("2", { children: [child] }))).toBe(abandoned);
});

test("no report publishes a group that has handed in its items", () => {
  const retired = withRetired(abandoned, [CHILD]);
  expect(withReport(retired, report("4", { children: [child] }))).toBe(retired);
});

test("a lost group's copies stay until their own era has handed in its items, unless the table was dropped", () => {
  const retiredIn = (catalog: Catalog) => ["old", "new", undefined].map((era) => isRetired(catalog, 7, era));
  const first = withHandedIn(NO_CATALOG, 7, "new");
  expect([retiredIn(first), first.retired]).toEqual([[false, true, true], []]);
  expect(retiredIn(withHandedIn(first, 7, "old"))[0]).toBe(true);
  expect(retiredIn(withHandedIn(withRetired(NO_CATALOG, [7]), 7, "new"))).toEqual([true, true, true]);
});
