/**
 * The fields that messages, stored records and contexts are built from: ids, clocks and records. In the layouts
 * below, `x*` is a count followed by that many x, and `x?` is a presence byte followed by x if present.
 *
 * The encoding is canonical: equal values have equal bytes, and a reader rejects any other encoding, including unsorted
 * or duplicate entries. So records can be compared by their bytes, and a decoded record has the order that dvvset.ts
 * relies on.
 */

import { assert } from "../../base/assert.ts";
import { crc32 } from "../../base/crc32.ts";
import { HASH52_END } from "../../base/hash52.ts";
import { type Clock, clocksEqual, type Dot, type DvvSet, type Sibling } from "../../core/dynamo/replica/dvvset.ts";
import {
  type Actor,
  CLOCK_ENTRIES_MAX,
  type Key,
  KEY_BYTES_MAX,
  MEMBERS_MAX,
  type Millis,
  type NodeId,
  type OperationId,
  type Partition,
  PARTITIONS_MAX,
  SIBLINGS_DECODED_MAX,
  MERGED_VALUE_BYTES_MAX,
} from "../../core/dynamo/protocol/identifiers.ts";
import {
  ascends,
  checked,
  type Field,
  hex,
  list,
  millis,
  type PlainField,
  struct,
  text,
  uint,
  uint32,
} from "./fields.ts";
import {
  damaged,
  type Decoder,
  type Encoder,
  malformed,
  readBoolean,
  readBytes,
  readCount,
  readMillis,
  readRecurringHex,
  readUint,
  readUint32,
  writeBoolean,
  writeBytes,
  writeCount,
  writeHex,
  writeMillis,
  writeRaw,
  writeUint,
  writeUint32,
} from "./primitives.ts";

export const NODE_BYTES = 16;
const ACTOR_BYTES = 24;
export const OPERATION_BYTES = 16;
/** The minimum encoded size of each item. Readers use these to bound the counts that they accept. */
const DOT_BYTES_MIN = ACTOR_BYTES + 1;
const SIBLING_BYTES_MIN = 1 + DOT_BYTES_MIN + OPERATION_BYTES + 2;
/** The maximum number of dots in one sibling. A retried write gets one from each coordinator that it reached. */
const DOTS_MAX = MEMBERS_MAX;

/** Like `hex`, for names that occur often. */
function recurringHex(what: string, length: number): PlainField<string> {
  return {
    write: (encoder, name) => writeHex(encoder, name, length),
    read: (decoder) => readRecurringHex(decoder, what, length),
  };
}

export const nodeId = recurringHex("a node id", NODE_BYTES) as PlainField<NodeId>;
export const actor = recurringHex("an actor", ACTOR_BYTES) as PlainField<Actor>;
export const operationId = hex("an operation id", OPERATION_BYTES) as PlainField<OperationId>;
export const key = text("a key", 1, KEY_BYTES_MAX) as PlainField<Key>;
export const digest = uint("a digest", 0, HASH52_END - 1);

/** Layout: 0 for a delete, or 1 followed by at most 8 MiB of bytes. */
export const value: PlainField<Uint8Array | null> = {
  write(encoder, bytes) {
    writeBoolean(encoder, bytes !== null);
    if (bytes !== null) writeBytes(encoder, bytes);
  },
  read: (decoder) =>
    readBoolean(decoder, "whether there is a value") ? readBytes(decoder, "a value", MERGED_VALUE_BYTES_MAX) : null,
};

/** Layout of a dot: `actor counter`. */
function writeDot(encoder: Encoder, dot: Dot): void {
  actor.write(encoder, dot.actor);
  writeUint(encoder, dot.counter);
}
function readDot(decoder: Decoder): Dot {
  return { actor: actor.read(decoder), counter: readUint(decoder, "a counter", 1) };
}

export const singleDot: PlainField<Dot> = { write: writeDot, read: readDot };

