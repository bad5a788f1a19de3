/** Before `forgetCluster` deletes the outbox, a light client delivers the rows that no node has, if members answer. */

import type { Store } from "../api.ts";
import { DeviceDatabase } from "../browser/device-database.ts";
import { pageClock } from "../browser/page-clock.ts";
import { pause } from "../buckets/kept-requests.ts";
import { ROW, type Row } from "./outbox.ts";

/** The time in which a member must answer, and in which the rows must have arrived. */
const REACH_MS = 3_000;
const DELIVERY_MS = 10_000;
const LOOK_MS = 100;

/** Never rejects: the user has asked for the data to be deleted, and a failure here must not prevent that. */
export async function deliverOutbox(cluster: string, openLight: () => Promise<Store>): Promise<void> {
  const disk = new DeviceDatabase(cluster);
  const hasUnsent = async () => (await disk.read(ROW)).some(([, row]) => !(row as Row).isStored);
  let store: Store | undefined;
  try {
    if (!(await hasUnsent())) return;
    store = await openLight();
    const startedAt = pageClock.now();
    const hasTime = ({ status }: Store) =>
      pageClock.now() - startedAt < (status.reachable > 0 ? DELIVERY_MS : REACH_MS);
    while (hasTime(store) && (await hasUnsent())) await pause(pageClock, LOOK_MS);
  } catch {
    // The rows are deleted undelivered, as when no member answers.
  } finally {
    await store?.close();
    disk.close();
  }
}
