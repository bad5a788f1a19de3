/**
 * Wraps a disk that can be full, for demonstrations and tests. A full disk refuses every commit that stores a record,
 * a hint or a page of history, as a whole, like a browser whose quota is used up. Reads, removals and the node's own
 * small state still work.
 */

import { StorageError } from "../base/errors.ts";
import type { Durability, Storage, StorageWrite, StoreName } from "./ports.ts";

const NEEDS_ROOM: ReadonlySet<StoreName> = new Set(["records", "hints", "history"]);

export class FaultyStorage implements Storage {
  readonly #storage: Storage;
  readonly takesViews: boolean | undefined;
  isFull = false;

  constructor(storage: Storage) {
    this.#storage = storage;
    this.takesViews = storage.takesViews;
  }

  open: Storage["open"] = (slicesPerSecond) => this.#storage.open(slicesPerSecond);
  read: Storage["read"] = (reads) => this.#storage.read(reads);
  scan: Storage["scan"] = (store, range) => this.#storage.scan(store, range);
  listKeys: NonNullable<Storage["listKeys"]> = async (range) => this.#storage.listKeys?.(range);
  refusals: NonNullable<Storage["refusals"]> = (commits) => this.#storage.refusals?.(commits);
  close: Storage["close"] = () => this.#storage.close();

  commit(writes: readonly StorageWrite[], durability: Durability): Promise<void> {
    if (this.isFull && writes.some(({ store, value }) => value !== null && NEEDS_ROOM.has(store)))
      return Promise.reject(
        new StorageError(
          "The disk is full, because that fault is switched on. This was not stored; " +
            "what was acknowledged before is safe and can be read. End the fault.",
        ),
      );
    return this.#storage.commit(writes, durability);
  }
}
