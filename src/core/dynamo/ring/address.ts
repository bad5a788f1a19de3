/**
 * Where a key is, on the ring and on the disk. A storage address is the first 32 bits of the key's ring
 * position, followed by the key. So addresses sort by ring position, and every partition is one contiguous
 * range. A hint's address ends with its target, so that the hints of a key are adjacent.
 */

import { md5Of } from "../../../base/md5.ts";
import { toHex, utf8Encode } from "../../../base/bytes.ts";
import type { Key, Millis, NodeId, Partition, Position } from "../protocol/identifiers.ts";

const POSITION_DIGITS = 8;
const NODE_DIGITS = 32;

/**
 * A cache of recently computed positions, because one request needs the same position several times. Cleared if full.
 */
const positions = new Map<Key, Position>();
const POSITIONS_KEPT_MAX = 2_048;
/** The most recently looked up key and its point on the ring. Most lookups repeat the previous key. */
let lastKey: Key | undefined;
let lastPoint = 0;

/** The MD5 of the key, bucket included (paper, section 4.2). */
export function positionOf(key: Key): Position {
  let position = positions.get(key);
  if (position === undefined) {
    position = toHex(md5Of(utf8Encode(key))) as Position;
    if (positions.size >= POSITIONS_KEPT_MAX) positions.clear();
    positions.set(key, position);
  }
  return position;
}

/** A position as a fraction of the ring, in the range [0, 1). */
export function pointOf(position: string): number {
  let point = 0;
  for (let i = 0; i < POSITION_DIGITS; i++) {
    const unit = position.charCodeAt(i);
    point = 16 * point + (unit <= 0x39 ? unit - 0x30 : unit - 0x57);
  }
  return point / 0x1_0000_0000;
}

/** The partition of a position, if the ring has this many equal ones (a power of two up to 4,096). */
export function partitionOf(position: string, partitions: number): Partition {
  return Math.floor(pointOf(position) * partitions);
}

export function partitionOfKey(key: Key, partitions: number): Partition {
  if (key !== lastKey) lastPoint = pointOf(positionOf(key));
  lastKey = key;
  return Math.floor(lastPoint * partitions);
}

export function recordAddress(key: Key, position: Position): string {
  return position.slice(0, POSITION_DIGITS) + key;
}

export function hintAddress(key: Key, position: Position, target: NodeId): string {
  return position.slice(0, POSITION_DIGITS) + key + target;
}

export function keyOfRecord(address: string): Key {
  return address.slice(POSITION_DIGITS) as Key;
}

export function parseHintAddress(address: string): { key: Key; target: NodeId } {
  const end = address.length - NODE_DIGITS;
  return { key: address.slice(POSITION_DIGITS, end) as Key, target: address.slice(end) as NodeId };
}

/** The addresses that are greater than `after` and less than `before`. */
export interface AddressRange {
  readonly after: string;
  readonly before: string;
}

/** The part of the range after this address, or the whole range if the address is empty. */
export function rangeFrom(address: string, { after, before }: AddressRange): AddressRange {
  return { after: address > after ? address : after, before };
}

/** A range that contains the record of a key and its hints. */
export function keyRange(key: Key): AddressRange {
  const address = recordAddress(key, positionOf(key));
  return { after: address.slice(0, POSITION_DIGITS), before: `${address}g` };
}

export function partitionRange(partition: Partition, partitions: number): AddressRange {
  const bound = (p: number) =>
    p >= partitions
      ? "g"
      : Math.round((p / partitions) * 0x1_0000_0000)
          .toString(16)
          .padStart(POSITION_DIGITS, "0");
  return { after: bound(partition), before: bound(partition + 1) };
}

const UNTIL_DIGITS = 12;
const DIGEST_DIGITS = 13;

/** The address of a replaced record: the key, the wall-clock time of its replacement, and its digest for uniqueness. */
export function historyAddress(key: Key, position: Position, until: Millis, digest: number): string {
  const hex = (number: number, digits: number) => number.toString(16).padStart(digits, "0").slice(-digits);
  return position.slice(0, POSITION_DIGITS) + key + hex(until, UNTIL_DIGITS) + hex(digest, DIGEST_DIGITS);
}

export function parseHistoryAddress(address: string): { key: Key; until: Millis } {
  const end = address.length - DIGEST_DIGITS - UNTIL_DIGITS;
  const until = Number.parseInt(address.slice(end, end + UNTIL_DIGITS), 16);
  return { key: address.slice(POSITION_DIGITS, end) as Key, until };
}
