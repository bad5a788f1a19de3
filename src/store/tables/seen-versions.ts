/**
 * Remembers which state of an item each version that this store has returned stands for, so that a conditional write
 * can tell the leader; see `core/tables/item-versions.ts`.
 *
 * After a restore, one version can stand for two states, and the caller may hold either. A read therefore never
 * replaces a remembered state. The next write with that version is refused, and its result does.
 *
 * Limit: the last REMEMBERED_MAX versions.
 */

import { BoundedMap } from "../../base/bounded-map.ts";
import { hash52 } from "../../base/hash52.ts";
import { composed } from "../../base/spellings.ts";
import { hashOf } from "../../core/tables/item-versions.ts";
import type { FoundItem, Item, ItemWrite } from "../../core/tables/table-request.ts";

const REMEMBERED_MAX = 16_384;
const TABLES_MAX = 1_024;

export class SeenVersions {
  readonly #hashes = new BoundedMap<number, number | undefined>(REMEMBERED_MAX);
  readonly #keyNames = new BoundedMap<string, readonly string[]>(TABLES_MAX);

  /** `key` is any item with the key attributes. */
  add(table: string, key: Item, found: FoundItem | undefined, source: "read" | "write"): void {
    if (found?.keyNames === undefined || found.text === undefined) return;
    this.#keyNames.set(table, [...found.keyNames].sort());
    const id = this.#idOf(table, key, found.version);
    if (source === "write" || !this.#hashes.has(id)) this.#hashes.set(id, hashOf(found));
  }

  withHash(write: ItemWrite): ItemWrite {
    if (!write.version || write.textHash !== undefined) return write;
    const textHash = this.#hashes.get(this.#idOf(write.table, write.item, write.version));
    return textHash === undefined ? write : { ...write, textHash };
  }

  #idOf(table: string, key: Item, version: number): number {
    return hash52(composed(JSON.stringify([table, version, this.#keyNames.get(table)?.map((name) => key[name])])));
  }
}
