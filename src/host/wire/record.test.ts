import * as fc from "fast-check";
import { expect, test } from "vitest";
import { crc32 } from "../../base/crc32.ts";
import { EMPTY, isDeleted } from "../../core/dynamo/replica/dvvset.ts";
import { MalformedMessageError, NewerFormatError } from "../../base/errors.ts";
import type { Actor } from "../../core/dynamo/protocol/identifiers.ts";
import { meta, mutated, storedRecord } from "./testing/message-arbitraries.ts";
import { decodeMeta, encodeMeta } from "./node-meta.ts";
import { decodeRecord, deletedAt, encodeRecord } from "./record.ts";

function expectDamaged(decode: () => unknown): void {
  let thrown: unknown;
  try {
    decode();
  } catch (error) {
    thrown = error;
  }
  expect(thrown).toBeInstanceOf(MalformedMessageError);
  expect(thrown).toMatchObject({ code: "damaged" });
}

/** The same bytes with a matching checksum, so that the reader gets to the fault in the body. */
function resealed(bytes: Uint8Array): Uint8Array {
  const copy = bytes.slice();
  new DataView(copy.buffer).setUint32(1, crc32(copy.subarray(5)), true);
  return copy;
}

test("records are read as they were written", async () => {
  await fc.assert(
    fc.property(storedRecord, (record) => {
      const bytes = encodeRecord(record);
      expect(decodeRecord(bytes)).toStrictEqual(record);
      expect(bytes.buffer.byteLength).toBe(bytes.length);
    }),
  );
});

test("only a record of tombstones has a time of deletion, and a truncated one does not throw", async () => {
  await fc.assert(
    fc.property(storedRecord, fc.nat(), (record, cut) => {
      const [bytes, { set }] = [encodeRecord(record), record];
      expect(deletedAt(bytes)).toBe(isDeleted(set) ? Math.max(...set.siblings.map(({ at }) => at)) : undefined);
      expect(() => deletedAt(bytes.subarray(0, cut % bytes.length))).not.toThrow();
    }),
  );
});

// Paper: D30, D33.
test("the node's own state is read as it was written", async () => {
  await fc.assert(fc.property(meta, (state) => void expect(decodeMeta(encodeMeta(state))).toEqual(state)));
});

// Paper: E11.
test("every flipped bit and every truncation is detected as corruption", () => {
  const minted = { actor: "1".repeat(48) as Actor, start: "s1" };
  const bytes = encodeRecord({ set: { clock: [{ actor: minted.actor, counter: 3 }], siblings: [] }, minted });
  for (let bit = 0; bit < 8 * bytes.length; bit++) {
    const flipped = bytes.slice();
    flipped[bit >> 3]! ^= 1 << (bit & 7);
    expectDamaged(() => decodeRecord(flipped));
  }
  for (let end = 0; end < bytes.length; end++) expectDamaged(() => decodeRecord(bytes.subarray(0, end)));
});

test("changed bytes with a matching checksum are reported as corrupt, or encode another record", async () => {
  const changed = storedRecord.chain((record) => mutated(encodeRecord(record))).filter((bytes) => bytes.length >= 5);
  await fc.assert(
    fc.property(changed.map(resealed), (bytes) => {
      let record;
      try {
        record = decodeRecord(bytes);
      } catch {
        return expectDamaged(() => decodeRecord(bytes));
      }
      expect(encodeRecord(record)).toEqual(bytes);
    }),
    { numRuns: 1_000 },
  );
});

test("a record is refused as the state of a node", () => {
  expectDamaged(() => decodeMeta(encodeRecord({ set: EMPTY, minted: undefined })));
  expectDamaged(() => decodeRecord(new Uint8Array(0)));
});

test("a state from a newer build is refused with an error that gives both formats", () => {
  const bytes = encodeMeta({ incarnation: 1, view: undefined, unopened: [] });
  bytes[0] = 7;
  expect(() => decodeMeta(bytes)).toThrow(NewerFormatError);
  expect(() => decodeMeta(bytes)).toThrow(/format 7, and this build reads up to 6\. Nothing was changed/);
});
