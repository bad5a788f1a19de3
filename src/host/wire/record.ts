/**
 * The on-disk encoding of a record, and of other rows that have a checksum: `format checksum body`.
 *
 * - format, one byte. If you raise the format of records, also raise that of the node's state (`node-meta.ts`). The
 *   state is read first, so an earlier release stops before it touches anything.
 * - checksum: CRC-32 of the body, because disks and drivers corrupt data. A corrupt record is fetched again from the
 *   other replicas and is never treated as missing.
 * - body: equal records have equal bytes (values.ts).
 */

import { crc32 } from "../../base/crc32.ts";
import type { StoredRecord } from "../../core/dynamo/protocol/effect.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { MalformedMessageError } from "../../base/errors.ts";
import { type Field, text } from "./fields.ts";
import {
  bytesLeft,
  finishDecoding,
  lendEncoding,
  readBoolean,
  readByte,
  readUint,
  readUint32,
  startDecoding,
  startEncoding,
  writeBoolean,
  writeByte,
  writeUint,
  writeUint32,
} from "./primitives.ts";
import { actor, dvvSet, readDeletedAt } from "./values.ts";

const FORMAT = 1;
const CHECKSUM_AT = 1;
const BODY_AT = 5;
const START_CHARACTERS_MAX = 64;

/** Encodes `record` into a new buffer. */
export function encodeRecord(record: StoredRecord): Uint8Array {
  return encodeGuarded(record, storedRecord);
}

/** Like {@link encodeRecord}, but the next encoding overwrites the bytes, so the caller must copy them immediately. */
export function lendRecord(record: StoredRecord): Uint8Array {
  return lendGuarded(record, storedRecord, FORMAT);
}

/** @throws MalformedMessageError with the code "damaged" for any invalid input. */
export function decodeRecord(bytes: Uint8Array): StoredRecord {
  return decodeGuarded(bytes, "record", storedRecord);
}

/**
 * The time of the latest delete, if the record has only tombstones. This allocates nothing and verifies no checksum,
 * so it serves only to leave a record out of a listing, which is also what happens to a corrupt one.
 */
export function deletedAt(record: Uint8Array): Millis | undefined {
  try {
    return record[0] === FORMAT ? readDeletedAt({ bytes: record, at: BODY_AT }) : undefined;
  } catch (error) {
    if (error instanceof MalformedMessageError) return undefined;
    throw error;
  }
}

const start = text("the start of the node", 0, 3 * START_CHARACTERS_MAX);

/**
 * Layout: `set (actor start)? arrival*`. Hand-written because that is faster than `struct`. Arrivals, one per sibling,
 * are written only in a cluster that forgets.
 */
const storedRecord: Field<StoredRecord> = {
  write(encoder, { set, minted, arrivals }) {
    dvvSet.write(encoder, set);
    writeBoolean(encoder, minted !== undefined);
    if (minted !== undefined) {
      actor.write(encoder, minted.actor);
      start.write(encoder, minted.start);
    }
    if (arrivals !== undefined) for (const arrival of arrivals) writeUint(encoder, arrival);
  },
  read(decoder) {
    const set = dvvSet.read(decoder);
    const minted = readBoolean(decoder, "whether a dot was minted")
      ? { actor: actor.read(decoder), start: start.read(decoder) }
      : undefined;
    if (bytesLeft(decoder) === 0) return { set, minted };
    return { set, minted, arrivals: set.siblings.map(() => readUint(decoder, "the arrival of a version")) };
  },
};

export function encodeGuarded<T>(content: T, field: Field<T>, format: number = FORMAT): Uint8Array {
  return lendGuarded(content, field, format).slice();
}

/** Writes the format and the body, then fills in the checksum between them. Valid until the next encoding. */
export function lendGuarded<T>(content: T, field: Field<T>, format: number = FORMAT): Uint8Array {
  const encoder = startEncoding();
  writeByte(encoder, format);
  writeUint32(encoder, 0);
  field.write(encoder, content, undefined);
  const bytes = lendEncoding(encoder);
  writeUint32({ bytes, at: CHECKSUM_AT }, crc32(bytes, 0, BODY_AT));
  return bytes;
}

export function decodeGuarded<T>(
  bytes: Uint8Array,
  what: string,
  field: Pick<Field<T>, "read">,
  expected: number = FORMAT,
): T {
  try {
    const decoder = startDecoding(bytes);
    const format = readByte(decoder, "the format");
    if (format !== expected)
      throw new MalformedMessageError(`its format is ${format}, but this build reads ${expected}`);
    const checksum = readUint32(decoder, "the checksum");
    if (crc32(bytes, 0, BODY_AT) !== checksum) throw new MalformedMessageError("its checksum does not match");
    const content = field.read(decoder, undefined);
    finishDecoding(decoder);
    return content;
  } catch (error) {
    if (!(error instanceof MalformedMessageError)) throw error;
    throw new MalformedMessageError(
      `A stored ${what} is corrupt: ${error.message}. Other replicas and members still have what they acknowledged.`,
      "damaged",
    );
  }
}
