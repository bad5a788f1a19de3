/**
 * Lists the keys of a node's records in order. A storage with a key index answers directly. If there is no index, or it
 * is still being built, the records are scanned once and their keys are kept in memory from then on.
 */

import { SortedList } from "../../base/sorted-list.ts";
import { keyOfRecord } from "../../core/dynamo/ring/address.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";
import { keysInRange } from "./keys-in-range.ts";
import type { RecordFilter, Storage, StorageWrite } from "./ports.ts";

const SCAN_PAGE = { before: "g", countMax: 1_024, bytesMax: 4 * 1_048_576 };

export class KeyListing {
  readonly #storage: Pick<Storage, "scan" | "listKeys">;
  readonly #committed: () => Promise<void>;
  #fallback: { readonly keys: SortedList<string>; readonly scanned: Promise<void> } | undefined;

  /** `committed` resolves when all commits submitted so far have completed. */
  constructor(storage: Pick<Storage, "scan" | "listKeys">, committed: () => Promise<void>) {
    this.#storage = storage;
    this.#committed = committed;
  }

  /** Must be called after every commit. A failed commit may or may not have been applied. */
  onCommitted(writes: readonly StorageWrite[], hasSucceeded: boolean): void {
    if (this.#fallback === undefined) return;
    for (const { store, key, value } of writes) {
      if (store !== "records") continue;
      if (value !== null) this.#fallback.keys.set(keyOfRecord(key));
      else if (hasSucceeded) this.#fallback.keys.delete(keyOfRecord(key));
    }
  }

  /** Like `Storage.listKeys`, but also sees all commits submitted before the call. */
  async list(range: KeyRange, filter?: RecordFilter): Promise<readonly string[]> {
    await this.#committed();
    const indexed = await this.#storage.listKeys?.(range, filter);
    if (indexed !== undefined) {
      // Safe to drop: lists that are still waiting for the scan hold their own reference to the keys.
      this.#fallback = undefined;
      return indexed;
    }
    if (this.#fallback === undefined) {
      const keys = new SortedList<string>();
      this.#fallback = { keys, scanned: this.#scanInto(keys) };
    }
    const fallback = this.#fallback;
    try {
      await fallback.scanned;
    } catch (error) {
      if (this.#fallback === fallback) this.#fallback = undefined;
      throw error;
    }
    return keysInRange(fallback.keys, range);
  }

  async #scanInto(keys: SortedList<string>): Promise<void> {
    for (let after = ""; ;) {
      const { entries, done } = await this.#storage.scan("records", { after, ...SCAN_PAGE });
      for (const [address] of entries) keys.set(keyOfRecord(address));
      if (done) return;
      after = entries.at(-1)![0];
    }
  }
}
