/** The sizes that must follow the live data and not the history. */

import { keyOfRecord } from "../../../core/dynamo/ring/address.ts";
import { type MemoryDisk, STORE_NAMES, storedBytes } from "../../../host/driver/memory-storage.ts";
import { decodeRecord } from "../../../host/wire/record.ts";

/** The sizes that decide the run. The others explain them. */
export const BOUNDED = ["server's disk", "largest clock", "new device's download", "returning device's cache"] as const;

/** The samples of each size in one period. */
export class Sizes {
  readonly #sums = new Map<string, { total: number; count: number }>();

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

  addCache(entries: ReadonlyMap<string, unknown>): void {
    const parts = new Map<string, number>();
    for (const entry of entries) {
      const part = /^[^/]*(\/[a-z]+\b(\/\$?[a-z]{2,})?)?/.exec(entry[0])![0];
      parts.set(part, (parts.get(part) ?? 0) + sizeOf(entry));
    }
    this.add("returning device's cache", sizeOf([...entries]));
    for (const [part, size] of parts) this.add(`  device: ${part}`, size);
  }

  /** The clock is measured in entries, markers included. */
  addDisk({ stores, bytes }: MemoryDisk): void {
    const parts = new Map<string, number>();
    let entries = 0;
    for (const store of STORE_NAMES)
      for (const key of stores[store].keys()) {
        const value = stores[store].get(key)!;
        const part = store === "records" ? `bucket ${keyOfRecord(key).split("/")[0]}` : store;
        parts.set(part, (parts.get(part) ?? 0) + storedBytes(key, value));
        if (store !== "records") continue;
        entries = Math.max(entries, decodeRecord(value).set.clock.length);
      }
    this.add("server's disk", bytes);
    for (const [part, size] of parts) this.add(`  ${part}`, size);
    this.add("largest clock", entries);
  }
}

/** The bytes and characters in what a browser's database holds. */
function sizeOf(value: unknown): number {
  if (value instanceof Uint8Array || typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 8;
  return Object.values(value).reduce((sum: number, part) => sum + sizeOf(part), 0);
}
