/**
 * The records that this page has read, watched or written, decoded and with what nodes have confirmed about them. Calls
 * and lists build on these. Behind them is the tab's storage: a whole member has every record in its replica
 * (`replica-reader.ts`), and any other tab saves what it uses (`shared-records.ts`). Those count in no quorum.
 *
 * The reply of a quorum of owners replaces a record, and any other reply is merged with it. If the ring has continued
 * without some members, a member merges even a quorum's reply, so that its page keeps the values that only they hold.
 *
 * Limits: UNSAVED_MAX records more than are saved, and as many bytes as may be saved. The least recently used go first.
 */

import { utf8Decode } from "../../base/bytes.ts";
import { MalformedMessageError } from "../../base/errors.ts";
import type { Generation } from "../../core/dynamo/horizon/horizon.ts";
import { isFileChunk } from "../../core/dynamo/replica/key-cache.ts";
import type { Key, Millis, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, equal, sync } from "../../core/dynamo/replica/dvvset.ts";
import type { DeviceEntry } from "../../host/driver/device-disk.ts";
import type { SavedRecord } from "../../host/driver/shared-runs.ts";
import { decodeRecord, encodeRecord } from "../../host/wire/record.ts";
import type { DeviceWriter } from "./device-writer.ts";
import { SAVED_LIMITS, type SharedRecords } from "./shared-records.ts";

const UNSAVED_MAX = 10_000;
/** Beyond this many saved records, those that the tab's own replica has are not saved again. */
const DUPLICATES_MAX = 1_000;
const EVICTED_AT_ONCE = 256;
/** A tab announces a record to the others under this prefix and its key, and a NUL. */
export const ANNOUNCED = "cache/";
/** An unchanged record that is in use is rewritten at this interval, so that its recency survives a reload. */
const USED_AGAIN_MS: Millis = 86_400_000;

interface Known {
  readonly set: DvvSet;
  readonly bytes: number;
  /** These two are as in `SavedRecord`. */
  readonly usedAt: Millis;
  readonly since: Generation;
  /** When this page last used the record. */
  readonly lastUse: Millis;
  /** The value of `KnownRecords.tick` when nodes last confirmed the record. 0 if unconfirmed since the store opened. */
  readonly tick: number;
  /** Whether this is the record that the tab has saved or found saved. */
  readonly isSaved: boolean;
}

const UNDATED = { usedAt: 0, since: 0, lastUse: 0, tick: 0, isSaved: false };

interface Setting {
  readonly isConfirmed?: boolean;
  readonly isAnnounced?: boolean;
  readonly since?: Generation;
  /** The outbox entry from which the other tabs can make the record themselves. */
  readonly entry?: OperationId | undefined;
}

type Announced = SavedRecord | (Omit<SavedRecord, "record"> & { readonly entry: OperationId });

interface KnownHost {
  /** The record that this outbox entry creates, if the tab has the entry. */
  recordOfEntry(key: Key, entry: OperationId): DvvSet | undefined;
  wall(): Millis;
  floor(): Generation;
  /** Whether the tab's own replica has the key. */
  isReplicated(key: Key): boolean;
  /** Whether the tab's own replica gets every record of the cluster. */
  isWhole(): boolean;
  /** Nodes have reported another record than the known one. */
  changed(key: Key, before: DvvSet, after: DvvSet): void;
}

export class KnownRecords {
  /** Counts confirmations, so that a reader can tell which records are newer than its request. */
  tick = 0;
  readonly #saved: SharedRecords;
  readonly #writer: DeviceWriter;
  readonly #host: KnownHost;
  /** Ordered from least to most recently used. */
  readonly #records = new Map<Key, Known>();
  #bytes = 0;

  constructor(saved: SharedRecords, writer: DeviceWriter, host: KnownHost) {
    this.#saved = saved;
    this.#writer = writer;
    this.#host = host;
  }

