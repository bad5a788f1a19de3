/**
 * An index of a database's records by key. Each record has one empty entry, written in the same transaction as the
 * record. With a journal, that is the checkpoint transaction, so no request waits for the index.
 *
 * The entries are stored in `meta` under array keys, which sort after all strings, so no scan of that store meets them.
 *
 * An upgraded database has records without entries. Its index is built in the background, one page at a time. The
 * progress is stored, so an interrupted build resumes at the next start.
 *
 * The index doubles the cost of checkpointing a new key. Requests notice that only if inserts fill the journal.
 */

import { keyOfRecord } from "../../core/dynamo/ring/address.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";
import { pageClock } from "./page-clock.ts";

export const BUILD_PAGE_KEYS = 256;
const BUILD_PAUSE_MS = 20;
/** Retry delay after a failure, such as a full disk. */
const BUILD_AGAIN_MS = 30_000;
/** The name of the progress in the store `identity`. Its value is the last indexed address, or BUILT. */
const PROGRESS = "keyIndex";
const BUILT = "built";

export interface IndexedDatabase {
  /** Makes one request in a transaction of its own. */
  read<Result>(store: "records" | "meta" | "identity", ask: (source: IDBObjectStore) => IDBRequest): Promise<Result>;
  write(store: "meta" | "identity", change: (target: IDBObjectStore) => void): Promise<void>;
  /** The first `count` keys of a range of `meta`, descending. */
  lastKeys(range: IDBKeyRange, count: number): Promise<IDBValidKey[]>;
}

/** Adds the entry of a record to `meta`, or removes it. */
export function writeEntry(meta: IDBObjectStore, address: string, exists: boolean): void {
  if (exists) meta.put(0, [keyOfRecord(address)]);
  else meta.delete([keyOfRecord(address)]);
}

export class KeyIndex {
  readonly #database: IndexedDatabase;
  #progress = "";
  #firstPage: Promise<void> | undefined;
  /** While all records are in pages, a list need not wait for a transaction. */
  #isEmpty = false;
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;

  constructor(database: IndexedDatabase) {
    this.#database = database;
  }

  async open(slicesPerSecond: () => number): Promise<void> {
    this.#isEmpty = true;
    const [progress = "", entry] = await Promise.all([
      this.#database.read<string | undefined>("identity", (store) => store.get(PROGRESS)),
      this.#database.read<unknown>("meta", (meta) => meta.getKey(IDBKeyRange.lowerBound([]))),
    ]);
    this.#progress = progress;
    if (entry !== undefined) this.#isEmpty = false;
    if (this.#progress !== BUILT) this.#firstPage = this.#build(slicesPerSecond);
  }

  /** Must be called before a transaction adds an entry. */
  onEntry(): void {
    this.#isEmpty = false;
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
    if (from >= before || this.#isEmpty) return [];
    const range = IDBKeyRange.bound([from], [before], false, true);
    const entries = await (reverse
      ? this.#database.lastKeys(range, countMax)
      : this.#database.read<IDBValidKey[]>("meta", (meta) => meta.getAllKeys(range, countMax)));
    return entries.map((entry) => (entry as [string])[0]);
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
    // Entries without a recorded progress cannot be trusted, because their records may be gone.
    if (after === "") await this.#database.write("meta", (meta) => meta.delete(IDBKeyRange.lowerBound([])));
    const addresses = await this.#database.read<string[]>("records", (records) =>
      records.getAllKeys(IDBKeyRange.lowerBound(after, true), BUILD_PAGE_KEYS),
    );
    if (addresses.length > 0) {
      this.onEntry();
      await this.#database.write("meta", (meta) => addresses.forEach((address) => writeEntry(meta, address, true)));
    }
    this.#progress = addresses[BUILD_PAGE_KEYS - 1] ?? BUILT;
    await this.#database.write("identity", (store) => store.put(this.#progress, PROGRESS));
  }
}
