/** The sizes that must follow the live data and not the history. */

import { keyOfRecord } from "../../core/ring/address.ts";
import { type MemoryDisk, STORE_NAMES, storedBytes } from "../../driver/memory-storage.ts";
import { decodeRecord } from "../../wire/record.ts";

/** The sizes that decide the run. The others explain them. */
export const BOUNDED = ["server's disk", "largest clock", "new device's download", "returning device's cache"] as const;

/**
 * The values of these buckets are a counter and records that all visitors change. Such a value keeps an entry for each
 * page load that has changed it, which forgetting cannot drop. The sizes are reported with and without these values.
 */
const MERGED_BUCKETS = ["likes/", "cards/"];

/** The samples of each size in one period. */
export class Sizes {
  readonly #sums = new Map<string, { total: number; count: number }>();

  /** At the last sample of the disk. A device downloads and caches each of these values once. */
  #mergedBytes = 0;

  get names(): string[] {
    return [...this.#sums.keys()];
  }

  add(name: (typeof BOUNDED)[number] | `  ${string}`, size: number): void {
    const { total = 0, count = 0 } = this.#sums.get(name) ?? {};
    this.#sums.set(name, { total: total + size, count: count + 1 });
  }

  mean(name: string): number {
    const { total = 0, count = 1 } = this.#sums.get(name) ?? {};
    return total / count;
  }

  addDownload(bytes: number): void {
    this.#addBounded("new device's download", bytes);
  }

  addCache(entries: ReadonlyMap<string, unknown>): void {
    const parts = new Map<string, number>();
    for (const entry of entries) {
      const part = /^[^/]*(\/[a-z]+\b(\/\$?[a-z]{2,})?)?/.exec(entry[0])![0];
      parts.set(part, (parts.get(part) ?? 0) + sizeOf(entry));
    }
    this.#addBounded("returning device's cache", sizeOf([...entries]));
    for (const [part, size] of parts) this.add(`  device: ${part}`, size);
  }

  /** The clock is measured in entries, markers included. */
  addDisk({ stores, bytes }: MemoryDisk): void {
    const parts = new Map<string, number>();
    let entries = 0;
    this.#mergedBytes = 0;
    for (const store of STORE_NAMES)
      for (const key of stores[store].keys()) {
        const value = stores[store].get(key)!;
        const part = store === "records" ? `bucket ${keyOfRecord(key).split("/")[0]}` : store;
        parts.set(part, (parts.get(part) ?? 0) + storedBytes(key, value));
        if (store !== "records") continue;
        const { clock, siblings } = decodeRecord(value).set;
        entries = Math.max(entries, clock.length);
        if (MERGED_BUCKETS.some((bucket) => keyOfRecord(key).startsWith(bucket)))
          for (const sibling of siblings) this.#mergedBytes += sibling.value?.length ?? 0;
      }
    this.#addBounded("server's disk", bytes);
    for (const [part, size] of parts) this.add(`  ${part}`, size);
    this.add("largest clock", entries);
  }

  #addBounded(name: (typeof BOUNDED)[number], bytes: number): void {
    this.add(name, bytes - this.#mergedBytes);
    this.add(`  ${name}, with merged values`, bytes);
  }
}

/** The bytes and characters in what a browser's database holds. */
function sizeOf(value: unknown): number {
  if (value instanceof Uint8Array || typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 8;
  return Object.values(value).reduce((sum: number, part) => sum + sizeOf(part), 0);
}