  keys(prefix = ""): Key[] {
    const keys = this.#saved.keys(prefix).filter((key) => !this.#records.has(key));
    for (const key of this.#records.keys()) if (key.startsWith(prefix)) keys.push(key);
    return keys;
  }

  get(key: Key): DvvSet {
    return this.#of(key)?.set ?? EMPTY;
  }

  isSaved(key: Key): boolean {
    return this.#saved.has(key);
  }

  isConfirmedSince(key: Key, tick: number): boolean {
    return (this.#records.get(key)?.tick ?? 0) > tick;
  }

  lastUseOf(key: Key): Millis {
    return this.#records.get(key)?.lastUse ?? 0;
  }

  sinceOf(key: Key): Generation | undefined {
    return (this.#records.get(key) ?? this.#saved.get(key))?.since;
  }

  /** Whether the record is so old that a delete of it may have been forgotten. Merging it could then bring it back. */
  isOutdated(key: Key): boolean {
    return (this.sinceOf(key) ?? Infinity) < this.#host.floor();
  }

  /** Replaces the key's record. An empty record removes the key. */
  set(key: Key, set: DvvSet, { isConfirmed = false, isAnnounced = false, since = 0, entry }: Setting = {}): void {
    const [host, before] = [this.#host, this.#of(key)];
    if (before !== undefined && !equal(before.set, set)) host.changed(key, before.set, set);
    if (set.siblings.length === 0 || isNeverKept(key, set)) return this.#remove(key);
    const [wall, wasSaved] = [host.wall(), this.#saved.has(key)];
    // What an earlier visit has saved leaves the disk once the nodes have confirmed it, because the replica has it.
    const isWanted = host.isWhole()
      ? wasSaved && (!isConfirmed || isAnnounced)
      : wasSaved || this.#saved.size < DUPLICATES_MAX || !host.isReplicated(key);
    const isSame = isWanted
      ? before !== undefined &&
        isIdentical(before.set, set) &&
        wall - before.usedAt < USED_AGAIN_MS &&
        // The next visit would otherwise review the record.
        !(before.since < host.floor() && since >= host.floor())
      : before?.set === set;
    const [usedAt, tick] = [isSame ? before!.usedAt : wall, isConfirmed ? ++this.tick : (before?.tick ?? 0)];
    const known = this.#keep(key, set, { usedAt, since, lastUse: wall, tick, isSaved: isWanted });
    if (!isWanted && wasSaved) this.#saved.set(key, undefined);
    else if (isWanted && !(isSame && wasSaved && before!.isSaved)) this.#saved.set(key, () => savedOf(known));
    if (!isAnnounced) return;
    const value = (): Announced => (entry === undefined ? savedOf(known) : { entry, usedAt, since });
    this.#writer.set(`${ANNOUNCED}${key}\0`, { value, isAnnounced, isOptional: true, isUnsaved: true });
  }

  /** Merges a record from a replica on this device, without saving it. Returns whether it has added anything. */
  addCopy(key: Key, copy: DvvSet): boolean {
    const before = this.#of(key);
    const set = before === undefined ? copy : sync(before.set, copy);
    if (set === before?.set || isNeverKept(key, set)) return false;
    // The copy is of unknown age, so it must not pass for a record that was saved just now.
    this.#keep(key, set, { ...(before ?? UNDATED), isSaved: false });
    return before === undefined || !equal(before.set, set);
  }

  /** Replaces a known record like `set`, but that does not count as a use. */
  review(key: Key, set: DvvSet, since: Generation): void {
    const before = this.#of(key)!;
    if (!equal(before.set, set)) this.#host.changed(key, before.set, set);
    if (set.siblings.length === 0 || isNeverKept(key, set)) return this.#remove(key);
    const known = this.#keep(key, set, { ...before, since, isSaved: this.#saved.has(key) });
    if (known.isSaved) this.#saved.set(key, () => savedOf(known));
  }

  /** Merges the records that another tab has announced. Returns the keys that have changed. */
  onAnnounced(entries: readonly DeviceEntry[]): Key[] {
    return entries.flatMap(([name, value]) => {
      if (!name.startsWith(ANNOUNCED) || value === undefined) return [];
      const key = name.slice(ANNOUNCED.length, -1) as Key;
      return this.#merge(key, this.#of(key), value as Announced, true) ? key : [];
    });
  }

  /** Merges what other tabs may have saved for these keys since they were decoded. Returns those that may be new. */
  reload(keys: readonly Key[]): Key[] {
    return keys.filter((key) => {
      const before = this.#records.get(key);
      return this.#saved.has(key) && (!before || this.#merge(key, before, this.#saved.get(key)!, false));
    });
  }

  /** Deletes all records from the disk. With `isKeptInMemory`, this page continues to show those that it has used. */
  clear(isKeptInMemory = false): void {
    this.#saved.clear();
    if (isKeptInMemory) return;
    this.#records.clear();
    this.#bytes = 0;
  }

  #of(key: Key): Known | undefined {
    const known = this.#records.get(key);
    const saved = known === undefined ? this.#saved.get(key) : undefined;
    if (saved === undefined) return known;
    this.#merge(key, undefined, saved, false);
    return this.#records.get(key);
  }

  /** Returns whether the record has changed. */
  #merge(key: Key, before: Known | undefined, saved: Announced, isAnnounced: boolean): boolean {
    const floor = this.#host.floor();
    if (before !== undefined && saved.since < floor && before.since >= floor) return false;
    const loaded = "entry" in saved ? this.#host.recordOfEntry(key, saved.entry) : setOf(saved.record);
    if (loaded === undefined && "record" in saved) this.#saved.set(key, undefined);
    if (loaded === undefined) return false;
    const { set: own, since: ownSince, lastUse, tick } = before ?? { ...UNDATED, set: EMPTY };
    const set = before === undefined || (saved.since >= floor && ownSince < floor) ? loaded : sync(own, loaded);
    const [isLoaded, isOwn] = [equal(set, loaded), equal(set, own)];
    const since = isLoaded ? saved.since : isOwn ? ownSince : Math.min(ownSince, saved.since);
    const isSaved = (isLoaded && !isAnnounced) || (isOwn && before?.isSaved === true);
    this.#keep(key, set, { usedAt: saved.usedAt, since, lastUse, tick: isAnnounced ? ++this.tick : tick, isSaved });
    return !isOwn;
  }

  #keep(key: Key, set: DvvSet, { usedAt, since, lastUse, tick, isSaved }: Omit<Known, "set" | "bytes">): Known {
    const known = { set, bytes: bytesOf(key, set), usedAt, since, lastUse, tick, isSaved };
    this.#drop(key);
    const countMax = UNSAVED_MAX + this.#saved.size;
    // A new iterator skips the slots of all earlier evictions, so records are evicted in batches.
    if (this.#records.size >= countMax || this.#bytes + known.bytes > SAVED_LIMITS.bytes)
      this.#evictTo(countMax - EVICTED_AT_ONCE, SAVED_LIMITS.bytes - known.bytes);
    this.#records.set(key, known);
    this.#bytes += known.bytes;
    return known;
  }

  #evictTo(count: number, bytes: number): void {
    for (const [key, known] of this.#records) {
      if (this.#records.size <= count && this.#bytes <= bytes) return;
      // The page would otherwise go back to the older record on the disk.
      if (!known.isSaved && this.#saved.has(key)) this.#saved.set(key, () => savedOf(known));
      this.#drop(key);
    }
  }

  #drop(key: Key): void {
    this.#bytes -= this.#records.get(key)?.bytes ?? 0;
    this.#records.delete(key);
  }

  #remove(key: Key): void {
    this.#drop(key);
    if (this.#saved.has(key)) this.#saved.set(key, undefined);
  }
}

function savedOf({ set, usedAt, since }: Known): SavedRecord {
  return { record: encodeRecord({ set, minted: undefined }), usedAt, since };
}

/** Undefined if the record is corrupt. */
export function setOf(record: Uint8Array): DvvSet | undefined {
  try {
    return decodeRecord(record).set;
  } catch (error) {
    if (error instanceof MalformedMessageError) return undefined;
    throw error;
  }
}

/** A few photos would evict everything else, so chunks have their own cache (`device-files.ts`). */
const isNeverKept = (key: Key, set: DvvSet): boolean => isFileChunk(key) || isUploadRecord(key, set);

function bytesOf(key: Key, { siblings, clock }: DvvSet): number {
  return siblings.reduce((sum, { value }) => sum + (value?.length ?? 0), key.length + 32 * clock.length);
}

/** Such a record is of no use offline. The value is checked too, because an application's key may look the same. */
function isUploadRecord(key: Key, { siblings }: DvvSet): boolean {
  if (!key.startsWith("/uploads/", key.indexOf("/"))) return false;
  return siblings.some(({ value }) => value !== null && /^{"format":1,.*"withdrawn":/.test(utf8Decode(value) ?? ""));
}

/** Copies of one version can differ, as when a member has lowered the timestamp of a guest's write. */
export function isIdentical(a: DvvSet, b: DvvSet): boolean {
  return (
    equal(a, b) &&
    a.siblings.every(({ at, checksum }, i) => at === b.siblings[i]!.at && checksum === b.siblings[i]!.checksum)
  );
}
