/**
 * A storage wrapper that can simulate a full disk, for demonstrations and tests. While full, it rejects every commit
 * that stores a record, a hint or history, like a browser that has exhausted its quota. Reads, deletes and writes of
 * the node's small metadata still succeed.
 */

import { StorageError } from "../../base/errors.ts";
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
  listKeys: NonNullable<Storage["listKeys"]> = async (range, filter) => this.#storage.listKeys?.(range, filter);
  peekRecord: NonNullable<Storage["peekRecord"]> = (key) => this.#storage.peekRecord?.(key);
  refusals: NonNullable<Storage["refusals"]> = (commits) => this.#storage.refusals?.(commits);
  wipe: NonNullable<Storage["wipe"]> = () => this.#storage.wipe?.();
  close: Storage["close"] = () => this.#storage.close();

  commit(writes: readonly StorageWrite[], durability: Durability): Promise<void> {
    if (this.isFull && writes.some(({ store, value }) => value !== null && NEEDS_ROOM.has(store)))
      return Promise.reject(
        new StorageError(
          "The disk is full (simulated by `faults.fillDisk`). This write was not stored; " +
            "acknowledged writes are safe and readable. Call `faults.fillDisk(false)`.",
        ),
      );
    return this.#storage.commit(writes, durability);
  }
}
