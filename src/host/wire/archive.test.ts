/** Archives read back as they were written, and every modification of their bytes is detected. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sample } from "../../base/testing/sample.ts";
import { defaultParameters } from "../../core/dynamo/protocol/config.ts";
import {
  ArchiveError,
  DamagedArchiveError,
  NewerArchiveError,
  NotAnArchiveError,
  TruncatedArchiveError,
} from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { md5Of } from "../../base/md5.ts";
import { addDigests, recordDigest } from "../../core/dynamo/repair/merkle-forest.ts";
import { type ArchivePiece, ArchiveReader, type ArchiveRecord, ArchiveWriter } from "./archive.ts";
import { dvvSet, key } from "./testing/message-arbitraries.ts";

const NODE = "1".repeat(32) as NodeId;
const HEAD = {
  protocol: 1,
  cluster: "shop",
  parameters: defaultParameters,
  exporter: NODE,
  beganAt: 1_000,
  prefix: "",
};
const FACTS = { beganAt: 1, endedAt: 2, coversW: 1, attempts: 1, members: [NODE], unread: [] };
const ID = "a".repeat(32);

const parts = fc.uniqueArray(
  fc.record({ partition: fc.nat(255), records: fc.array(fc.record({ key, set: dvvSet }), { maxLength: 4 }) }),
  { selector: ({ partition }) => partition, maxLength: 4 },
);
type Parts = readonly { readonly partition: number; readonly records: readonly ArchiveRecord[] }[];

/** One array for each chunk. The first begins with the magic. */
function written(content: Parts, id = ID): Uint8Array[] {
  const writer = new ArchiveWriter(id);
  const chunks = [writer.head(HEAD)];
  for (const { partition, records } of content) {
    chunks.push(...writer.recordsOf(partition, records));
    writer.part({ ...FACTS, partition });
  }
  chunks.push(writer.manifest(3_000).bytes);
  return chunks;
}

function joined(chunks: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(chunks.flatMap((chunk) => [...chunk]));
}

/** `cuts`: the lengths of the pieces in which the bytes arrive. */
function read(bytes: Uint8Array, cuts: readonly number[] = []): ArchivePiece[] {
  const reader = new ArchiveReader();
  const pieces: ArchivePiece[] = [];
  let at = 0;
  for (let i = 0; at < bytes.length; i++) {
    const length = cuts.length === 0 ? bytes.length : cuts[i % cuts.length]!;
    pieces.push(...reader.push(bytes.subarray(at, at + length)));
    at += length;
  }
  reader.end();
  return pieces;
}

test("an archive is read as it was written, in pieces of any size, and its manifest has the totals", async () => {
  await fc.assert(
    fc.property(parts, fc.array(fc.integer({ min: 1, max: 500 }), { maxLength: 5 }), (content, cuts) => {
      const pieces = read(joined(written(content)), cuts);
      const found = pieces.flatMap((piece) =>
        piece.kind === "records" ? piece.records.map((record) => ({ ...record, partition: piece.partition })) : [],
      );
      expect(found).toEqual(
        content.flatMap(({ partition, records }) => records.map((record) => ({ ...record, partition }))),
      );
      const last = pieces.at(-1);
      expect(pieces[0]).toMatchObject({ kind: "head", head: { ...HEAD, format: 1, id: ID } });
      expect(last?.kind === "manifest" ? last.manifest.parts : undefined).toEqual(
        [...content]
          .sort((a, b) => a.partition - b.partition)
          .map(({ partition, records }) => ({
            ...FACTS,
            partition,
            records: records.length,
            bytes: expect.any(Number) as number,
            digest: records.reduce((sum, record) => addDigests(sum, recordDigest(record.key, record.set)), 0),
          })),
      );
    }),
    { numRuns: sample(60) },
  );
});