/** Layout: `dot*`, sorted by actor. */
export const clock: PlainField<Clock> = {
  write(encoder, dots) {
    writeCount(encoder, dots.length);
    for (const dot of dots) writeDot(encoder, dot);
  },
  read(decoder) {
    const count = readCount(decoder, "clock entries", CLOCK_ENTRIES_MAX, DOT_BYTES_MIN);
    const dots: Dot[] = [];
    for (let i = 0; i < count; i++) {
      const dot = readDot(decoder);
      if (i > 0 && dot.actor <= dots[i - 1]!.actor) throw malformed("a clock is unsorted or repeats an actor");
      dots.push(dot);
    }
    // Copy to trim the array: one grown by `push` has spare capacity for 16 items, which a cached record would keep.
    return dots.slice();
  },
};

/**
 * Layout of a sibling: `dot* operation at value`, then a checksum unless it is a delete. The dots are sorted, and there
 * is at least one.
 */
function writeSibling(encoder: Encoder, sibling: Sibling): void {
  writeCount(encoder, sibling.dots.length);
  for (const dot of sibling.dots) writeDot(encoder, dot);
  operationId.write(encoder, sibling.operation);
  writeMillis(encoder, sibling.at);
  value.write(encoder, sibling.value);
  if (sibling.value !== null) writeUint32(encoder, sibling.checksum);
  else assert(sibling.checksum === 0, "a tombstone's checksum is 0");
}
function readSibling(decoder: Decoder, covering: Clock): Sibling {
  const count = readCount(decoder, "dots", DOTS_MAX, DOT_BYTES_MIN);
  if (count === 0) throw malformed("a sibling has no dot");
  const dots: Dot[] = [];
  for (let i = 0; i < count; i++) {
    const dot = readDot(decoder);
    const before = dots[i - 1];
    if (
      before !== undefined &&
      !(before.actor < dot.actor || (before.actor === dot.actor && before.counter < dot.counter))
    )
      throw malformed("the dots of a sibling are unsorted or repeat");
    dots.push(dot);
  }
  // If the key has a single writer, the dots equal the clock, so share one array.
  const kept = clocksEqual(dots, covering) ? covering : dots.slice();
  const operation = operationId.read(decoder);
  const at = readMillis(decoder, "the time of a write");
  const content = value.read(decoder);
  if (content === null) return { dots: kept, operation, at, value: null, checksum: 0 };
  const checksum = readUint32(decoder, "a checksum");
  if (crc32(content) !== checksum) throw damaged("a value does not match its checksum");
  return { dots: kept, operation, at, value: content, checksum };
}

/**
 * Caches the encoding of the last set, because a put writes the same set for the disk and then for each peer. Larger
 * sets are not cached, because they consist mostly of values.
 */
const lastSetRoom = new Uint8Array(16_384);
let lastSet: { readonly set: DvvSet; readonly bytes: Uint8Array } | undefined;

/** Layout: `clock sibling*`, sorted by operation. The clock covers every dot, and no two siblings share a dot. */
export const dvvSet: PlainField<DvvSet> = {
  write(encoder, set) {
    if (set === lastSet?.set) return writeRaw(encoder, lastSet.bytes);
    const start = encoder.at;
    clock.write(encoder, set.clock);
    writeCount(encoder, set.siblings.length);
    for (const sibling of set.siblings) writeSibling(encoder, sibling);
    if (encoder.at - start > lastSetRoom.length) return;
    lastSetRoom.set(encoder.bytes.subarray(start, encoder.at));
    lastSet = { set, bytes: lastSetRoom.subarray(0, encoder.at - start) };
  },
  read(decoder) {
    const covering = clock.read(decoder);
    const count = readCount(decoder, "siblings", SIBLINGS_DECODED_MAX, SIBLING_BYTES_MIN);
    const siblings: Sibling[] = [];
    for (let i = 0; i < count; i++) {
      const sibling = readSibling(decoder, covering);
      if (i > 0 && sibling.operation <= siblings[i - 1]!.operation)
        throw malformed("siblings are unsorted or repeat an operation");
      for (const dot of sibling.dots)
        if (!clockCovers(covering, dot)) throw malformed("the clock does not cover a dot");
      siblings.push(sibling);
    }
    if (count > 1) {
      const dots = siblings.flatMap((sibling) => sibling.dots.map((dot) => `${dot.actor} ${dot.counter}`));
      if (new Set(dots).size < dots.length) throw malformed("two siblings carry the same dot");
    }
    return { clock: covering, siblings: siblings.slice() };
  },
};

