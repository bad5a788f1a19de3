/**
 * A disk in memory: for nodes without a disk, for tests, and as the index of the server's log file.
 *
 * `MemoryDisk` holds the data, `MemoryStorage` is one opening of it. A test restarts a node with a second storage
 * over the same disk. Commits are applied in the order of the calls, in a later microtask: as on a real disk, no
 * write is visible at once.
 *
 * Limits: `bytesMax` for all keys and values, 256 MiB by default; 65,536 commits at a time. More is refused with a
 * `StorageError`.
 */

import { StorageError } from "../base/errors.ts";
import type { Durability, ScanPage, ScanRange, Storage, StorageRead, StorageWrite, StoreName } from "./ports.ts";

export type { ScanPage, ScanRange };

export const STORE_NAMES: readonly StoreName[] = ["records", "hints", "meta", "leaves", "history"];

const DISK_BYTES_MAX = 256 * 1_048_576;
const PENDING_COMMITS_MAX = 65_536;

/** A run of keys is halved above this length, so that a write moves few keys. */
const RUN_KEYS_MAX = 512;

/** A map from string to bytes that can be scanned in the order of UTF-16 code units. */
export class SortedBytes {
  readonly #values = new Map<string, Uint8Array>();
  /** All keys, in order. Those of run i are below `#bounds[i]`, and those of later runs are not. */
  readonly #runs: string[][] = [[]];
  readonly #bounds: string[] = [];

  get size(): number {
    return this.#values.size;
  }

  get(key: string): Uint8Array | undefined {
    return this.#values.get(key);
  }

  set(key: string, value: Uint8Array): void {
    const { size } = this.#values;
    if (this.#values.set(key, value).size === size) return;
    const i = firstBehind(this.#bounds, key);
    const run = this.#runs[i]!;
    run.splice(firstBehind(run, key), 0, key);
    if (run.length <= RUN_KEYS_MAX) return;
    const upper = run.splice(RUN_KEYS_MAX / 2);
    this.#runs.splice(i + 1, 0, upper);
    this.#bounds.splice(i, 0, upper[0]!);
  }

  delete(key: string): void {
    if (!this.#values.delete(key)) return;
    const i = firstBehind(this.#bounds, key);
    const run = this.#runs[i]!;
    run.splice(firstBehind(run, key) - 1, 1);
    if (run.length > 0 || i === 0) return;
    this.#runs.splice(i, 1);
    this.#bounds.splice(i - 1, 1);
  }

  keys(): readonly string[] {
    return this.#runs.flat();
  }

  /**
   * Like {@link Storage.scan}, but returns the stored values, not copies. `bytesMax` limits the values; only the
   * first entry may exceed it.
   */
  scan(range: ScanRange): ScanPage {
    const entries: (readonly [string, Uint8Array])[] = [];
    let bytes = 0;
    for (let i = firstBehind(this.#bounds, range.after); i < this.#runs.length; i++) {
      const run = this.#runs[i]!;
      for (const key of run.slice(firstBehind(run, range.after))) {
        if (key >= range.before) return { entries, done: true };
        const value = this.#values.get(key)!;
        bytes += value.length;
        const isFull = entries.length >= range.countMax || bytes > range.bytesMax;
        if (entries.length > 0 && isFull) return { entries, done: false };
        entries.push([key, value]);
      }
    }
    return { entries, done: true };
  }
}

/** The index of the first key after `after` in the sorted `keys`. */
function firstBehind(keys: readonly string[], after: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (keys[middle]! <= after) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The size of an entry: two bytes for each UTF-16 unit of its key, and its value. */
export function storedBytes(key: string, value: Uint8Array | undefined): number {
  return value === undefined ? 0 : 2 * key.length + value.length;
}

/** The contents of a disk. They outlive the storages that are opened over it. */
export class MemoryDisk {
  readonly stores: Readonly<Record<StoreName, SortedBytes>> = {
    records: new SortedBytes(),
    hints: new SortedBytes(),
    meta: new SortedBytes(),
    leaves: new SortedBytes(),
    history: new SortedBytes(),
  };
  bytes = 0;

  apply(writes: readonly StorageWrite[]): void {
    for (const { store, key, value } of writes) {
      const map = this.stores[store];
      this.bytes += storedBytes(key, value ?? undefined) - storedBytes(key, map.get(key));
      if (value === null) map.delete(key);
      else map.set(key, value);
    }
  }

  /** The largest size that the disk can reach during `writes`. Replaced values count until they are gone. */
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
        `${PENDING_COMMITS_MAX} commits already wait. This one was not written. Wait for some of them to end.`,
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
          "what was acknowledged before is safe. Remove something, or give the store more room.",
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

  async close(): Promise<void> {
    this.#state = "closed";
    // Earlier commits are applied first.
    await Promise.resolve();
  }
}

function closedError(): StorageError {
  return new StorageError("The memory store is not open. Nothing was written. Open a new storage over the same disk.");
}
