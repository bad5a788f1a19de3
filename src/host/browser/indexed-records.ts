/**
 * Tracks records that are known to exist in the database. Their entries in the key index either exist or will be
 * created by the index build, so overwriting such a record needs no index write. Without this, each checkpoint would
 * issue twice as many puts.
 *
 * Limits: ADDRESSES_MAX addresses. Forgetting an address only costs a redundant put.
 */

import type { StorageRead, StorageWrite } from "../driver/ports.ts";

const ADDRESSES_MAX = 131_072;

export class IndexedRecords {
  readonly #addresses = new Set<string>();
  #removals = 0;

  /** Call when the writes begin. Returns the writes whose index entry must be added or removed. */
  changedBy(writes: readonly StorageWrite[]): StorageWrite[] {
    return writes.filter(({ store, key, value }) => {
      if (store !== "records") return false;
      if (value !== null) return !this.#addresses.has(key);
      this.#removals++;
      this.#addresses.delete(key);
      return true;
    });
  }

  /** Call when a transaction begins, then pass the records that it read or stored to the returned function. */
  learner(): (present: readonly StorageRead[]) => void {
    const removals = this.#removals;
    return (present) => {
      // A removal that started in the meantime may affect one of these records.
      if (removals !== this.#removals) return;
      if (this.#addresses.size + present.length > ADDRESSES_MAX) this.#addresses.clear();
      for (const { store, key } of present) if (store === "records") this.#addresses.add(key);
    };
  }

  /** Call when the connection is lost, because the database may have lost its latest transactions. */
  forget(): void {
    this.#removals++;
    this.#addresses.clear();
  }
}
