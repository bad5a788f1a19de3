/**
 * The stores behind a journal, with the small records packed into pages (`record-pages.ts`). The startup of a large
 * store reads only their names. A get or a short list then reads its own pages, and anything else reads all of them. A
 * page that has been read stays in memory.
 *
 * A page's name is its first key, a space, and, if it has only tombstones, the time of the latest. A list can therefore
 * pass any number of deleted keys without reading their pages.
 *
 * A record is either in a page or in a row of `records`, and one transaction moves it. Large records have rows, and so
 * do small ones beyond the budget, or from a release without pages. A small record that is read from a row is packed
 * later, so an old database is converted as it is used or scrubbed, and an interruption leaves nothing to resume.
 *
 * Only checkpoints change pages, one at a time. The pages in memory change when a commit begins. That is correct even
 * if it fails, because the journal still overlays its writes, and a record that only moves keeps its value.
 *
 * Limits: `PACKING_LIMITS`, and LOOSE_MAX records that wait to be packed.
 */

import { SortedList } from "../../base/sorted-list.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { keyOfRecord } from "../../core/dynamo/ring/address.ts";
import { type KeyRange, keysIn } from "../../core/dynamo/ring/key-range.ts";
import { deletedAt } from "../wire/record.ts";
import type { Entry } from "./journal-row.ts";
import type {
  PageWrite,
  RecordFilter,
  RowStorage,
  ScanPage,
  ScanRange,
  StorageRead,
  StorageWrite,
  StoreName,
} from "./ports.ts";
import { PAGE_BYTES, type Page, RecordPages, entriesOf, valueOf } from "./record-pages.ts";

export const PACKING_LIMITS = {
  /** A change rewrites its whole page, which pays off only for records that cost less than their rows. */
  packedRecordBytesMax: 768,
  pageBytes: PAGE_BYTES,
  /** The size of all pages, which bounds their memory and the time to read them. */
  packedBytesMax: 16 * 1_048_576,
  /** A store of this many pages is read while its node starts, so that the first list waits for no transaction. */
  preloadedPagesMax: 64,
};
const LOOSE_MAX = 65_536;
const LOOSE_PER_COMMIT = 1_024;

/** A call that needs more pages or keys than this reads all pages with one request. */
const FEW = { pages: 4, keys: 256 };

/** The writes that concern one page, and what they change on the disk. */
interface Step {
  readonly rows: readonly StorageWrite[];
  readonly pages: readonly PageWrite[];
}

const isUnread = (page: Page | undefined): page is Page => page !== undefined && page[1] === undefined;

/** Undefined if any of the records has a value. */
function latestDelete(entries: readonly Entry[]): Millis | undefined {
  let latest = 0;
  for (const entry of entries) {
    const at = deletedAt(valueOf(entry));
    if (at === undefined) return undefined;
    latest = Math.max(latest, at);
  }
  return latest;
}

export class PackedRecords {
  readonly #storage: RowStorage;
  readonly #limits: typeof PACKING_LIMITS;
  readonly #onLoose: () => void;
  #pages!: RecordPages;
  /** For each page that has only tombstones, by its first key: the time of the latest. */
  readonly #deletedAt = new Map<string, Millis>();
  /** The packed records in ring order. The first scan builds it. */
  #addresses: SortedList<string> | undefined;
  /** The addresses of small records that were read from rows. */
  readonly #loose = new Set<string>();
  /** "uncertain": a commit has failed, so the disk may have other pages than the memory. */
  #state: "listed" | "loaded" | "uncertain" = "listed";
  #loading: Promise<void> | undefined;

  /** `onLoose` is called when `hasLoose` becomes true. */
  constructor(storage: RowStorage, limits: typeof PACKING_LIMITS, onLoose: () => void) {
    this.#storage = storage;
    this.#limits = limits;
    this.#onLoose = onLoose;
    this.#setPages([]);
  }

