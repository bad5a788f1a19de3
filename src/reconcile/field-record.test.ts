/** The laws of the merge of records, on the states that random histories of three replicas pass through. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sample } from "../base/testing/sample.ts";
import { EMPTY_RECORD, type FieldRecord, changed, mergeRecords } from "./field-record.ts";
import { OwnActors } from "./own-actors.ts";
import { recordFromJson, recordToJson } from "./record-format.ts";

const action = fc.record({
  kind: fc.constantFrom("write", "beside", "remove", "merge", "plain"),
  replica: fc.nat(2),
  other: fc.nat(2),
  name: fc.constantFrom("a", "b", "__proto__"),
  value: fc.jsonValue({ maxDepth: 1 }),
  at: fc.nat(2),
});

const triples = fc
  .tuple(fc.array(action, { minLength: 5, maxLength: 20 }), fc.array(fc.nat(), { minLength: 3, maxLength: 3 }))
  .map(([actions, picks]) => {
    let ids = 0;
    const actors = new OwnActors(() => `actor ${++ids}`);
    const replicas = [EMPTY_RECORD, EMPTY_RECORD, EMPTY_RECORD];
    const states = actions.map(({ kind, replica, other, name, value, at }) => {
      const old = replicas[replica]!;
      const text = kind === "remove" ? undefined : JSON.stringify(value);
      const change = { name, text, at, replaces: () => kind !== "beside" };
      if (kind === "merge") return (replicas[replica] = mergeRecords(old, replicas[other]!));
      if (kind === "plain") return (replicas[replica] = recordFromJson({ ...recordToJson(old), [name]: value })!);
      return (replicas[replica] = changed(old, [change], () => actors.next([...old.seen])));
    });
    return picks.map((pick) => states[pick % states.length]!) as [FieldRecord, FieldRecord, FieldRecord];
  });

const stored = (record: FieldRecord) => JSON.stringify(recordToJson(record));

test("the merge is commutative, associative and idempotent, and a record survives being stored", async () => {
  const property = fc.property(triples, ([a, b, c]) => {
    const merged = mergeRecords(a, b);
    expect(stored(merged)).toBe(stored(mergeRecords(b, a)));
    expect(stored(mergeRecords(merged, c))).toBe(stored(mergeRecords(a, mergeRecords(b, c))));
    expect(stored(mergeRecords(merged, a))).toBe(stored(merged));
    expect(mergeRecords(a, a)).toEqual(a);
    expect(recordFromJson(JSON.parse(stored(merged)))).toEqual(merged);
  });
  await fc.assert(property, { numRuns: sample(500) });
});
