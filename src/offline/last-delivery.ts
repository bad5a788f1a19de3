/** Before `forgetCluster` deletes the outbox, a light client delivers its rows, if members answer. */

import type { Store } from "../api.ts";
import { DeviceDatabase } from "../browser/device-database.ts";
import { pageClock } from "../browser/page-clock.ts";
import { pause } from "../store/buckets/kept-requests.ts";
import { ROW, type Row } from "./outbox.ts";

/** The time in which a member must answer, and in which the rows must have arrived. */
const REACH_MS = 5_000;
const DELIVERY_MS = 10_000;
const LOOK_MS = 100;

/**
 * Resolves with whether no write is left that only the outbox has. Without `openLight` nothing is sent. Never rejects:
 * the user has asked for the data to be deleted, and a failure here must not prevent that.
 */
export async function deliverOutbox(cluster: string, openLight: (() => Promise<Store>) | undefined): Promise<boolean> {
  const disk = new DeviceDatabase(cluster);
  const writes = async () => ((await disk.read(ROW)) as [string, Row][]).filter(([, row]) => row.write !== undefined);
  const hasUnsent = async () => (await writes()).some(([, row]) => !row.isStored);
  let store: Store | undefined;
  try {
    // The node that has stored a row may be one of this browser, which is about to be deleted too.
    const unsent = (await writes()).map(([name, row]) => [name, { ...row, isStored: false }] as const);
    if (unsent.length === 0 || openLight === undefined) return unsent.length === 0;
    await disk.write(unsent, false);
    store = await openLight();
    const startedAt = pageClock.now();
    const hasTime = ({ status }: Store) =>
      pageClock.now() - startedAt < (status.reachable > 0 ? DELIVERY_MS : REACH_MS);
    while (hasTime(store) && (await hasUnsent())) await pause(pageClock, LOOK_MS);
    return !(await hasUnsent());
  } catch {
    // The rows are deleted undelivered, as when no member answers.
    return false;
  } finally {
    await store?.close();
    disk.close();
  }
}
