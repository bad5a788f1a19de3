import * as fc from "fast-check";
import { expect, test } from "vitest";
import { guestId } from "../protocol/person.ts";
import type { Actor, OperationId } from "../protocol/identifiers.ts";
import { type Clock, type DvvSet, EMPTY, isDeleted, sync, update } from "../replica/dvvset.ts";
import { hasMarkerFrom, isMarker, marked, pruned, withoutMarkers } from "./markers.ts";

let operations = 0;
function write(set: DvvSet, writer: number | string, value: number | null, context: Clock = set.clock): DvvSet {
  const operation = String(++operations).padStart(32, "0") as OperationId;
  const version = { operation, at: operations, value: value === null ? null : Uint8Array.of(value), checksum: 0 };
  return update(set, context, String(writer).padStart(48, "0") as Actor, version).set;
}
const valuesOf = ({ siblings }: DvvSet) => siblings.map(({ value }) => value?.[0] ?? null);
const tombstone = write(write(EMPTY, 1, 7), 2, null);

test("a marked tombstone stays until the floor is above its generation, and then nothing is left", () => {
  const set = marked(tombstone, 10, 16);
  expect(set.clock.filter(isMarker).map(({ actor }) => actor)).toEqual([
    expect.stringMatching(/^[0-9a-f]{48}$/),
    expect.stringMatching(/^[0-9a-f]{48}$/),
  ]);
  expect(pruned(set, 10)).toBe(set);
  expect(pruned(set, 11)).toBe(EMPTY);
  expect(pruned(tombstone, 11)).toBe(tombstone);
});

test("marking again keeps the first generation", () => {
  const set = marked(tombstone, 10, 16);
  expect(marked(set, 20, 16)).toBe(set);
  expect([hasMarkerFrom(set.clock, 10), hasMarkerFrom(set.clock, 11)]).toEqual([true, false]);
});

test("spare entries are marked only beyond the tolerated number, and the value's own entry never", () => {
  const set = [1, 2, 3, 4].reduce((each, writer) => write(each, writer, writer), EMPTY);
  expect(marked(set, 10, 3)).toBe(set);
  expect(pruned(marked(set, 10, 2), 11)).toEqual({ clock: [set.clock[3]], siblings: set.siblings });
});

// Each letter is a write by a new actor: 0 by a member, and the others by that guest.
test.each([
  ["bbaa", "ab"],
  ["00aa", "0a"],
  ["0bca", "ab"],
  ["aabbc0", "0ab"],
  ["aaa", "a"],
  ["000", "0"],
])("of the writers %s, %s stay to show whether the value is shared", (all, kept) => {
  const actorOf = (name: string, i: number) => (name === "0" ? `0${i}` : guestId(name.repeat(20), `000${i}`));
  let set = all.split("").reduce((each, name, i) => write(each, actorOf(name, i).padEnd(48, "0"), 1), EMPTY);
  for (const generation of [10, 20]) set = pruned(marked(set, generation, 0), generation + 1);
  expect(set.clock.map(({ actor }) => actor[0]).join("")).toBe(kept);
});

test("an entry whose actor has written again needs a new marker", () => {
  const once = marked(write(write(EMPTY, 1, 1), 2, 2), 10, 0);
  const set = pruned(write(write(once, 1, 3), 2, 4), 11);
  expect(set.clock.map(({ counter }) => counter)).toEqual([2, 2]);
});

test("a tombstone beside a concurrent value is not dropped, because the value would then be shown", () => {
  const set = pruned(sync(marked(tombstone, 10, 16), write(EMPTY, 3, 9)), 11);
  expect(valuesOf(set)).toEqual([null, 9]);
  expect(set.clock.some(isMarker)).toBe(false);
});

test("the entry of a tombstone that was replaced after its marking still covers other copies of that tombstone", () => {
  const set = pruned(write(marked(tombstone, 10, 16), 3, 9), 11);
  expect(valuesOf(sync(set, { clock: [tombstone.clock[1]!], siblings: tombstone.siblings }))).toEqual([9]);
});

test("two tombstones that were marked in different generations go together, with the later one", () => {
  const both = marked(sync(marked(tombstone, 10, 16), write(EMPTY, 3, null)), 20, 16);
  const waiting = pruned(both, 11);
  expect(valuesOf(waiting)).toEqual([null, null]);
  expect(marked(waiting, 30, 16)).toBe(waiting);
  expect(pruned(waiting, 21)).toBe(EMPTY);
});

test("pruning never changes the values, is idempotent, and leaves only what the siblings need", async () => {
  const step = fc.record({
    writer: fc.integer({ min: 1, max: 5 }),
    kind: fc.constantFrom("put", "blind", "delete", "mark", "prune"),
  });
  const property = fc.property(fc.array(step, { maxLength: 14 }), (steps) => {
    let set = EMPTY;
    steps.forEach(({ writer, kind }, i) => {
      const before = set;
      if (kind === "mark") set = marked(set, i + 1, 0);
      else if (kind === "prune") set = pruned(set, i + 1 - writer);
      else set = write(set, writer, kind === "delete" ? null : i, kind === "blind" ? [] : set.clock);
      if (kind !== "prune") return;
      expect(set.siblings).toEqual(isDeleted(before) && set === EMPTY ? [] : before.siblings);
      expect(pruned(set, i + 1 - writer)).toBe(set);
    });
    const last = pruned(marked(set, 100, 0), 101);
    expect(withoutMarkers(last.clock)).toBe(last.clock);
    const writers = new Set(set.siblings.flatMap(({ dots }) => dots.map(({ actor }) => actor)));
    expect(last.clock).toHaveLength(isDeleted(set) ? 0 : writers.size);
  });
  await fc.assert(property, { seed: 58, numRuns: 300 });
});
