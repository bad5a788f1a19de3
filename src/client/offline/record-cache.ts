/**
 * The records that this browser's pages have read, watched or written. The cache is not a replica: no node ever
 * receives a record from it, so it never counts toward a quorum and cannot resurrect a deleted value in the cluster.
 *
 * A whole member's replica has every record, so it caches records only in memory (`replica-reader.ts`).
 *
 * Limits: CACHE_RECORDS_MAX records and CACHE_BYTES_MAX bytes, with least-recently-used eviction. Each tab enforces the
 * limits for the records that it knows, and for all records once it has read them (`cache-reader.ts`).
 *
 * The reply of a quorum of owners replaces the cached record, and any other reply is merged with it. If the ring has
 * continued without some members, a member merges even a quorum's reply, so that its page keeps the values that only
 * they hold.
 */

import { utf8Decode } from "../../base/bytes.ts";
import { MalformedMessageError } from "../../base/errors.ts";
import type { Generation } from "../../core/dynamo/horizon/horizon.ts";
import { isFileChunk } from "../../core/dynamo/replica/key-cache.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, equal, sync } from "../../core/dynamo/replica/dvvset.ts";
import { type DeviceEntry, UNREAD } from "../../host/driver/device-disk.ts";
import { decodeRecord, encodeRecord } from "../../host/wire/record.ts";
import type { DeviceWriter } from "./device-writer.ts";

export const CACHE_RECORDS_MAX = 10_000;
export const CACHE_BYTES_MAX = 16 * 2 ** 20;
/** Beyond this many records, those that the tab's own replica has are cached only in memory. */
const DUPLICATES_MAX = 1_000;
const EVICTED_AT_ONCE = 256;
export const CACHED = "cache/";
/** An unchanged record that is in use is rewritten at this interval, so that its recency survives a reload. */
const USED_AGAIN_MS: Millis = 86_400_000;

/** The name of a record on the device's disk. The terminator keeps a prefix read from matching longer keys. */
export const cachedName = (key: Key): string => `${CACHED}${key}\0`;

const keyOf = (name: string): Key => name.slice(CACHED.length, -1) as Key;

interface Cached {
  readonly set: DvvSet;
  readonly bytes: number;
  readonly usedAt: Millis;
  /** The value of `RecordCache.tick` when nodes last confirmed the record. 0 if unconfirmed since the store opened. */
  readonly tick: number;
  readonly isOnDisk: boolean;
  /** The generation in which nodes last had all of the record. */
  readonly since: Generation;
}

interface Saved {
  readonly record: Uint8Array;
  readonly usedAt: Millis;
  readonly since: Generation;
}

interface CacheHost {
  wall(): Millis;
  floor(): Generation;
  /** Whether the tab's own replica has the key. */
  isReplicated(key: Key): boolean;
  /** Whether the tab's own replica gets every record of the cluster. */
  isWhole(): boolean;
  /** A record is being saved. */
  grown(): void;
  /** Nodes have reported another record than the cached one. */
  changed(key: Key, before: DvvSet, after: DvvSet): void;
}

export class RecordCache {
  /** Counts confirmations, so that a reader can tell which records are newer than its request. */
  tick = 0;
  /** The keys whose records are on the disk, but not in memory yet. `get` knows nothing about them. */
  readonly unread = new Set<Key>();
  readonly #writer: DeviceWriter;
  readonly #host: CacheHost;
  /** Ordered from least to most recently used. */
  readonly #records = new Map<Key, Cached>();
  #bytes = 0;

  constructor(writer: DeviceWriter, host: CacheHost) {
    this.#writer = writer;
    this.#host = host;
  }

  keys(): Iterable<Key> {
    return this.#records.keys();
  }

  get(key: Key): DvvSet {
    return this.#records.get(key)?.set ?? EMPTY;
  }

  isSaved(key: Key): boolean {
    return this.#records.get(key)?.isOnDisk === true || this.unread.has(key);
  }

