/**
 * Indexes the latest write of each key in the journal, and overlays those writes on reads and scans of the underlying
 * stores.
 *
 * Keys are grouped by their first two characters. Addresses begin with a hash, so a scan sorts only the few of the 256
 * groups that it visits. Lists need records in key order, so a separate sorted set of record keys is kept as well.
 * Limits: the journal's limits.
 */

import { SortedList } from "../../base/sorted-list.ts";
import { keyOfRecord } from "../../core/dynamo/ring/address.ts";
import { type KeyRange, keysIn } from "../../core/dynamo/ring/key-range.ts";
import { type Entry, REMOVED } from "./journal-row.ts";
import { keysInRange } from "./keys-in-range.ts";
import type { PackedRecords } from "./packed-records.ts";
import type { RecordFilter, ScanPage, ScanRange, StorageRead, StoreName } from "./ports.ts";

/** The overhead of one indexed write, in bytes, in addition to its value. */
export const ENTRY_WEIGHT = 64;

const groupOf = (key: string): string => key.slice(0, 2);

/** Undefined for a removal, and for a value whose payload is only on the disk. */
const bytesInMemory = ({ part, at, length }: Entry): Uint8Array | undefined =>
  length === REMOVED ? undefined : part.bytes?.subarray(at, at + length);

export class JournalIndex {
  weight = 0;
  readonly #storage: PackedRecords;
  readonly #stores: Partial<Record<StoreName, Map<string, Map<string, Entry>>>> = {};
  readonly #recordKeys = new SortedList<[key: string, address: string]>();

  constructor(behind: PackedRecords) {
    this.#storage = behind;
  }

  get({ store, key }: StorageRead): Entry | undefined {
    return this.#stores[store]?.get(groupOf(key))?.get(key);
  }