// Paper: E11.
test("a flipped bit anywhere is detected", async () => {
  await fc.assert(
    fc.property(parts, fc.nat(), fc.nat(7), (content, place, bit) => {
      const bytes = joined(written(content));
      bytes[place % bytes.length]! ^= 1 << bit;
      expect(() => read(bytes)).toThrow(ArchiveError);
    }),
    { numRuns: sample(300) },
  );
});

test("an archive that is truncated or followed by other bytes is refused", async () => {
  await fc.assert(
    fc.property(parts, fc.nat(), (content, place) => {
      const bytes = joined(written(content));
      const length = place % bytes.length;
      expect(() => read(bytes.subarray(0, length))).toThrow(length < 16 ? NotAnArchiveError : TruncatedArchiveError);
      expect(() => read(joined([bytes, new Uint8Array(1 + (place % 40))]))).toThrow(DamagedArchiveError);
    }),
    { numRuns: sample(100) },
  );
});

// Paper: E11.
test("chunks that are missing, repeated, moved or from another archive are detected", () => {
  const content = [0, 1, 2].map((partition) => ({
    partition,
    records: [{ key: `carts/${partition}` as ArchiveRecord["key"], set: { clock: [], siblings: [] } }],
  }));
  const chunks = written(content);
  const other = written(content, "b".repeat(32));
  for (let i = 1; i < chunks.length; i++) {
    expect(() => read(joined(chunks.filter((_, at) => at !== i)))).toThrow(ArchiveError);
    expect(() => read(joined([...chunks.slice(0, i), ...chunks.slice(i - 1)]))).toThrow(ArchiveError);
    expect(() => read(joined(chunks.map((chunk, at) => (at === i ? other[at]! : chunk))))).toThrow(DamagedArchiveError);
    for (let k = 1; k < i; k++) {
      const swapped = chunks.slice();
      [swapped[i], swapped[k]] = [swapped[k]!, swapped[i]!];
      expect(() => read(joined(swapped))).toThrow(DamagedArchiveError);
    }
  }
  expect(read(joined(chunks))).toHaveLength(5);
});

test("nothing of a chunk is returned before it is verified", () => {
  const chunks = written([
    { partition: 3, records: [{ key: "carts/a" as ArchiveRecord["key"], set: { clock: [], siblings: [] } }] },
  ]);
  chunks[1]![30]! ^= 1;
  const reader = new ArchiveReader();
  expect(reader.push(chunks[0]!)).toHaveLength(1);
  expect(() => reader.push(chunks[1]!)).toThrow(DamagedArchiveError);
});

test("a newer format is refused with both format numbers, and other bytes as not being an archive", () => {
  const writer = new ArchiveWriter(ID);
  // What a future build might write: the chunks are the same, but the head begins with another number.
  const newer = writer.head({ ...HEAD });
  const body = newer.subarray(16 + 20).slice();
  body[2] = 9;
  expect(() => read(rechecked(newer, body))).toThrow(NewerArchiveError);
  expect(() => read(rechecked(newer, body))).toThrow(/format 9, and this build reads up to 2/);
  expect(() => read(new Uint8Array(100))).toThrow(NotAnArchiveError);
  expect(() => read(new Uint8Array(0))).toThrow(NotAnArchiveError);
});

/** Replaces the body of the first chunk, and gives it a matching check. */
function rechecked(first: Uint8Array, body: Uint8Array): Uint8Array {
  const magic = first.subarray(0, 16);
  const check = md5Of(joined([md5Of(magic), body]));
  return joined([magic, first.subarray(16, 20), check, body]);
}

test("a manifest that does not match the records is refused, even if all checks match", () => {
  const content = [
    { partition: 3, records: [{ key: "carts/a" as ArchiveRecord["key"], set: { clock: [], siblings: [] } }] },
  ];
  const writer = new ArchiveWriter(ID);
  const bytes = [
    writer.head(HEAD),
    ...content.flatMap(({ partition, records }) => [...writer.recordsOf(partition, records)]),
  ];
  // `part` was never called.
  expect(() => read(joined([...bytes, writer.manifest(1).bytes]))).toThrow(
    /partitions that its manifest does not list/,
  );
});
