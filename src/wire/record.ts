/**
 * A record and the node's own state as stored on disk: `format checksum body`.
 *
 * - format, one byte: a reader accepts older ones and refuses newer ones by name. Whoever raises the format of records
 *   must also raise that of the node's state: it is read first, so an older build stops before it touches anything.
 * - checksum: CRC-32 of the body, because disks and drivers damage data. A damaged record is fetched again from the
 *   other replicas and is never treated as missing.
 * - body: equal records have equal bytes (values.ts).
 */

import { crc32 } from "../base/crc32.ts";
import type { NodeMeta, StoredRecord } from "../core/protocol/effect.ts";
import { MalformedMessageError, NewerFormatError } from "../base/errors.ts";
import { type Field, optional, text } from "./fields.ts";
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
import { caughtUp } from "./repair-messages.ts";
import { PROFILES_SINCE, actor, dvvSet, partitions, view } from "./values.ts";

const FORMAT = 1;
/**
 * Format 1 had a view without buckets. Format 3 adds how far the node has caught up with the logs of others, and
 * what it acknowledges from memory. A state with none of that is written in format 2, which version 1 of the
 * protocol also reads. So a cluster can go back to the older build until all nodes have been upgraded.
 * Format 4 adds the profiles of members, and is written only for a view that has any.
 */
const META_FORMAT = 4;
const META_FORMAT_WITH_LOGS = 3;
const META_FORMAT_BEFORE = 2;
const CHECKSUM_AT = 1;
const BODY_AT = 5;
const START_CHARACTERS_MAX = 64;

/** `record` in a buffer of its own. */
export function encodeRecord(record: StoredRecord): Uint8Array {
  return encodeGuarded(record, storedRecord);
}

/** Like {@link encodeRecord}, for a caller that copies the bytes at once: the next encoding overwrites them. */
export function lendRecord(record: StoredRecord): Uint8Array {
  return lendGuarded(record, storedRecord, FORMAT);
}

/** @throws MalformedMessageError with code "damaged", whatever is wrong. */
export function decodeRecord(bytes: Uint8Array): StoredRecord {
  return decodeGuarded(bytes, "record", storedRecord);
}

/** `meta` in a buffer of its own. */
export function encodeMeta(meta: NodeMeta): Uint8Array {
  const isNew =
    meta.caughtUp !== undefined ||
    meta.buffering === true ||
    meta.view?.buckets.some(({ properties }) => properties.buffered === true) === true;
  const hasProfiles = meta.view?.members.some(({ profile }) => profile !== undefined) === true;
  const format = hasProfiles ? META_FORMAT : isNew ? META_FORMAT_WITH_LOGS : META_FORMAT_BEFORE;
  return encodeGuarded(meta, nodeMeta, format);
}

/** @throws NewerFormatError, or MalformedMessageError with code "damaged", whatever else is wrong. */
export function decodeMeta(bytes: Uint8Array): NodeMeta {
  const [format = 0] = bytes;
  if (format > META_FORMAT) throw new NewerFormatError("state of this node", format, META_FORMAT);
  return decodeGuarded(bytes, "state of this node", nodeMeta, Math.max(1, format));
}

const start = text("the start of the node", 0, 3 * START_CHARACTERS_MAX);

/** set (actor start)?; written out by hand, which is quicker than `struct` */
const storedRecord: Field<StoredRecord> = {
  write(encoder, { set, minted }) {
    dvvSet.write(encoder, set);
    writeBoolean(encoder, minted !== undefined);
    if (minted === undefined) return;
    actor.write(encoder, minted.actor);
    start.write(encoder, minted.start);
  },
  read: (decoder) => ({
    set: dvvSet.read(decoder),
    minted: readBoolean(decoder, "whether a dot was minted")
      ? { actor: actor.read(decoder), start: start.read(decoder) }
      : undefined,
  }),
};

/** incarnation view? unopened-partition*, and from format 3 on caught-up buffering */
const viewFormOf = (format: number): number => (format >= META_FORMAT ? PROFILES_SINCE : format - 1);
const optionalView = optional("whether there is a view", view);
const nodeMeta: Field<NodeMeta> = {
  write(encoder, meta, format, whole) {
    writeUint(encoder, meta.incarnation);
    optionalView.write(encoder, meta.view, viewFormOf(format), whole);
    partitions.write(encoder, meta.unopened, format, whole);
    if (format < 3) return;
    caughtUp.write(encoder, meta.caughtUp ?? [], format, whole);
    writeBoolean(encoder, meta.buffering === true);
  },
  read(decoder, format, whole) {
    const incarnation = readUint(decoder, "the incarnation", 1);
    const known = optionalView.read(decoder, viewFormOf(format), whole);
    const unopened = partitions.read(decoder, format, whole);
    // Development builds before version 2 wrote the logs under format 2.
    const hasLogs = format >= 3 || (format === 2 && bytesLeft(decoder) > 0);
    const logs = hasLogs ? caughtUp.read(decoder, format, whole) : [];
    const isBuffering = format >= 3 && readBoolean(decoder, "whether writes are acknowledged from memory");
    const buffering = isBuffering ? true : undefined;
    return { incarnation, view: known, unopened, buffering, ...(logs.length === 0 ? {} : { caughtUp: logs }) };
  },
};

export function encodeGuarded<T>(content: T, field: Field<T>, format: number = FORMAT): Uint8Array {
  return lendGuarded(content, field, format).slice();
}

/** Writes the checksum last, into the place kept free for it. */
function lendGuarded<T>(content: T, field: Field<T>, format: number): Uint8Array {
  const encoder = startEncoding();
  writeByte(encoder, format);
  writeUint32(encoder, 0);
  field.write(encoder, content, format, undefined);
  const bytes = lendEncoding(encoder);
  writeUint32({ bytes, at: CHECKSUM_AT }, crc32(bytes, 0, BODY_AT));
  return bytes;
}

export function decodeGuarded<T>(bytes: Uint8Array, what: string, field: Field<T>, expected: number = FORMAT): T {
  try {
    const decoder = startDecoding(bytes);
    const format = readByte(decoder, "the format");
    if (format !== expected)
      throw new MalformedMessageError(`its format is ${format}, but this build reads ${expected}`);
    const checksum = readUint32(decoder, "the checksum");
    if (crc32(bytes, 0, BODY_AT) !== checksum) throw new MalformedMessageError("its checksum does not match");
    const content = field.read(decoder, format, undefined);
    finishDecoding(decoder);
    return content;
  } catch (error) {
    if (!(error instanceof MalformedMessageError)) throw error;
    throw new MalformedMessageError(
      `A stored ${what} is damaged: ${error.message}. Other replicas and members still have what they acknowledged.`,
      "damaged",
    );
  }
}