  add(entry: Entry): void {
    const groups = (this.#stores[entry.store] ??= new Map<string, Map<string, Entry>>());
    const name = groupOf(entry.key);
    let group = groups.get(name);
    if (group === undefined) groups.set(name, (group = new Map<string, Entry>()));
    const replaced = group.get(entry.key);
    entry.isNew = (replaced ?? entry).isNew;
    this.weight += entry.length + (replaced === undefined ? ENTRY_WEIGHT : -replaced.length);
    group.set(entry.key, entry);
    if (replaced === undefined && entry.store === "records") this.#recordKeys.set([keyOfRecord(entry.key), entry.key]);
    // A key that was created and deleted within the journal leaves nothing to checkpoint.
    if (entry.isNew && entry.length === REMOVED) this.drop(entry);
  }

  /** Does nothing if a later write has replaced this write. */
  drop(entry: Entry): void {
    if (this.get(entry) !== entry) return;
    this.weight -= entry.length + ENTRY_WEIGHT;
    this.#stores[entry.store]!.get(groupOf(entry.key))!.delete(entry.key);
    if (entry.store === "records") this.#recordKeys.delete(keyOfRecord(entry.key));
  }

  async listKeys(range: KeyRange, filter?: RecordFilter): Promise<readonly string[] | undefined> {
    const omitsLatest = (address: string, stored?: Uint8Array): boolean => {
      const entry = this.#recordKeys.size === 0 ? undefined : this.get({ store: "records", key: address });
      const record = entry === undefined ? stored : bytesInMemory(entry);
      return record !== undefined && filter!.omits(address, record);
    };
    // Query the journal first, so that a key moved by a concurrent checkpoint is found at least once.
    const here = keysInRange(this.#recordKeys, range, filter && (([, address]) => omitsLatest(address)));
    const behind = await this.#storage.listKeys(
      range,
      filter && { omits: omitsLatest, omitsTombstones: (at) => filter.omitsTombstones(at) },
    );
    return behind && (here.length === 0 ? behind : keysIn(range, [...here, ...behind]));
  }

  /** See `Storage.peekRecord`. */
  peek(key: string, bytesMax: number): Uint8Array | undefined {
    const address = this.#recordKeys.get(key)?.[1];
    if (address === undefined) return this.#storage.peek(key);
    const entry = this.get({ store: "records", key: address });
    return entry === undefined || entry.length > bytesMax ? undefined : bytesInMemory(entry);
  }

  async read(reads: readonly StorageRead[]): Promise<(Uint8Array | undefined)[]> {
    const entries = reads.map((read) => this.get(read));
    const others = reads.filter((_, i) => entries[i] === undefined);
    const [here, behind] = await Promise.all([
      this.valuesOf(entries.filter((entry) => entry !== undefined)),
      others.length === 0 ? [] : this.#storage.read(others),
    ]);
    let [nextHere, nextBehind] = [0, 0];
    return entries.map((entry) => (entry === undefined ? behind[nextBehind++] : here[nextHere++]));
  }

  /**
   * Returns copies of the values, or undefined for deletes. The disk read is issued in this turn, before a checkpoint
   * can remove the journal entries.
   */
  async valuesOf(entries: readonly Entry[]): Promise<(Uint8Array | undefined)[]> {
    const spans = entries.flatMap(({ part, at, length }) => (part.bytes ? [] : { number: part.number, at, length }));
    const values = entries.map(({ part, at, length }) =>
      length === REMOVED ? undefined : (part.bytes?.slice(at, at + length) ?? null),
    );
    const read = spans.length === 0 ? [] : await this.#storage.readBodies(spans);
    let next = 0;
    return values.map((value) => (value === null ? read[next++] : value));
  }

  async scan(store: StoreName, { after, before, countMax, bytesMax }: ScanRange): Promise<ScanPage> {
    const entries: [string, Uint8Array][] = [];
    let bytes = 0;
    for (;;) {
      // Request one extra item to learn whether more remain.
      const rest = { after, before, countMax: countMax + 1 - entries.length, bytesMax: bytesMax - bytes };
      // Query the journal and the store in the same turn, so that no checkpoint can move a key in between.
      const { front, removals, end } = this.#first(store, rest);
      const [here, page] = await Promise.all([
        this.valuesOf(front),
        this.#storage.scan(store, {
          after,
          before: end ?? before,
          countMax: rest.countMax + removals,
          bytesMax: removals > 0 ? bytesMax : rest.bytesMax,
        }),
      ]);
      /** The results of both sources are complete up to this key; undefined if they cover the whole range. */
      const last = page.done ? end : page.entries.at(-1)![0];
      const values = new Map<string, Uint8Array | undefined>(page.entries);
      for (const [i, { key }] of front.entries()) if (key <= (last ?? before)) values.set(key, here[i]);
      for (const key of [...values.keys()].sort()) {
        const value = values.get(key);
        if (value === undefined) continue;
        bytes += value.length;
        if (entries.length > 0 && (entries.length >= countMax || bytes > bytesMax)) return { entries, done: false };
        entries.push([key, value]);
      }
      if (last === undefined) return { entries, done: true };
      after = last;
    }
  }

  /** Returns the first writes in the range, in key order. If a limit was reached, `end` is the last key returned. */
  #first(store: StoreName, range: ScanRange): { front: Entry[]; removals: number; end?: string } {
    const { after, before } = range;
    const groups = this.#stores[store];
    const lowest = groupOf(after);
    const front: Entry[] = [];
    let removals = 0;
    let bytes = 0;
    for (const name of [...(groups?.keys() ?? [])].filter((name) => name >= lowest && name < before).sort()) {
      const group = groups!.get(name)!;
      for (const key of [...group.keys()].filter((key) => key > after && key < before).sort()) {
        const entry = group.get(key)!;
        front.push(entry);
        if (entry.length === REMOVED) removals++;
        else if ((bytes += entry.length) > range.bytesMax || front.length - removals >= range.countMax)
          return { front, removals, end: key };
      }
    }
    return { front, removals };
  }
}
