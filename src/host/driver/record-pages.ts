/**
 * Records packed into pages in key order, in memory. IndexedDB charges for each row, so a list of a thousand small
 * records costs about as much as a dozen pages. A page has the format of a journal entry's header (`journal-row.ts`).
 * Its owner stores it: a node in `packed-records.ts`, and any other tab in `shared-records.ts`.
 *
 * Limit: pages are split but never merged.
 */

import { SortedList, lowerBound } from "../../base/sorted-list.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";
import { type Entry, decodeRow, encodeRow } from "./journal-row.ts";
import type { StorageWrite } from "./ports.ts";

export const PAGE_BYTES = 16_384;

/** A page is read and decoded when it is first needed. */
export type Page = [first: string, bytes?: Uint8Array, entries?: readonly Entry[]];

/** What a listing leaves out. */
interface Skips {
  page(page: Page): boolean;
  entry(entry: Entry): boolean;
}

export const entriesOf = (page: Page): readonly Entry[] => (page[1] ? (page[2] ??= decodeRow(0, page[1]).entries) : []);
export const valueOf = ({ part, at, length }: Entry): Uint8Array => part.bytes!.subarray(at, at + length);
/** A page has its directory twice. */
const bytesOf = ({ key, value }: StorageWrite): number => 2 * (key.length + 9) + value!.length;

export class RecordPages {
  /** The size of the pages that were added with their bytes. */
  bytes = 0;
  readonly #pageBytes: number;
  readonly #keyOf: (name: string) => string;
  readonly #pages = new SortedList<Page>();
  /** The result of the last search. A list asks for one key after another. */
  #last: { readonly entries: readonly Entry[]; at: number } | undefined;

  /** The pages must not overlap. `keyOf` takes the name under which a record is written, and gives its key. */
  constructor(pages: Iterable<Page>, pageBytes = PAGE_BYTES, keyOf = (name: string) => name) {
    this.#pageBytes = pageBytes;
    this.#keyOf = keyOf;
    for (const page of pages) this.#add(page);
  }

  all(): Page[] {
    return this.#pages.all();
  }

  /** The only page that can have the key. */
  pageAt(key: string): Page | undefined {
    return this.#pages.atOrBefore(key);
  }

  /** The page that a write of the key changes. Undefined if there is no page yet. */
  pageFor(key: string): Page | undefined {
    return this.pageAt(key) ?? this.#pages.first;
  }

  entryOf(key: string): Entry | undefined {
    const next = this.#last?.entries[++this.#last.at];
    if (next !== undefined && this.#keyOf(next.key) === key) return next;
    const page = this.pageAt(key);
    if (page === undefined) return undefined;
    const entries = entriesOf(page);
    this.#last = { entries, at: lowerBound(entries, (each) => this.#keyOf(each.key) < key) };
    const entry = entries[this.#last.at];
    return entry !== undefined && this.#keyOf(entry.key) === key ? entry : undefined;
  }

  /** Stops at the first page that has not been read. */
  keysIn({ from, before, reverse, countMax }: KeyRange, skips?: Skips): { keys: string[]; unread?: Page } {
    const keys: string[] = [];
    for (const page of this.#pages.between(this.pageFor(from)?.[0] ?? from, before, reverse)) {
      if (skips?.page(page) === true) continue;
      if (keys.length < countMax && page[1] === undefined) return { keys, unread: page };
      for (const entry of reverse ? [...entriesOf(page)].reverse() : entriesOf(page)) {
        const key = this.#keyOf(entry.key);
        if (keys.length < countMax && key >= from && key < before && skips?.entry(entry) !== true) keys.push(key);
      }
      if (keys.length >= countMax) break;
    }
    return { keys };
  }

  /** Applies the writes to the page that `pageFor` gives for all their keys. Returns the pages that replace it. */
  rewrite(page: Page | undefined, writes: readonly StorageWrite[]): Required<Page>[] {
    const records = new Map<string, StorageWrite>();
    for (const entry of page ? entriesOf(page) : [])
      records.set(this.#keyOf(entry.key), { store: "records", key: entry.key, value: valueOf(entry) });
    for (const write of writes)
      if (write.value === null) records.delete(this.#keyOf(write.key));
      else records.set(this.#keyOf(write.key), write);
    this.#last = undefined;
    if (page !== undefined) {
      this.#pages.delete(page[0]);
      this.bytes -= page[1]!.length;
    }
    return this.#split([...records.keys()].sort().map((key) => records.get(key)!)).map((part) => {
      const { head, entries } = encodeRow(0, part, Infinity);
      const added: Required<Page> = [this.#keyOf(part[0]!.key), head, entries];
      this.#add(added);
      return added;
    });
  }

  /** Cuts records into pages of about equal size. A large record is alone, so that its neighbours stay cheap. */
  #split(records: readonly StorageWrite[]): StorageWrite[][] {
    const isLarge = (record: StorageWrite): boolean => bytesOf(record) > this.#pageBytes;
    const total = records.reduce((sum, record) => sum + (isLarge(record) ? 0 : bytesOf(record)), 0);
    const share = total / Math.ceil(total / this.#pageBytes);
    const parts: StorageWrite[][] = [];
    let [bytes, shares] = [0, 0];
    records.forEach((record, i) => {
      const isFull = !isLarge(record) && bytes >= shares * share;
      if (i === 0 || isFull || isLarge(record) || isLarge(records[i - 1]!)) parts.push([]);
      if (isFull) shares++;
      if (!isLarge(record)) bytes += bytesOf(record);
      parts.at(-1)!.push(record);
    });
    return parts;
  }

  #add(page: Page): void {
    this.#pages.set(page);
    this.bytes += page[1]?.length ?? 0;
  }
}