  isConfirmedSince(key: Key, tick: number): boolean {
    return (this.#records.get(key)?.tick ?? 0) > tick;
  }

  /** When a tab of this device last saved the record, by the device's own clock. */
  savedAt(key: Key): Millis {
    return this.#records.get(key)?.usedAt ?? 0;
  }

  sinceOf(key: Key): Generation | undefined {
    return this.#records.get(key)?.since;
  }

  /** Whether the record is so old that a delete of it may have been forgotten. Merging it could then bring it back. */
  isOutdated(key: Key): boolean {
    return (this.sinceOf(key) ?? Infinity) < this.#host.floor();
  }

  /** Replaces the key's record. An empty record removes the key. */
  set(key: Key, set: DvvSet, { isConfirmed = false, isAnnounced = false, since = 0 } = {}): void {
    const before = this.#records.get(key);
    if (before !== undefined && !equal(before.set, set)) this.#host.changed(key, before.set, set);
    // A few photos would evict everything else, so chunks have their own cache (`device-files.ts`).
    if (set.siblings.length === 0 || isFileChunk(key) || isUploadRecord(key, set)) return this.#remove(key);
    if (this.#host.isWhole() && (isConfirmed || !this.isSaved(key)))
      return this.#setInMemory(key, set, isConfirmed, isAnnounced, since);
    const wall = this.#host.wall();
    const isSame = before?.isOnDisk === true && isIdentical(before.set, set) && wall - before.usedAt < USED_AGAIN_MS;
    // The next visit would otherwise review the record.
    const isSaved = isSame && !(this.isOutdated(key) && since >= this.#host.floor());
    const usedAt = isSaved ? before.usedAt : wall;
    // A row in IndexedDB costs more than the rest of a write. For the next visit, leaving it out is like an eviction.
    const isOnDisk =
      this.unread.delete(key) ||
      before?.isOnDisk === true ||
      this.#records.size + this.unread.size < DUPLICATES_MAX ||
      !this.#host.isReplicated(key);
    if (isOnDisk && !isSaved) this.#host.grown();
    if ((isOnDisk && !isSaved) || isAnnounced) this.#save(key, { set, usedAt, isOnDisk, since }, isAnnounced);
    this.#keep(key, set, { usedAt, tick: isConfirmed ? ++this.tick : (before?.tick ?? 0), isOnDisk, since });
  }

  /** A record that an earlier visit has saved leaves the disk, now that the nodes have confirmed it. */
  #setInMemory(key: Key, set: DvvSet, isConfirmed: boolean, isAnnounced: boolean, since: Generation): void {
    const before = this.#records.get(key);
    const isOnDisk = this.isSaved(key) && isAnnounced;
    if (this.isSaved(key) && !isOnDisk) this.#writer.set(cachedName(key), {});
    this.unread.delete(key);
    const usedAt = before?.set === set ? before.usedAt : this.#host.wall();
    if (isAnnounced) this.#save(key, { set, usedAt, isOnDisk, since }, true);
    this.#keep(key, set, { usedAt, tick: isConfirmed ? ++this.tick : (before?.tick ?? 0), isOnDisk, since });
  }

  /** Merges a record from a replica on this device, without saving it. Returns whether it has added anything. */
  addCopy(key: Key, copy: DvvSet): boolean {
    const before = this.#records.get(key);
    const set = before === undefined ? copy : sync(before.set, copy);
    if (set === before?.set || this.unread.has(key) || isFileChunk(key) || isUploadRecord(key, set)) return false;
    // The copy is of unknown age, so it must not pass for a record that was saved just now.
    this.#keep(key, set, before ?? { usedAt: 0, tick: 0, isOnDisk: false, since: 0 });
    return before === undefined || !equal(before.set, set);
  }

  /** Replaces a cached record like `set`, but leaves it in its place in the order of use. */
  review(key: Key, set: DvvSet, since: Generation): void {
    const before = this.#records.get(key)!;
    if (!equal(before.set, set)) this.#host.changed(key, before.set, set);
    if (set.siblings.length === 0 || isUploadRecord(key, set)) return this.#remove(key);
    const cached = { ...before, set, bytes: bytesOf(key, set), since };
    if (cached.isOnDisk) this.#save(key, cached, false);
    this.#bytes += cached.bytes - before.bytes;
    this.#records.set(key, cached);
    this.#evict();
  }

  /** Takes the result of reading the unread records whose names begin with `prefix`. Returns their keys. */
  loadUnread(prefix: string, entries: readonly DeviceEntry[]): Key[] {
    const wanted = new Set([...this.unread].filter((key) => cachedName(key).startsWith(prefix)));
    for (const key of wanted) this.unread.delete(key);
    // The records that no caller has asked for are less recently used than all others.
    const recent = prefix === CACHED ? [...this.#records] : [];
    for (const [key] of recent) this.#records.delete(key);
    const keys = this.load(entries.filter(([name]) => wanted.has(keyOf(name))));
    for (const [key, cached] of recent) this.#records.set(key, cached);
    this.#evict();
    return keys;
  }

  /** Merges records from the disk or from another tab. Returns the keys that have changed. */
  load(entries: readonly DeviceEntry[], isConfirmed = false): Key[] {
    const saved = entries.filter(([name, value]) => {
      if (!name.startsWith(CACHED) || value === undefined) return false;
      if (value === UNREAD && !this.#records.has(keyOf(name))) this.unread.add(keyOf(name));
      return value !== UNREAD;
    });
    const changed: Key[] = [];
    const floor = this.#host.floor();
    for (const [name, value] of (saved as [string, Saved][]).sort((a, b) => a[1].usedAt - b[1].usedAt)) {
      const { record, usedAt, since: savedSince } = value;
      const key = keyOf(name);
      this.unread.delete(key);
      const before = this.#records.get(key);
      // This tab is about to delete the record.
      if (before === undefined && this.#writer.isPending(name)) continue;
      if (before !== undefined && savedSince < floor && before.since >= floor) continue;
      try {
        const loaded = decodeRecord(record).set;
        const set = savedSince >= floor && this.isOutdated(key) ? loaded : sync(this.get(key), loaded);
        const own = before?.since ?? savedSince;
        const since = equal(set, loaded) ? savedSince : equal(set, this.get(key)) ? own : Math.min(own, savedSince);
        if (!equal(set, this.get(key))) changed.push(key);
        const tick = isConfirmed ? ++this.tick : (before?.tick ?? 0);
        // A whole member announces its writes without saving them.
        const isOnDisk = !isConfirmed || !this.#host.isWhole() || before?.isOnDisk === true;
        this.#keep(key, set, { usedAt, tick, isOnDisk, since });
      } catch (error) {
        if (!(error instanceof MalformedMessageError)) throw error;
        this.#writer.set(name, {});
      }
    }
    return changed;
  }

  /** Deletes all records from the disk. With `isKeptInMemory`, this page continues to show them. */
  clear(isKeptInMemory = false): void {
    for (const key of [...this.unread]) this.#remove(key);
    for (const key of [...this.#records.keys()])
      if (isKeptInMemory) this.#writer.set(cachedName(key), {});
      else this.#remove(key);
  }

  #save(key: Key, { set, usedAt, isOnDisk, since }: Omit<Cached, "bytes" | "tick">, isAnnounced: boolean): void {
    const value = (): Saved => ({ record: encodeRecord({ set, minted: undefined }), usedAt, since });
    this.#writer.set(cachedName(key), { value, isAnnounced, isOptional: true, isUnsaved: !isOnDisk });
  }

  #keep(key: Key, set: DvvSet, { usedAt, tick, isOnDisk, since }: Omit<Cached, "set" | "bytes">): void {
    const bytes = bytesOf(key, set);
    this.#bytes += bytes - (this.#records.get(key)?.bytes ?? 0);
    this.#records.delete(key);
    this.#records.set(key, { set, bytes, usedAt, tick, isOnDisk, since });
    this.#evict();
  }

  #evict(): void {
    if (this.#records.size <= CACHE_RECORDS_MAX && this.#bytes <= CACHE_BYTES_MAX) return;
    // A new iterator skips the slots of all earlier evictions, so records that cost no write are evicted in batches.
    for (const [key, { bytes, isOnDisk }] of this.#records) {
      const countMax = isOnDisk ? CACHE_RECORDS_MAX : CACHE_RECORDS_MAX - EVICTED_AT_ONCE;
      if (this.#records.size <= countMax && this.#bytes <= CACHE_BYTES_MAX) return;
      if (isOnDisk) this.#remove(key);
      else if (this.#records.delete(key)) this.#bytes -= bytes;
    }
  }

  #remove(key: Key): void {
    const cached = this.#records.get(key);
    if (cached === undefined && !this.unread.delete(key)) return;
    this.#bytes -= cached?.bytes ?? 0;
    this.#records.delete(key);
    this.#writer.set(cachedName(key), {});
  }
}

function bytesOf(key: Key, { siblings, clock }: DvvSet): number {
  return siblings.reduce((sum, { value }) => sum + (value?.length ?? 0), key.length + 32 * clock.length);
}

/** Such a record is of no use offline. The value is checked too, because an application's key may look the same. */
function isUploadRecord(key: Key, { siblings }: DvvSet): boolean {
  if (!key.startsWith("/uploads/", key.indexOf("/"))) return false;
  return siblings.some(({ value }) => value !== null && /^{"format":1,.*"withdrawn":/.test(utf8Decode(value) ?? ""));
}

/** Copies of one version can differ, as when a member has lowered the timestamp of a guest's write. */
function isIdentical(a: DvvSet, b: DvvSet): boolean {
  return (
    equal(a, b) &&
    a.siblings.every(({ at, checksum }, i) => at === b.siblings[i]!.at && checksum === b.siblings[i]!.checksum)
  );
}
