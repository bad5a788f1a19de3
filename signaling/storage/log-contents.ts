/** The current keys and values of a log, in memory, with the sizes that compaction and the data limit depend on. */

import { MemoryDisk, STORE_NAMES, storedBytes } from "../../src/driver/memory-storage.ts";
import { META_KEY } from "../../src/driver/node-disk.ts";
import type { StorageWrite, StoreName } from "../../src/driver/ports.ts";
import { WRITE_HEADER_BYTES } from "./log-format.ts";

export class LogContents extends MemoryDisk {
  /** Bytes of the records, hints and history of buckets. */
  bucketBytes = 0;
  /** Whether the log still contains application data that has been replaced or deleted. */
  hasReplacedData = false;

  override apply(writes: readonly StorageWrite[]): void {
    for (const write of writes) {
      const { store, key } = write;
      const before = this.bytes;
      if (!this.hasReplacedData && store !== "leaves" && !(store === "meta" && key === META_KEY))
        this.hasReplacedData = this.stores[store].get(key) !== undefined;
      super.apply([write]);
      if (isBucketStore(store)) this.bucketBytes += this.bytes - before;
    }
  }

  /** The size of the log if each key were written once, excluding entry headers. */
  get compactedBytes(): number {
    return STORE_NAMES.reduce((sum, store) => sum + WRITE_HEADER_BYTES * this.stores[store].size, this.bytes);
  }

  get hasTables(): boolean {
    return this.stores.meta.scan({ after: "table/", before: "table0", countMax: 1, bytesMax: 0 }).entries.length > 0;
  }
}

export function isBucketStore(store: StoreName): boolean {
  return store !== "meta" && store !== "leaves";
}

export function bytesOfWrite({ key, value }: StorageWrite): number {
  return storedBytes(key, value ?? undefined);
}
