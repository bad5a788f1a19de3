/**
 * An in-memory disk, used by nodes without persistent storage, and by tests.
 *
 * `MemoryDisk` holds the data, and `MemoryStorage` is one open handle to it. A test restarts a node by opening a second
 * storage over the same disk. Commits are applied in call order, in a later microtask, so that no write is visible
 * immediately, as on a real disk.
 *
 * Limits: `bytesMax` for all keys and values (256 MiB by default), and 65,536 pending commits. Commits beyond either
 * limit are rejected with a `StorageError`.
 */

import { StorageError } from "../../base/errors.ts";
import { SortedList } from "../../base/sorted-list.ts";
import { keyOfRecord } from "../../core/dynamo/ring/address.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";
import { keysInRange } from "./keys-in-range.ts";
import type {
  Durability,
  RecordFilter,
  ScanPage,
  ScanRange,
  Storage,
  StorageRead,
  StorageWrite,
  StoreName,
} from "./ports.ts";

export type { ScanPage, ScanRange };

export const STORE_NAMES: readonly StoreName[] = ["records", "hints", "meta", "leaves", "history"];

const DISK_BYTES_MAX = 256 * 1_048_576;
const PENDING_COMMITS_MAX = 65_536;

/** A map from string to bytes that can be scanned in the order of UTF-16 code units. */
export class SortedBytes {
  readonly #values = new Map<string, Uint8Array>();
  readonly #keys = new SortedList<string>();

  get size(): number {
    return this.#values.size;
  }

  get(key: string): Uint8Array | undefined {
    return this.#values.get(key);
  }

  set(key: string, value: Uint8Array): void {
    const { size } = this.#values;
    if (this.#values.set(key, value).size > size) this.#keys.set(key);
  }

  delete(key: string): void {
    if (this.#values.delete(key)) this.#keys.delete(key);
  }

  keys(): readonly string[] {
    return this.#keys.all();
  }

  /**
   * Like {@link Storage.scan}, but returns the stored values, not copies. `bytesMax` limits the values; only the
   * first entry may exceed it.
   */
  scan(range: ScanRange): ScanPage {
    const entries: (readonly [string, Uint8Array])[] = [];
    let bytes = 0;
    for (const key of this.#keys.between(range.after, range.before)) {
      if (key === range.after || key === range.before) continue;
      const value = this.#values.get(key)!;
      bytes += value.length;
      const isFull = entries.length >= range.countMax || bytes > range.bytesMax;
      if (entries.length > 0 && isFull) return { entries, done: false };
      entries.push([key, value]);
    }
    return { entries, done: true };
  }
}

/** The size of an entry: two bytes for each UTF-16 unit of its key, and its value. */
export function storedBytes(key: string, value: Uint8Array | undefined): number {
  return value === undefined ? 0 : 2 * key.length + value.length;
}

/** The contents of a disk, which outlive the storages opened over it. */
export class MemoryDisk {
  readonly stores: Readonly<Record<StoreName, SortedBytes>> = {
    records: new SortedBytes(),
    hints: new SortedBytes(),
    meta: new SortedBytes(),
    leaves: new SortedBytes(),
    history: new SortedBytes(),
  };
  /** The index of `records` by key. */
  readonly recordKeys = new SortedList<string>();
  readonly #addresses = new Map<string, string>();
  bytes = 0;

  apply(writes: readonly StorageWrite[]): void {
    for (const { store, key, value } of writes) {
      const map = this.stores[store];
      const before = map.get(key);
      this.bytes += storedBytes(key, value ?? undefined) - storedBytes(key, before);
      if (value === null) map.delete(key);
      else map.set(key, value);
      if (store !== "records") continue;
      const name = keyOfRecord(key);
      if (value === null) {
        this.recordKeys.delete(name);
        this.#addresses.delete(name);
      } else if (before === undefined) {
        this.recordKeys.set(name);
        this.#addresses.set(name, key);
      }
    }
  }

  listKeys(range: KeyRange, filter?: RecordFilter): string[] {
    const omits = (key: string): boolean => {
      const address = this.#addresses.get(key) ?? "";
      const record = this.stores.records.get(address);
      return record !== undefined && filter!.omits(address, record);
    };
    return keysInRange(this.recordKeys, range, filter && omits);
  }

  /** An upper bound on the disk's size while `writes` are applied. Values that will be replaced still count. */
  bytesAfter(writes: readonly StorageWrite[]): number {
    let bytes = this.bytes;
    for (const { key, value } of writes) bytes += storedBytes(key, value ?? undefined);
    return bytes;
  }
}

export class MemoryStorage implements Storage {
  readonly takesViews = true;
  readonly disk: MemoryDisk;
  readonly #bytesMax: number;
  #state: "new" | "open" | "closed" = "new";
  #pendingCommits = 0;
  /** How many commits were durable, and how many of them were strict. */
  readonly counts = { commits: 0, strict: 0, reads: 0, scans: 0 };

  constructor(options: { readonly disk?: MemoryDisk; readonly bytesMax?: number } = {}) {
    this.disk = options.disk ?? new MemoryDisk();
    this.#bytesMax = options.bytesMax ?? DISK_BYTES_MAX;
  }

  async open(): Promise<void> {
    if (this.#state === "closed") throw closedError();
    this.#state = "open";
  }

  async read(reads: readonly StorageRead[]): Promise<(Uint8Array | undefined)[]> {
    if (this.#state !== "open") throw closedError();
    this.counts.reads++;
    return reads.map(({ store, key }) => this.disk.stores[store].get(key)?.slice());
  }

  async commit(writes: readonly StorageWrite[], durability: Durability): Promise<void> {
    if (this.#state !== "open") throw closedError();
    if (this.#pendingCommits >= PENDING_COMMITS_MAX)
      throw new StorageError(
        `${PENDING_COMMITS_MAX} commits are already pending. This commit was not written. Retry when some finish.`,
      );
    const copies = writes.map((write) => ({
      ...write,
      value: write.value === null ? null : new Uint8Array(write.value),
    }));
    this.#pendingCommits++;
    await Promise.resolve();
    this.#pendingCommits--;
    if (this.disk.bytesAfter(copies) > this.#bytesMax)
      throw new StorageError(
        `The memory store is full: the limit is ${this.#bytesMax} bytes. This commit was not written; ` +
          "acknowledged writes are safe. Delete data, or raise `bytesMax`.",
      );
    this.disk.apply(copies);
    this.counts.commits++;
    if (durability === "strict") this.counts.strict++;
  }

  async scan(store: StoreName, range: ScanRange): Promise<ScanPage> {
    if (this.#state !== "open") throw closedError();
    this.counts.scans++;
    const page = this.disk.stores[store].scan(range);
    return { entries: page.entries.map(([key, value]) => [key, value.slice()] as const), done: page.done };
  }

  async listKeys(range: KeyRange, filter?: RecordFilter): Promise<readonly string[]> {
    if (this.#state !== "open") throw closedError();
    return this.disk.listKeys(range, filter);
  }

  async close(): Promise<void> {
    this.#state = "closed";
    // Wait until pending commits have been applied.
    await Promise.resolve();
  }
}

function closedError(): StorageError {
  return new StorageError("The memory store is not open. Nothing was written. Open a new storage over the same disk.");
}
