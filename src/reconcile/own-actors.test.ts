/**
 * Counters and sets against a model that remembers every change. Any page changes any version that ever existed, which
 * covers stale reads, failed writes, deletes and several stores in one page.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import * as sets from "./observed-remove-set.ts";
import { OwnActors } from "./own-actors.ts";
import * as counters from "./up-down-counter.ts";

let generated = 0;
const newPage = () => new OwnActors(() => `actor ${generated++}`);

interface Change {
  readonly by: number;
  readonly item: sets.SetItem;
  readonly includes: boolean;
  readonly past: ReadonlySet<Change>;
}

const STEPS = fc.array(
  fc.record({
    page: fc.nat(2),
    reloads: fc.nat(9).map((n) => n === 0),
    /** Counted back from the latest version. */
    reads: fc.array(fc.nat(6), { maxLength: 3 }),
    by: fc.integer({ min: -9, max: 9 }),
    item: fc.constantFrom<sets.SetItem>(1, "1", "__proto__"),
    includes: fc.boolean(),
  }),
  { minLength: 10, maxLength: 40 },
);

async function check<Value>(
  empty: Value,
  merge: (a: Value, b: Value) => Value,
  apply: (value: Value, change: Change, page: OwnActors) => Value,
  verify: (value: Value, changes: readonly Change[]) => void,
): Promise<void> {
  const property = fc.property(STEPS, (steps) => {
    const pages = [newPage(), newPage(), newPage()];
    const versions: { value: Value; changes: readonly Change[] }[] = [];
    for (const { page, reloads, reads, ...rest } of steps) {
      if (reloads) pages[page] = newPage();
      const read = reads.flatMap((back) => versions.at(-1 - back) ?? []);
      const change = { ...rest, past: new Set(read.flatMap(({ changes }) => changes)) };
      const value = apply(read.map((one) => one.value).reduce(merge, empty), change, pages[page]!);
      versions.push({ value, changes: [...change.past, change] });
    }
    for (const { value, changes } of versions) verify(value, changes);
    const all = [...new Set(versions.flatMap(({ changes }) => changes))];
    for (const order of [versions, versions.toReversed()]) verify(order.map(({ value }) => value).reduce(merge), all);
  });
  await fc.assert(property, { numRuns: 300 });
}

const stored = (json: unknown): unknown => JSON.parse(JSON.stringify(json));

test("a counter is the sum of the additions in its past, each counted once", () => {
  return check<counters.Shares>(
    new Map(),
    counters.mergeShares,
    (shares, { by }, page) =>
      counters.sharesFromJson(stored(counters.sharesToJson(counters.added(shares, by, page)!)))!,
    (shares, changes) => expect(counters.totalOf(shares)).toBe(changes.reduce((sum, { by }) => sum + by, 0)),
  );
});

test("a set has the items with an inclusion that no exclusion has seen", () => {
  return check<sets.ObservedSet>(
    { seen: new Map(), items: new Map() },
    sets.mergeSets,
    (set, { item, includes }, page) => {
      const next = includes ? sets.included(set, [item], page) : sets.excluded(set, [item]);
      return sets.setFromJson(stored(sets.setToJson(next)))!;
    },
    (set, changes) => {
      const isUndone = (one: Change) =>
        changes.some(({ includes, item, past }) => !includes && item === one.item && past.has(one));
      const items = changes.filter((one) => one.includes && !isUndone(one)).map(({ item }) => item);
      expect(new Set(sets.itemsOf(set))).toEqual(new Set(items));
    },
  );
});

test("a counter grows by one entry for each reload, however often a page counts", () => {
  let shares: counters.Shares = new Map();
  for (let reloads = 0; reloads < 300; reloads++) {
    const page = newPage();
    for (let i = 0; i < 3; i++) shares = counters.added(shares, 1, page)!;
  }
  expect([counters.totalOf(shares), shares.size]).toEqual([900, 300]);
});

test("a page forgets the actors that it has not used for long, and never repeats their steps", () => {
  const page = newPage();
  const old = page.next([]);
  let busy = page.next([]);
  for (let i = 0; i < 10_000; i++) {
    page.next([]);
    busy = page.next([busy]);
  }
  expect(busy[1]).toBe(10_001);
  expect(page.next([old])[0]).not.toBe(old[0]);
});

test("a change that runs again does not replace what another store of the page has built on its first result", () => {
  const page = newPage();
  const [first, second] = [page.newRuns({}), page.newRuns({})];
  const guess = first(() => page.next([]));
  const built = second(() => page.next([guess]));
  const again = first(() => page.next([]));
  expect(again).toEqual([guess[0], 2]);
  expect(built[0]).not.toBe(guess[0]);
});

test("the calls of one store continue its actor", () => {
  const [page, store] = [newPage(), {}];
  const step = page.newRuns(store)(() => page.next([]));
  expect(page.newRuns(store)(() => page.next([step]))).toEqual([step[0], 2]);
});
