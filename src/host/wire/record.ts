/**
 * The on-disk encoding of a record and of the node's own state: `format checksum body`.
 *
 * - format, one byte: a reader accepts older formats and reports newer ones as such. If you raise the format of
 *   records, also raise that of the node's state. The state is read first, so an older build stops before it touches
 *   anything.
 * - checksum: CRC-32 of the body, because disks and drivers corrupt data. A corrupt record is fetched again from the
 *   other replicas and is never treated as missing.
 * - body: equal records have equal bytes (values.ts).
 */

import { crc32 } from "../../base/crc32.ts";
import type { NodeMeta, StoredRecord } from "../../core/dynamo/protocol/effect.ts";
import { MalformedMessageError, NewerFormatError } from "../../base/errors.ts";
import { savedFence } from "./fence-fields.ts";
import { type Field, list, optional, struct, text, uint } from "./fields.ts";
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
 * Format 1 had a view without buckets. Format 3 adds how far the node has caught up with its peers' logs, and what it
 * acknowledges from memory. A state with neither is written in format 2, which protocol version 1 also reads, so a
 * cluster can roll back to the older build until all nodes have been upgraded. Format 4 adds member profiles, and is
 * written only for a view that has any. Format 5 adds the state of forgetting, and is written only if there is some.
 */
const META_FORMAT = 5;
const META_FORMAT_WITH_PROFILES = 4;
const META_FORMAT_WITH_LOGS = 3;
const META_FORMAT_BEFORE = 2;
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

/** Encodes `meta` into a new buffer. */
export function encodeMeta(meta: NodeMeta): Uint8Array {
  const isNew =
    meta.caughtUp !== undefined ||
    meta.buffering === true ||
    meta.view?.buckets.some(({ properties }) => properties.buffered === true) === true;
  const hasProfiles = meta.view?.members.some(({ profile }) => profile !== undefined) === true;
  const released = hasProfiles ? META_FORMAT_WITH_PROFILES : isNew ? META_FORMAT_WITH_LOGS : META_FORMAT_BEFORE;
  return encodeGuarded(meta, nodeMeta, meta.ages === undefined && meta.fence === undefined ? released : META_FORMAT);
}

/** @throws NewerFormatError, or MalformedMessageError with the code "damaged" for any other invalid input. */
export function decodeMeta(bytes: Uint8Array): NodeMeta {
  const [format = 0] = bytes;
  if (format > META_FORMAT) throw new NewerFormatError("state of this node", format, META_FORMAT);
  return decodeGuarded(bytes, "state of this node", nodeMeta, Math.max(1, format));
}

const start = text("the start of the node", 0, 3 * START_CHARACTERS_MAX);

/**
 * Layout: `set (actor start)? arrival*`. Hand-written because that is faster than `struct`. Arrivals, one per sibling,
 * are written only beside a node's state of format 5, at which older builds stop.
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

const fence = optional("whether the cluster forgets", savedFence);
const ages = list(
  "the ages of generations",
  1_024,
  2,
  struct({ generation: uint("a generation"), ageMs: uint("an age") }),
);

/** Layout: `incarnation view? unopened-partition*`, in format 3 also `caught-up buffering`, in 5 `age* fence?`. */
const viewFormOf = (format: number): number => (format >= META_FORMAT_WITH_PROFILES ? PROFILES_SINCE : format - 1);
const optionalView = optional("whether there is a view", view);
const nodeMeta: Field<NodeMeta> = {
  write(encoder, meta, format, whole) {
    writeUint(encoder, meta.incarnation);
    optionalView.write(encoder, meta.view, viewFormOf(format), whole);
    partitions.write(encoder, meta.unopened, format, whole);
    if (format < 3) return;
    caughtUp.write(encoder, meta.caughtUp ?? [], format, whole);
    writeBoolean(encoder, meta.buffering === true);
    if (format >= 5) ages.write(encoder, meta.ages ?? [], format, whole);
    if (format >= 5) fence.write(encoder, meta.fence, format, whole);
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
    const aged = format >= 5 ? ages.read(decoder, format, whole) : [];
    const saved = format >= 5 ? fence.read(decoder, format, whole) : undefined;
    const meta = { incarnation, view: known, unopened, buffering, ...(saved && { fence: saved }) };
    return { ...meta, ...(logs.length > 0 && { caughtUp: logs }), ...(aged.length > 0 && { ages: aged }) };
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
      `A stored ${what} is corrupt: ${error.message}. Other replicas and members still have what they acknowledged.`,
      "damaged",
    );
  }
}
