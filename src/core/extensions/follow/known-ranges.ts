/**
 * Leaves out of a page the records that the follower already has, from its cache, its replica or an earlier listing.
 *
 * The follower cuts those records into short ranges of keys, and sends a digest of each. A page names the ranges that
 * match in place of their records, and the follower puts its own copies back. The result is exactly the page that would
 * have been sent, so nothing else depends on how stale or incomplete the follower's records are.
 *
 * Limits: RANGES_MAX ranges per request, each of RANGE_KEYS_MAX keys and, unless it has one record, RANGE_BYTES_MAX.
 */

import { hash52 } from "../../../base/hash52.ts";
import type { Key } from "../../dynamo/protocol/identifiers.ts";
import type { KnownRanges } from "../../dynamo/protocol/message.ts";
import { recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import { recordBytes } from "../../dynamo/replica/record-size.ts";
import { type KeyedRecord, type WantedKeys, isBeyond } from "./followed.ts";

export const RANGES_MAX = 512;
/** A relay compares ranges in memory, but a member reads them from its disk, so it is given fewer at a time. */
export const MEMBER_RANGES_MAX = 128;
/** A digest and its key take about 1% of a range of this size, and one changed key costs the whole range. */
export const RANGE_KEYS_MAX = 16;
const RANGE_BYTES_MAX = 4_096;
/** In a list of up to this many keys, a range of full size would be a large share of it. */
const SHORT_LIST = { keys: 256, rangeKeys: 4 };
const RANGES_MIN = 8;

/** A guest can write two values under one dot, so unlike a Merkle tree's digest, this one also covers the values. */
function digestOf(records: readonly KeyedRecord[]): number {
  let text = "";
  for (const { key, set } of records) {
    text += `\n${recordDigest(key, set)}`;
    for (const { at, checksum, value } of set.siblings) text += ` ${at} ${checksum} ${value?.length}`;
  }
  return hash52(text);
}

/** The follower's side of one listing. */
export class KnownRecords {
  readonly #window: WantedKeys;
  readonly #records: readonly KeyedRecord[];
  readonly #rangesMax: number;
  /** The ranges of the latest request. */
  #ranges: KeyedRecord[][] = [];

  /** `records` are in the window's order. */
  constructor(window: WantedKeys, records: readonly KeyedRecord[], rangesMax: number) {
    this.#window = window;
    this.#records = records;
    this.#rangesMax = rangesMax;
  }

  /** Describes the records after the cursor, for the next request. */
  rangesAfter(cursor: string): KnownRanges {
    const isAhead = ({ key }: KeyedRecord) => cursor === "" || isBeyond(this.#window, key, cursor);
    // A page of changed records ends early, and the digests beyond its end are wasted.
    const used = this.#ranges.filter((range) => !isAhead(range[0]!)).length;
    const countMax = cursor === "" ? this.#rangesMax : Math.min(this.#rangesMax, Math.max(RANGES_MIN, 2 * used));
    const keysMax = this.#records.length > SHORT_LIST.keys ? RANGE_KEYS_MAX : SHORT_LIST.rangeKeys;
    const ranges: KeyedRecord[][] = (this.#ranges = []);
    let [bytes, isAll] = [Infinity, true];
    for (const record of this.#records.filter(isAhead)) {
      const size = recordBytes(record.set);
      if (bytes + size > RANGE_BYTES_MAX || ranges.at(-1)!.length === keysMax) {
        isAll = ranges.length < countMax;
        if (!isAll) break;
        ranges.push([]);
        bytes = 0;
      }
      ranges.at(-1)!.push(record);
      bytes += size;
    }
    return { ranges: ranges.map((range) => ({ key: range.at(-1)!.key, digest: digestOf(range) })), isAll };
  }

  /** The records that the reply to the latest request has left out. */
  recordsIn(same: readonly number[]): KeyedRecord[] {
    return same.flatMap((at) => this.#ranges[at] ?? []);
  }
}

/** The sender's side of one page. If there are known ranges, records must be added in the window's order. */
export class PageRecords {
  readonly records: KeyedRecord[] = [];
  /** The size of `records`. */
  bytes = 0;
  readonly #window: WantedKeys;
  readonly #known: KnownRanges | undefined;
  readonly #same: number[] = [];
  /** The range that is being filled, and the index of its first record. */
  #range = 0;
  #start = 0;

  constructor(window: WantedKeys, known: KnownRanges | undefined) {
    this.#window = window;
    this.#known = known;
  }

  get same(): readonly number[] | undefined {
    return this.#same.length === 0 ? undefined : this.#same;
  }

  /** Returns the cursor of the next page if the follower has not described this key yet, although it may have it. */
  endBefore(key: Key): Key | undefined {
    const last = this.#known?.isAll === false ? this.#known.ranges.at(-1)?.key : undefined;
    return isBeyond(this.#window, key, last) ? last : undefined;
  }

  add(key: Key, set: DvvSet): void {
    const { records } = this;
    const ranges = this.#known?.ranges;
    for (; isBeyond(this.#window, key, ranges?.[this.#range]?.key); this.#range++) this.#start = records.length;
    records.push({ key, set });
    this.bytes += recordBytes(set);
    const range = ranges?.[this.#range];
    // A range ends with a record that the follower has, so it cannot match without that record.
    if (range?.key !== key || records.length - this.#start > RANGE_KEYS_MAX) return;
    if (digestOf(records.slice(this.#start)) !== range.digest) return;
    for (const known of records.splice(this.#start)) this.bytes -= recordBytes(known.set);
    this.#same.push(this.#range);
  }
}
