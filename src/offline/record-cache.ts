/**
 * The records that this browser's pages have read, watched or written. The cache is not a replica: no node ever
 * receives a record from it, so it never counts toward a quorum and cannot resurrect a deleted value in the cluster.
 *
 * Limits: CACHE_RECORDS_MAX records and CACHE_BYTES_MAX bytes, with least-recently-used eviction. Each tab enforces the
 * limits for the records that it knows, and for all records when it opens.
 */

import { MalformedMessageError } from "../base/errors.ts";
import { isFileChunk } from "../core/replica/key-cache.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";
import { type DvvSet, EMPTY, equal, sync } from "../core/replica/dvvset.ts";
import type { DeviceEntry } from "../driver/device-disk.ts";
import { decodeRecord, encodeRecord } from "../wire/record.ts";
import type { DeviceWriter } from "./device-writer.ts";

export const CACHE_RECORDS_MAX = 10_000;
export const CACHE_BYTES_MAX = 16 * 2 ** 20;
const CACHED = "cache/";
/** An unchanged record that is in use is rewritten at this interval, so that its recency survives a reload. */
const USED_AGAIN_MS: Millis = 86_400_000;

/** The name of a record on the device's disk. The terminator keeps a prefix read from matching longer keys. */
export const cachedName = (key: Key): string => `${CACHED}${key}\0`;

interface Cached {
  readonly set: DvvSet;
  readonly bytes: number;
  readonly usedAt: Millis;
  /** The value of `RecordCache.tick` when nodes last confirmed the record. 0 if unconfirmed since the store opened. */
  readonly tick: number;
}

interface Saved {
  readonly record: Uint8Array;
  readonly usedAt: Millis;
}

export class RecordCache {
  /** Counts confirmations, so that a reader can tell which records are newer than its request. */
  tick = 0;
  readonly #writer: DeviceWriter;
  readonly #wall: () => Millis;
  /** Ordered from least to most recently used. */
  readonly #records = new Map<Key, Cached>();
  #bytes = 0;

  constructor(writer: DeviceWriter, wall: () => Millis) {
    this.#writer = writer;
    this.#wall = wall;
  }

  keys(): Iterable<Key> {
    return this.#records.keys();
  }

  get(key: Key): DvvSet {
    return this.#records.get(key)?.set ?? EMPTY;
  }

  isConfirmedSince(key: Key, tick: number): boolean {
    return (this.#records.get(key)?.tick ?? 0) > tick;
  }

  /** Replaces the key's record. An empty record removes the key. */
  set(key: Key, set: DvvSet, { isConfirmed = false, isAnnounced = false } = {}): void {
    const before = this.#records.get(key);
    // A few photos would evict everything else, so chunks have their own cache (`device-files.ts`).
    if (set.siblings.length === 0 || isFileChunk(key)) return this.#remove(key);
    const wall = this.#wall();
    const isSaved = before !== undefined && isIdentical(before.set, set) && wall - before.usedAt < USED_AGAIN_MS;
    const usedAt = isSaved ? before.usedAt : wall;
    if (!isSaved || isAnnounced) {
      const value = (): Saved => ({ record: encodeRecord({ set, minted: undefined }), usedAt });
      this.#writer.set(cachedName(key), { value, isAnnounced, isOptional: true });
    }
    this.#keep(key, set, usedAt, isConfirmed ? ++this.tick : (before?.tick ?? 0));
  }

  /** Merges records from the disk or from another tab. Returns the keys that have changed. */
  load(entries: readonly DeviceEntry[], isConfirmed = false): Key[] {
    const saved = entries.filter(([name, value]) => name.startsWith(CACHED) && value !== undefined);
    const changed: Key[] = [];
    for (const [name, { record, usedAt }] of (saved as [string, Saved][]).sort((a, b) => a[1].usedAt - b[1].usedAt)) {
      const key = name.slice(CACHED.length, -1) as Key;
      const before = this.#records.get(key);
      // This tab is about to delete the record.
      if (before === undefined && this.#writer.isPending(name)) continue;
      try {
        const set = sync(this.get(key), decodeRecord(record).set);
        if (!equal(set, this.get(key))) changed.push(key);
        this.#keep(key, set, usedAt, isConfirmed ? ++this.tick : (before?.tick ?? 0));
      } catch (error) {
        if (!(error instanceof MalformedMessageError)) throw error;
        this.#writer.set(name, {});
      }
    }
    return changed;
  }

  /** Deletes all records from the disk. With `isKeptInMemory`, this page continues to show them. */
  clear(isKeptInMemory = false): void {
    for (const key of [...this.#records.keys()])
      if (isKeptInMemory) this.#writer.set(cachedName(key), {});
      else this.#remove(key);
  }

  #keep(key: Key, set: DvvSet, usedAt: Millis, tick: number): void {
    const bytes = set.siblings.reduce(
      (sum, { value }) => sum + (value?.length ?? 0),
      key.length + 32 * set.clock.length,
    );
    this.#bytes += bytes - (this.#records.get(key)?.bytes ?? 0);
    this.#records.delete(key);
    this.#records.set(key, { set, bytes, usedAt, tick });
    while (this.#records.size > CACHE_RECORDS_MAX || this.#bytes > CACHE_BYTES_MAX)
      this.#remove(this.#records.keys().next().value!);
  }

  #remove(key: Key): void {
    const cached = this.#records.get(key);
    if (cached === undefined) return;
    this.#bytes -= cached.bytes;
    this.#records.delete(key);
    this.#writer.set(cachedName(key), {});
  }
}

/** Copies of one version can differ, as when a member has lowered the timestamp of a guest's write. */
function isIdentical(a: DvvSet, b: DvvSet): boolean {
  return (
    equal(a, b) &&
    a.siblings.every(({ at, checksum }, i) => at === b.siblings[i]!.at && checksum === b.siblings[i]!.checksum)
  );
}
