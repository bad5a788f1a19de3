/**
 * Remembers records that the database is known to have. Their entries in the index by key exist, or its build will make
 * them, so a write that replaces such a record needs no entry. Without this, each fold would make twice as many puts.
 *
 * Limits: ADDRESSES_MAX addresses. Forgetting one only costs a needless put.
 */

import type { StorageRead, StorageWrite } from "../driver/ports.ts";

const ADDRESSES_MAX = 131_072;

export class IndexedRecords {
  readonly #addresses = new Set<string>();
  #removals = 0;

  /** Must be called when the writes begin. Returns those whose entry has to be written or removed. */
  changedBy(writes: readonly StorageWrite[]): StorageWrite[] {
    return writes.filter(({ store, key, value }) => {
      if (store !== "records") return false;
      if (value !== null) return !this.#addresses.has(key);
      this.#removals++;
      this.#addresses.delete(key);
      return true;
    });
  }

  /** Must be called when a transaction begins. The returned function takes the records that it has read or stored. */
  learner(): (present: readonly StorageRead[]) => void {
    const removals = this.#removals;
    return (present) => {
      // A removal that has begun meanwhile may concern one of them.
      if (removals !== this.#removals) return;
      if (this.#addresses.size + present.length > ADDRESSES_MAX) this.#addresses.clear();
      for (const { store, key } of present) if (store === "records") this.#addresses.add(key);
    };
  }

  /** A database whose connection was cut may have lost its latest transactions. */
  forget(): void {
    this.#removals++;
    this.#addresses.clear();
  }
}
