/**
 * Passes a value from a page to the next page of the same tab, at most once.
 *
 * The value is in sessionStorage, which a closing page can still write. A duplicated tab gets a copy of that, so the
 * taker must also claim the value's id in the database that all tabs share. A profile that is restored together with
 * its tabs would have the value but not the claim, so a value expires sooner than a backup can be made and restored.
 */

import type { IDBPDatabase } from "idb";
import { toHex } from "../../base/bytes.ts";
import { type Handover, UNLISTED } from "../driver/device-disk.ts";

const FRESH_MS = 10_000;
/** The entry that lists the ids of the values that were taken, each with the time when it was left. */
const CLAIMS = `${UNLISTED}handovers`;

interface Left {
  readonly id: string;
  readonly at: number;
  readonly value: unknown;
}

type Claim = Pick<Left, "id" | "at">;
type Use = <Result>(work: (database: IDBPDatabase) => Promise<Result>) => Promise<Result>;

const isFresh = ({ at }: Claim, withinMs = FRESH_MS): boolean => Math.abs(Date.now() - at) < withinMs;

/** `use` runs work on the database with this name, which has the object store `store`. */
export function tabHandover(name: string, store: string, use: Use): Handover {
  const item = `${name}/handover`;

  async function claim(database: IDBPDatabase, { id, at }: Left): Promise<boolean> {
    const transaction = database.transaction(store, "readwrite", { durability: "strict" });
    const claims = ((await transaction.store.get(CLAIMS)) ?? []) as Claim[];
    // A claim outlives its value, so that none is dropped while another tab is about to claim the same id.
    const kept = claims.filter((each) => isFresh(each, 10 * FRESH_MS));
    await Promise.all([transaction.store.put([...kept, { id, at }], CLAIMS), transaction.done]);
    return claims.every((each) => each.id !== id);
  }

  return {
    leave(value) {
      const left: Left = { id: toHex(crypto.getRandomValues(new Uint8Array(8))), at: Date.now(), value };
      try {
        sessionStorage.setItem(item, JSON.stringify(left));
      } catch {
        // sessionStorage is full or blocked, and the next page does without the value.
      }
    },
    async take() {
      try {
        const left = JSON.parse(sessionStorage.getItem(item) ?? "null") as Left | null;
        if (left === null) return undefined;
        sessionStorage.removeItem(item);
        const isOwn = isFresh(left) && (await use((database) => claim(database, left))) && isFresh(left);
        return isOwn ? left.value : undefined;
      } catch {
        return undefined;
      }
    },
  };
}
