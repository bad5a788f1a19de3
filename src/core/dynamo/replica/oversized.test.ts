import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Actor, Key, OperationId } from "../protocol/identifiers.ts";
import type { Note } from "../protocol/note.ts";
import type { ArchivePage, FetchReply } from "../protocol/message.ts";
import { type DvvSet, EMPTY, covers, sync, update } from "./dvvset.ts";
import { fitted, mayBePart, partOf } from "./oversized.ts";

/** One sibling for each of `actors`. */
function piled(actors: readonly number[], value: Uint8Array): DvvSet {
  return actors.reduce((set: DvvSet, actor, i) => {
    const version = { operation: `${(i * 7) % 10} ${i}` as OperationId, at: 0, value, checksum: 0 };
    return update(set, [], String(actor) as Actor, version).set;
  }, EMPTY);
}

test("a part has just over the given bytes, and its clock covers none of the other siblings", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(3), { minLength: 1 }), fc.nat(10), (actors, bytes) => {
      const whole = piled(actors, Uint8Array.of(1));
      const part = partOf(whole, bytes);
      expect(part.siblings).toHaveLength(Math.min(actors.length, bytes + 1));
      expect(whole.siblings.filter(({ dots }) => covers(part.clock, dots[0]!))).toEqual(part.siblings);
      expect(sync(part, whole)).toEqual(whole);
    }),
  );
});

test.each([
  [255, 255],
  [300, 129],
])("a page carries a key of %i MiB with %i siblings, and always its neighbours", (mib, carried) => {
  const set = piled(new Array<number>(mib).fill(0), new Uint8Array(1_048_576));
  const records = [
    { key: "small" as Key, set: piled([0], new Uint8Array()) },
    { key: "big" as Key, set },
  ];
  const notes: Note[] = [];
  const page: FetchReply = { kind: "fetch-reply", request: 1, records, answered: 2 };
  const sent = fitted({ note: (note) => notes.push(note) }, page);
  expect(sent?.records.map((record) => record.set.siblings.length)).toEqual([1, carried]);
  expect(notes).toEqual(carried === mib ? [] : [{ what: "many-siblings", key: "big", siblings: mib }]);
});

test("an exporter recognizes a part by its size", () => {
  const records = [{ key: "big" as Key, set: piled(new Array<number>(300).fill(0), new Uint8Array(1_048_576)) }];
  const facts = { request: 1, ring: 0, damaged: 0, next: undefined, counted: [], coveredFrom: 0 };
  const page: ArchivePage = { kind: "archive-page", outcome: "page", records, ...facts };
  const sent = fitted({ note: () => undefined }, page)!;
  expect([sent.damaged, mayBePart(sent.records[0]!.set)]).toEqual([0, true]);
});
