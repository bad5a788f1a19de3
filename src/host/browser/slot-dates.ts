/**
 * Records when each slot last stored a record, so that a new tab can take the one that is likely to have the most. The
 * date is only a hint: whichever slot a tab takes, it merges the others (`hand-in.ts`).
 */

import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import { Journal } from "../driver/journal.ts";
import type { Durability, StorageWrite } from "../driver/ports.ts";
import { inTime } from "./database-calls.ts";
import { openNodeDatabase } from "./indexeddb-storage.ts";
import type { Host } from "./page-checks.ts";
import { pageClock } from "./page-clock.ts";
import { slotDatabaseName } from "./slots.ts";

/** The key of the date in the store `meta`. */
const WRITTEN_KEY = "written";
/** The date makes a transaction span one more store, so most commits leave it as it is. */
const PRECISION_MS = 500;

/** The journal of a tab's own slot. */
export class DatedJournal extends Journal {
  #writtenAt = -Infinity;

  override commit(writes: readonly StorageWrite[], durability: Durability): Promise<void> {
    const now = pageClock.wall();
    const isDue = Math.abs(now - this.#writtenAt) >= PRECISION_MS;
    if (!isDue || !writes.some(({ store, value }) => store !== "meta" && value !== null))
      return super.commit(writes, durability);
    this.#writtenAt = now;
    return super.commit([...writes, { store: "meta", key: WRITTEN_KEY, value: utf8Encode(String(now)) }], durability);
  }
}

/** Sorts slots by their dates, the latest first. Those that are in use or have no date keep their order at the end. */
export async function latestFirst(host: Host, cluster: string, slots: readonly number[]): Promise<readonly number[]> {
  if (slots.length < 2) return slots;
  const { held = [] } = await host.locks.query().catch((): LockManagerSnapshot => ({}));
  const free = slots.filter((slot) => !held.some(({ name }) => name === slotDatabaseName(cluster, slot)));
  if (free.length < 2) return slots;
  const dates = await Promise.all(free.map((slot) => dateOf(slotDatabaseName(cluster, slot)).catch(() => 0)));
  const dateAt = (slot: number): number => dates[free.indexOf(slot)] ?? 0;
  return [...slots].sort((a, b) => dateAt(b) - dateAt(a));
}

async function dateOf(databaseName: string): Promise<number> {
  const { database } = await openNodeDatabase(databaseName, { mustExist: true, keepsSchema: true });
  const bytes = await inTime(database.get("meta", WRITTEN_KEY)).finally(() => database.close());
  return (bytes && Number(utf8Decode(bytes))) || 0;
}
