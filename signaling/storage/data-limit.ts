/**
 * Decides which commits a server accepts near its data limit. The limit covers the records, hints and history of
 * buckets, and only writes that add values are refused. A full server must still store its own state in order to start,
 * and tombstones in order to free space. Tables and history have their own limits.
 */

import { type StorageError, TabringError } from "../../src/base/errors.ts";
import type { Sibling } from "../../src/core/replica/dvvset.ts";
import { storedBytes } from "../../src/driver/memory-storage.ts";
import { NoRoomError } from "../../src/driver/no-room.ts";
import type { StorageWrite } from "../../src/driver/ports.ts";
import { decodeRecord } from "../../src/wire/record.ts";
import { type LogContents, bytesOfWrite, isBucketStore } from "./log-contents.ts";

export const DATA_BYTES_MAX = 512 * 1_048_576;
/** Space allowed beyond the limit for tombstones of keys that this server does not have. */
const TOMBSTONE_RESERVE_BYTES = 64 * 1_048_576;

export class DataLimit {
  readonly #bytesMax: number;
  /** The size of the data when a commit was last refused. Reset when a later commit adds data or frees space. */
  #refusedAtBytes = Infinity;

  constructor(bytesMax = DATA_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  get bytesMax(): number {
    return this.#bytesMax;
  }

  get advice(): string {
    return (
      `The server is full: the limit is ${this.#bytesMax} bytes. Reads, deletes and tables still work. Delete keys, ` +
      "or restart the server with a larger --data-limit (the option `dataBytesMax`)."
    );
  }

  isFull({ bucketBytes }: LogContents): boolean {
    return bucketBytes >= Math.min(this.#bytesMax, this.#refusedAtBytes);
  }

  /** Given commits in the order of application, returns an error for each refused commit and undefined for the rest. */
  refusals(contents: LogContents, commits: readonly (readonly StorageWrite[])[]): (StorageError | undefined)[] {
    let bytes = contents.bucketBytes;
    let refusal: StorageError | undefined;
    /** The values that the accepted commits have written, by store and key. */
    const accepted = new Map<string, Uint8Array | null>();
    return commits.map((writes) => {
      const own = new Map<string, Uint8Array | null>();
      let after = bytes;
      let hasAdded = false;
      for (const write of writes) {
        const { store, key, value } = write;
        if (!isBucketStore(store)) continue;
        const name = `${store} ${key}`;
        const pending = own.has(name) ? own.get(name) : accepted.get(name);
        const before = pending === undefined ? contents.stores[store].get(key) : (pending ?? undefined);
        const growth = bytesOfWrite(write) - storedBytes(key, before);
        after += growth;
        own.set(name, value);
        if (growth <= 0 || value === null || store === "history") continue;
        if (after <= this.#bytesMax) hasAdded = true;
        else if (!isDelete(before, value) || (!before && after > this.#bytesMax + TOMBSTONE_RESERVE_BYTES)) {
          this.#refusedAtBytes = bytes;
          return (refusal ??= new NoRoomError("data-limit", `This write was not stored. ${this.advice}`));
        }
      }
      for (const [name, value] of own) accepted.set(name, value);
      if (hasAdded || after < bytes) this.#refusedAtBytes = Infinity;
      bytes = after;
      return undefined;
    });
  }
}

/** Sizes cannot identify a delete: a tombstone can be larger than the old value, or have a concurrent sibling. */
function isDelete(before: Uint8Array | undefined, after: Uint8Array): boolean {
  const siblings = siblingsOf(after);
  return siblings.some(({ value }) => value === null) && weightOf(siblings) <= weightOf(siblingsOf(before));
}

function weightOf(siblings: readonly Sibling[]): number {
  return siblings.reduce((sum, { value }) => sum + (value === null ? 0 : 1 + value.length), 0);
}

function siblingsOf(record: Uint8Array | undefined): readonly Sibling[] {
  try {
    return record === undefined ? [] : decodeRecord(record).set.siblings;
  } catch (error) {
    if (error instanceof TabringError) return [];
    throw error;
  }
}
