/**
 * An index of a database's records by key. Each record has one empty entry, written in the same transaction as the
 * record. With a journal, that is the checkpoint transaction, so no request waits for the index.
 *
 * The index needs no schema change, so older builds can still open the database. Its entries are stored in `meta` under
 * array keys, which sort after all strings, where older builds never look.
 *
 * However, older builds write records without index entries, so the index is trusted only while its **marker** exists.
 * The marker is stored as journal entry 1. An older build treats it as an unreadable entry and removes it at its first
 * checkpoint, and writes no record outside the journal before then.
 *
 * If the marker is missing, the index is built in the background, one page at a time. The marker records the progress,
 * so an interrupted build resumes at the next start.
 *
 * The index doubles the cost of checkpointing a new key. Requests notice that only if inserts fill the journal.
 */

import { utf8Encode } from "../../base/bytes.ts";
import { keyOfRecord } from "../../core/dynamo/ring/address.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";
import { pageClock } from "./page-clock.ts";

export const BUILD_PAGE_KEYS = 256;
const BUILD_PAUSE_MS = 20;
/** Retry delay after a failure, such as a full disk. */
const BUILD_AGAIN_MS = 30_000;
/** The marker is this prefix followed by the last indexed address, or by BUILT. */
const MARKER = "tabring key index 1:";
const BUILT = "built";

export interface IndexedDatabase {
  /** Makes one request in a transaction of its own. */
  read<Result>(store: "records" | "meta" | "journal", ask: (source: IDBObjectStore) => IDBRequest): Promise<Result>;
  write(store: "meta" | "journal", change: (target: IDBObjectStore) => void): Promise<void>;
  /** The first `count` keys of a range of `meta`, descending. */
  lastKeys(range: IDBKeyRange, count: number): Promise<IDBValidKey[]>;
}

/** Adds the entry of a record to `meta`, or removes it. */
export function writeEntry(meta: IDBObjectStore, address: string, exists: boolean): void {
  if (exists) meta.put(0, [keyOfRecord(address)]);
  else meta.delete([keyOfRecord(address)]);
}

export function isMarker(row: Uint8Array): boolean {
  return new TextDecoder().decode(row.subarray(0, MARKER.length)) === MARKER;
}

export class KeyIndex {
  /** True if journal entry 1 is a real entry from an older build. The marker must wait until it is checkpointed. */
  isRowTaken = false;
  readonly #database: IndexedDatabase;
  readonly #markerKey: number;
  #progress = "";
  #firstPage: Promise<void> | undefined;
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;

  constructor(database: IndexedDatabase, markerKey: number) {
    this.#database = database;
    this.#markerKey = markerKey;
  }

  async open(slicesPerSecond: () => number): Promise<void> {
    const row = await this.#database.read<Uint8Array | undefined>("journal", (rows) => rows.get(this.#markerKey));
    if (row !== undefined && isMarker(row)) this.#progress = new TextDecoder().decode(row).slice(MARKER.length);
    else this.isRowTaken = row !== undefined;
    if (this.#progress !== BUILT) this.#firstPage = this.#build(slicesPerSecond);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }

  /** Resolves with undefined while the index is being built. */
  async list({ from, before, reverse, countMax }: KeyRange): Promise<string[] | undefined> {
    // One page is enough for a new or small database.
    await this.#firstPage;
    if (this.#progress !== BUILT) return undefined;
    if (from >= before) return [];
    const range = IDBKeyRange.bound([from], [before], false, true);
    const entries = await (reverse
      ? this.#database.lastKeys(range, countMax)
      : this.#database.read<IDBValidKey[]>("meta", (meta) => meta.getAllKeys(range, countMax)));
    return entries.map((entry) => (entry as [string])[0]);
  }

  onRowFreed(): void {
    this.isRowTaken = false;
    // A failure is harmless: without the marker, the next start rebuilds the index.
    this.#mark().catch(() => undefined);
  }

  async #build(slicesPerSecond: () => number): Promise<void> {
    let pauseMs = BUILD_AGAIN_MS;
    try {
      await this.#indexPage();
      pauseMs = BUILD_PAUSE_MS + 1_000 / slicesPerSecond();
    } catch {
      // Retry later. Until then, lists work without the index (`key-listing.ts`).
    }
    if (this.#progress !== BUILT && !this.#isClosed)
      this.#cancelTimer = pageClock.after(pauseMs, () => void this.#build(slicesPerSecond));
  }

  async #indexPage(): Promise<void> {
    const after = this.#progress;
    // An older build may have removed records since their entries were written.
    if (after === "") await this.#database.write("meta", (meta) => meta.delete(IDBKeyRange.lowerBound([])));
    const addresses = await this.#database.read<string[]>("records", (records) =>
      records.getAllKeys(IDBKeyRange.lowerBound(after, true), BUILD_PAGE_KEYS),
    );
    if (addresses.length > 0)
      await this.#database.write("meta", (meta) => addresses.forEach((address) => writeEntry(meta, address, true)));
    this.#progress = addresses[BUILD_PAGE_KEYS - 1] ?? BUILT;
    await this.#mark();
  }

  async #mark(): Promise<void> {
    const marker = utf8Encode(MARKER + this.#progress).slice();
    if (!this.isRowTaken) await this.#database.write("journal", (rows) => rows.put(marker, this.#markerKey));
  }
}