/** Reads a `dvvSet` without building it. Returns the time of its latest tombstone, or undefined if it has a value. */
export function readDeletedAt(decoder: Decoder): Millis | undefined {
  skipDots(decoder);
  let latest: Millis | undefined;
  for (let left = readCount(decoder, "siblings", SIBLINGS_DECODED_MAX, SIBLING_BYTES_MIN); left > 0; left--) {
    skipDots(decoder);
    decoder.at += OPERATION_BYTES;
    latest = Math.max(latest ?? 0, readMillis(decoder, "the time of a write"));
    if (readBoolean(decoder, "whether there is a value")) return undefined;
  }
  return latest;
}

function skipDots(decoder: Decoder): void {
  for (let left = readCount(decoder, "dots", CLOCK_ENTRIES_MAX, DOT_BYTES_MIN); left > 0; left--) {
    decoder.at += ACTOR_BYTES;
    readUint(decoder, "a counter", 1);
  }
}

/**
 * Like `covers` of dvvset.ts, but by binary search, so that a hostile message with a long clock and many dots is
 * still cheap.
 */
function clockCovers(dots: Clock, dot: Dot): boolean {
  let low = 0;
  let high = dots.length - 1;
  while (low <= high) {
    const middle = (low + high) >> 1;
    const entry = dots[middle]!;
    if (entry.actor === dot.actor) return entry.counter >= dot.counter;
    if (entry.actor < dot.actor) low = middle + 1;
    else high = middle - 1;
  }
  return false;
}

/** Layout: `node*`. The order is preserved, because it may be significant. */
export function nodeIds(what: string): Field<readonly NodeId[]> {
  return list(what, MEMBERS_MAX, NODE_BYTES, nodeId);
}

/** A list sorted by node id, without duplicates. The writer sorts it if necessary; a view's lists are sorted. */
export function inNodeOrder<T>(items: Field<readonly T[]>, nodeOf: (item: T) => NodeId): Field<readonly T[]> {
  return {
    write: (encoder, given, whole) => items.write(encoder, sortedByNode(given, nodeOf), whole),
    read(decoder, whole) {
      const given = items.read(decoder, whole);
      assertNodeOrder(given, nodeOf);
      return given;
    },
  };
}
function sortedByNode<T>(items: readonly T[], nodeOf: (item: T) => NodeId): readonly T[] {
  return ascends(items, nodeOf) ? items : items.slice().sort((a, b) => (nodeOf(a) < nodeOf(b) ? -1 : 1));
}
function assertNodeOrder<T>(items: readonly T[], nodeOf: (item: T) => NodeId): void {
  if (!ascends(items, nodeOf)) throw malformed("a list of nodes is unsorted or repeats one");
}

/** Layout: `node*`, sorted. */
export function sortedNodeIds(what: string): Field<readonly NodeId[]> {
  return inNodeOrder(nodeIds(what), (node) => node);
}

export const partition: PlainField<Partition> = uint("a partition", 0, PARTITIONS_MAX - 1);
/** Layout: `partition*`, sorted. */
export const partitions: Field<readonly Partition[]> = checked(
  list("partitions", PARTITIONS_MAX, 1, partition),
  (some) => (ascends(some, (each) => each) ? undefined : "the partitions are not in order"),
);

/** Layout: `(key set)*`. */
export function records(countMax: number): Field<readonly { readonly key: Key; readonly set: DvvSet }[]> {
  return list("records", countMax, 4, struct({ key, set: dvvSet }));
}
/** Layout: `(key digest)*`. */
export function recordDigests(
  what: string,
  countMax: number,
): Field<readonly { readonly key: Key; readonly digest: number }[]> {
  return list(what, countMax, 3, struct({ key, digest }));
}

/** A storage address: eight digits of the position on the ring, then the key. */
export const address = text("a storage address", 0, 8 + KEY_BYTES_MAX);

/** Fields that many messages have in common. */
export const request = uint("a request id");
export const ring = uint32("the digest of a ring");
export const ttlMs = millis("a time to live");

/** The name of a node's log of recent writes, and a place in that log. */
export const LOG_ID_BYTES = 8;
export const logId = hex("a log's id", LOG_ID_BYTES);
export const position = uint("a position");
