/**
 * The latest write of each key in the journal, and reads and scans that see it in front of the stores.
 *
 * Keys are grouped by their first two characters. Addresses begin with a hash, so a scan sorts only the few of 256
 * groups that it passes. Lists need the records in the order of their keys, which is kept beside the groups.
 * Limits: those of the journal.
 */

import { keyOfRecord } from "../core/ring/address.ts";
import { type KeyRange, keysIn } from "../core/ring/key-range.ts";
import { type Entry, REMOVED } from "./journal-row.ts";
import type { RowStorage, ScanPage, ScanRange, StorageRead, StoreName } from "./ports.ts";
import { SortedKeys } from "./sorted-keys.ts";

/** What an entry weighs beside its value. */
export const ENTRY_WEIGHT = 64;

const groupOf = (key: string): string => key.slice(0, 2);

export class JournalIndex {
  weight = 0;
  readonly #behind: RowStorage;
  readonly #stores: Partial<Record<StoreName, Map<string, Map<string, Entry>>>> = {};
  readonly #recordKeys = new SortedKeys();

  constructor(behind: RowStorage) {
    this.#behind = behind;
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
    if (replaced === undefined && entry.store === "records") this.#recordKeys.add(keyOfRecord(entry.key));
    // A key that came and went within the journal leaves nothing to fold.
    if (entry.isNew && entry.length === REMOVED) this.drop(entry);
  }

  /** Does nothing if a later write has replaced the entry. */
  drop(entry: Entry): void {
    if (this.get(entry) !== entry) return;
    this.weight -= entry.length + ENTRY_WEIGHT;
    this.#stores[entry.store]!.get(groupOf(entry.key))!.delete(entry.key);
    if (entry.store === "records") this.#recordKeys.delete(keyOfRecord(entry.key));
  }

  async listKeys(range: KeyRange): Promise<readonly string[] | undefined> {
    // The journal is asked first: a key that a fold moves meanwhile is then found at least once.
    const here = this.#recordKeys.list(range);
    const behind = await this.#behind.listKeys?.(range);
    return behind && keysIn(range, [...here, ...behind]);
  }

  async read(reads: readonly StorageRead[]): Promise<(Uint8Array | undefined)[]> {
    const entries = reads.map((read) => this.get(read));
    const others = reads.filter((_, i) => entries[i] === undefined);
    const [here, behind] = await Promise.all([
      this.valuesOf(entries.filter((entry) => entry !== undefined)),
      others.length === 0 ? [] : this.#behind.read(others),
    ]);
    let [nextHere, nextBehind] = [0, 0];
    return entries.map((entry) => (entry === undefined ? behind[nextBehind++] : here[nextHere++]));
  }

  /** Copies; undefined for removals. The disk is asked in this turn, before a fold can remove the rows. */
  async valuesOf(entries: readonly Entry[]): Promise<(Uint8Array | undefined)[]> {
    const spans = entries.flatMap(({ part, at, length }) => (part.bytes ? [] : { number: part.number, at, length }));
    const values = entries.map(({ part, at, length }) =>
      length === REMOVED ? undefined : (part.bytes?.slice(at, at + length) ?? null),
    );
    const read = spans.length === 0 ? [] : await this.#behind.readBodies(spans);
    let next = 0;
    return values.map((value) => (value === null ? read[next++] : value));
  }

  async scan(store: StoreName, { after, before, countMax, bytesMax }: ScanRange): Promise<ScanPage> {
    const entries: [string, Uint8Array][] = [];
    let bytes = 0;
    for (;;) {
      // One more than fits shows whether anything is left.
      const rest = { after, before, countMax: countMax + 1 - entries.length, bytesMax: bytesMax - bytes };
      // Both sides are asked in the same turn, so that no fold moves a key in between.
      const { front, removals, end } = this.#first(store, rest);
      const [here, page] = await Promise.all([
        this.valuesOf(front),
        this.#behind.scan(store, {
          after,
          before: end ?? before,
          countMax: rest.countMax + removals,
          bytesMax: removals > 0 ? bytesMax : rest.bytesMax,
        }),
      ]);
      /** Both sides are known up to this key; undefined if to the end. */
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

  /** The first entries of the range, in order. `end` is the last of their keys if they have reached a limit. */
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