  async open(): Promise<void> {
    const names = await this.#storage.listPages();
    this.#setPages(names.map((name) => [name]));
    if (names.length === 0) this.#state = "loaded";
    // If this read fails, the first call that needs the pages repeats it.
    else if (names.length <= this.#limits.preloadedPagesMax) this.#load().catch(() => undefined);
  }

  /** One read at a time, or the result of a second could replace pages that a commit has changed meanwhile. */
  #load(): Promise<void> {
    return (this.#loading ??= this.#storage
      .readPages()
      .then((stored) => {
        this.#setPages(stored);
        this.#addresses = undefined;
        this.#state = "loaded";
      })
      .finally(() => (this.#loading = undefined)));
  }

  async #readPage(page: Page): Promise<void> {
    const [found] = await this.#storage.readPages(this.#nameOf(page));
    // If this storage is only read, the tab that owns it may have replaced the page.
    if (found !== undefined) page[1] ??= found[1];
    else if (this.#state === "listed") await this.#load();
  }

  get hasLoose(): boolean {
    return this.#loose.size > 0;
  }

  /** Also true if the page that would have the record has not been read. */
  mayHave(read: StorageRead): boolean {
    return this.#entryAt(read) !== undefined || isUnread(this.#pageAt(read));
  }

  /** Whether a value of this length would probably go into a page. */
  takes({ store, key }: StorageRead, length: number): boolean {
    const { packedRecordBytesMax, packedBytesMax } = this.#limits;
    const isSmall = store === "records" && length <= packedRecordBytesMax && keyOfRecord(key) !== "";
    return isSmall && (this.#pages.bytes < packedBytesMax || this.mayHave({ store, key }));
  }

  /** See `Storage.peekRecord`. */
  peek(key: string): Uint8Array | undefined {
    const entry = this.#pages.entryOf(key);
    return entry && valueOf(entry);
  }

  readBodies: RowStorage["readBodies"] = (spans) => this.#storage.readBodies(spans);

  async read(reads: readonly StorageRead[]): Promise<(Uint8Array | undefined)[]> {
    if (this.#state === "listed") {
      const pages = [...new Set(reads.map((read) => this.#pageAt(read)))].filter(isUnread);
      if (pages.length > FEW.pages) await this.#load();
      else if (pages.length > 0) await Promise.all(pages.map((page) => this.#readPage(page)));
    }
    const entries = reads.map((read) => this.#entryAt(read));
    const others = reads.filter((_, i) => entries[i] === undefined);
    const rows = others.length === 0 ? [] : await this.#storage.read(others);
    others.forEach((read, i) => this.#onRow(read, rows[i]));
    let next = 0;
    return entries.map((entry) => (entry === undefined ? rows[next++] : valueOf(entry).slice()));
  }

  async listKeys(range: KeyRange, filter?: RecordFilter): Promise<readonly string[] | undefined> {
    const skips = filter && {
      page: ([first]: Page) => this.#deletedAt.has(first) && filter.omitsTombstones(this.#deletedAt.get(first)!),
      entry: (entry: Entry) => filter.omits(entry.key, valueOf(entry)),
    };
    for (let reads = 0; ; reads++) {
      const { keys, unread } = this.#pages.keysIn(range, skips);
      if (unread === undefined) {
        const rows = await this.#storage.listKeys?.(range);
        return rows && (rows.length === 0 ? keys : keysIn(range, [...keys, ...rows]));
      }
      // A short list with a high limit needs only one page too, or two if it has passed deleted keys.
      const isLong = (range.countMax > FEW.keys && keys.length > 0 && (reads > 1 || !filter)) || reads > 2 * FEW.pages;
      await (this.#loading ?? (isLong ? this.#load() : this.#readPage(unread)));
    }
  }

  async scan(store: StoreName, range: ScanRange): Promise<ScanPage> {
    if (store === "records" && this.#state === "listed") await this.#load();
    // Both sources are asked in the same turn, so that no commit can move a record in between.
    const here = store === "records" ? this.#scanPages(range) : undefined;
    const rows = await this.#storage.scan(store, range);
    for (const [key, value] of rows.entries) this.#onRow({ store, key }, value);
    if (here === undefined || here.entries.length === 0) return rows;
    const ends = [here, rows].flatMap(({ entries, done }) => (done ? [] : entries.at(-1)![0])).sort();
    const entries: ScanPage["entries"][number][] = [];
    let bytes = 0;
    for (const entry of [...new Map([...rows.entries, ...here.entries])].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const isFull = entries.length >= range.countMax || (bytes += entry[1].length) > range.bytesMax;
      if (entries.length > 0 && (isFull || entry[0] > (ends[0] ?? range.before))) return { entries, done: false };
      entries.push(entry);
    }
    return { entries, done: ends.length === 0 };
  }

  /**
   * Stores and flushes the writes of a checkpoint, of which no two have the same key. A full disk gets no further
   * packed records, and one transaction for each page, because it needs room for all that a transaction rewrites.
   */
  async commit(writes: readonly StorageWrite[], isFull: boolean): Promise<void> {
    if (this.#state !== "loaded" && writes.some(({ store }) => store === "records")) await this.#load();
    const rows: StorageWrite[] = [];
    const byPage = new Map<Page | undefined, StorageWrite[]>();
    for (const write of writes) {
      const isPacked =
        this.mayHave(write) || (!isFull && write.value !== null && this.takes(write, write.value.length));
      const page = isPacked ? this.#pages.pageFor(keyOfRecord(write.key)) : undefined;
      (isPacked ? (byPage.get(page) ?? byPage.set(page, []).get(page)!) : rows).push(write);
    }
    if (!isFull) {
      const steps = [...byPage].map(([page, own]) => this.#rewrite(page, own));
      const all = [...rows, ...steps.flatMap((step) => step.rows)];
      return this.#store({ rows: all, pages: steps.flatMap((step) => step.pages) });
    }
    await this.#store({ rows, pages: [] });
    for (const [page, own] of byPage) await this.#store(this.#rewrite(page, own));
  }

  /** Moves some records from their rows into pages. Nothing else may write to `records` meanwhile. */
  async packLoose(): Promise<void> {
    const reads = [...this.#loose].slice(0, LOOSE_PER_COMMIT).map((key) => ({ store: "records", key }) as const);
    // After a failure, the records are tried again only when they are read again.
    for (const { key } of reads) this.#loose.delete(key);
    const values = await this.#storage.read(reads);
    const writes = reads.flatMap((read, i) => {
      const value = values[i];
      return value !== undefined && this.takes(read, value.length) ? { ...read, value } : [];
    });
    if (writes.length > 0) await this.commit(writes, false);
  }

  #onRow(read: StorageRead, value: Uint8Array | undefined): void {
    if (value === undefined || this.#loose.size >= LOOSE_MAX || !this.takes(read, value.length)) return;
    if (this.#loose.add(read.key).size === 1) this.#onLoose();
  }

  async #store({ rows, pages }: Step): Promise<void> {
    try {
      await (pages.length === 0 ? this.#storage.commit(rows, "strict") : this.#storage.commit(rows, "strict", pages));
    } catch (error) {
      if (pages.length > 0) this.#state = "uncertain";
      throw error;
    }
  }

  /** Applies the writes to a page in memory, or makes the first page. */
  #rewrite(page: Page | undefined, writes: readonly StorageWrite[]): Step {
    const rows: StorageWrite[] = [];
    const packed: StorageWrite[] = [];
    for (const write of writes) {
      const before = this.#pages.entryOf(keyOfRecord(write.key));
      const removal = { ...write, value: null };
      // A key has one address, but the port does not demand that.
      if (before !== undefined && before.key !== write.key) rows.push(write);
      else if (write.value === null || write.value.length > this.#limits.packedRecordBytesMax) {
        packed.push(removal);
        this.#addresses?.delete(write.key);
        if (write.value !== null) rows.push(write);
      } else {
        packed.push(write);
        if (before !== undefined) continue;
        this.#addresses?.set(write.key);
        rows.push(removal);
      }
    }
    const pages = new Map<string, Uint8Array | null>(page && [[this.#nameOf(page), null]]);
    if (page !== undefined) this.#deletedAt.delete(page[0]);
    for (const added of this.#pages.rewrite(page, packed)) {
      const at = latestDelete(added[2]);
      if (at !== undefined) this.#deletedAt.set(added[0], at);
      pages.set(this.#nameOf(added), added[1]);
    }
    return { rows, pages: [...pages] };
  }

  #nameOf([first]: Page): string {
    return `${first} ${this.#deletedAt.get(first) ?? ""}`;
  }

  #setPages(stored: readonly (readonly [name: string, bytes?: Uint8Array])[]): void {
    this.#deletedAt.clear();
    const pages = stored.map(([name, bytes]): Page => {
      const space = name.lastIndexOf(" ");
      const first = name.slice(0, space);
      if (space < name.length - 1) this.#deletedAt.set(first, Number(name.slice(space + 1)));
      return bytes === undefined ? [first] : [first, bytes];
    });
    this.#pages = new RecordPages(pages, this.#limits.pageBytes, keyOfRecord);
  }

  #pageAt({ store, key }: StorageRead): Page | undefined {
    return store === "records" ? this.#pages.pageAt(keyOfRecord(key)) : undefined;
  }

  #entryAt({ store, key }: StorageRead): Entry | undefined {
    const entry = store === "records" ? this.#pages.entryOf(keyOfRecord(key)) : undefined;
    return entry?.key === key ? entry : undefined;
  }

  #scanPages({ after, before, countMax, bytesMax }: ScanRange): ScanPage {
    if (this.#addresses === undefined) {
      this.#addresses = new SortedList();
      for (const page of this.#pages.all()) for (const { key } of entriesOf(page)) this.#addresses.set(key);
    }
    const entries: [string, Uint8Array][] = [];
    let bytes = 0;
    for (const key of this.#addresses.between(after, before)) {
      if (key <= after || key >= before) continue;
      const value = this.peek(keyOfRecord(key))!;
      bytes += value.length;
      if (entries.length > 0 && (entries.length >= countMax || bytes > bytesMax)) return { entries, done: false };
      entries.push([key, value.slice()]);
    }
    return { entries, done: true };
  }
}
