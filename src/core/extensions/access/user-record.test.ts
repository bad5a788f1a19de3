import * as fc from "fast-check";
import { expect, test } from "vitest";
import { utf8Encode } from "../../../base/bytes.ts";
import { NO_RECORD, decodeUser, encodeUser, mergeUsers, scopesOf, withScopes } from "./user-record.ts";

const scopes = fc.subarray(["a", "b", "c"]);
const records = fc
  .tuple(fc.nat(6), fc.nat(6), fc.array(fc.tuple(scopes, scopes, fc.nat(9)), { maxLength: 4 }))
  .map(([othersRemovedAt, endedAt, changes]) =>
    changes.reduce((record, [add, remove, wall]) => withScopes(record, { add, remove }, wall), {
      ...NO_RECORD,
      othersRemovedAt,
      endedAt,
    }),
  );

test("merging is commutative, associative and idempotent", async () => {
  await fc.assert(
    fc.property(records, records, records, (a, b, c) => {
      expect(mergeUsers([a, b])).toEqual(mergeUsers([b, a]));
      expect(mergeUsers([mergeUsers([a, b]), c])).toEqual(mergeUsers([a, mergeUsers([b, c])]));
      expect(mergeUsers([a, a])).toEqual(a);
    }),
  );
});

test("a change beats the record that it was made from, whatever the writer's clock says", async () => {
  await fc.assert(
    fc.property(records, fc.nat(9), (old, wall) => {
      expect(scopesOf(mergeUsers([old, withScopes(old, { add: ["a"] }, wall)]))).toContain("a");
      expect(scopesOf(mergeUsers([old, withScopes(old, { remove: ["a"] }, wall)]))).not.toContain("a");
    }),
  );
});

test("years of joining and leaving keep the record small, and an old copy brings nothing back", () => {
  const old = withScopes(NO_RECORD, { add: ["kept", "left"] }, 1);
  let record = withScopes(old, { remove: ["left"] }, 2);
  for (let i = 0; i < 30; i++) {
    const batch = Array.from({ length: 100 }, (_, k) => `${i}-${k}`);
    record = withScopes(withScopes(record, { add: batch }, 10 + i), { remove: batch }, 10 + i);
  }
  expect(record.removed.length).toBeLessThanOrEqual(1_000);
  expect(scopesOf(mergeUsers([old, decodeUser(encodeUser(record))]))).toEqual(["kept"]);
});

test("a value that is not a record gives no scopes", () => {
  for (const bytes of [Uint8Array.of(255), utf8Encode("null"), utf8Encode('{"added":["a"]}')])
    expect(decodeUser(bytes)).toBe(NO_RECORD);
});
