/** Before `forgetCluster` deletes the outbox, a light client delivers its entries if any member is reachable. */

import type { Store } from "../api.ts";
import { databaseNames, isBlocked } from "../../host/browser/database-calls.ts";
import { DeviceDatabase, deviceName } from "../../host/browser/device-database.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import { isOutboxName, readOutbox, unbatched } from "../offline/draft-log.ts";
import { pause } from "../offline/kept-requests.ts";
import { extensionHost } from "../store/extension-host.ts";
import { LINK } from "../offline/link-disk.ts";
import type { SavedRow } from "../offline/saved-row.ts";
import type { Courier } from "./couriers.ts";

/** The limits on silence for reaching a member (REACH_MS) and for delivering the outbox (DELIVERY_MS). */
const REACH_MS = 5_000;
const DELIVERY_MS = 10_000;
const POLL_MS = 100;

/** The writes that no node has. If a node of this browser has one, its replica counts instead. */
async function writesOn(disk: DeviceDatabase): Promise<[string, SavedRow][]> {
  const ofLinks = (await disk.read(LINK)).map(([name, value]) => [name.slice(name.indexOf("\0") + 1), value] as const);
  const rows = [...(await readOutbox(disk)), ...unbatched(ofLinks.filter(([name]) => isOutboxName(name)))];
  return (rows as [string, SavedRow][]).filter(([, row]) => row.write !== undefined && !row.isStored);
}

/** Counts the writes that would be lost with an outbox. One that cannot be read counts as an unsent write. */
export async function backlogOf(cluster: string, person?: string): Promise<{ unsent: number; refused: number }> {
  // A read would create the database. Older browsers list none.
  const names = await databaseNames();
  if (names.length > 0 && !names.includes(deviceName(cluster, person))) return { unsent: 0, refused: 0 };
  const disk = new DeviceDatabase(cluster, person);
  try {
    const writes = await writesOn(disk);
    const refused = writes.filter(([, row]) => row.refusal !== undefined).length;
    return { unsent: writes.length - refused, refused };
  } catch (error) {
    return { unsent: isBlocked(error) ? 0 : 1, refused: 0 };
  } finally {
    disk.close();
  }
}

/** Never rejects. What it could not deliver stays in the outbox. */
export async function deliverOutbox(cluster: string, { open, person }: Courier): Promise<void> {
  const disk = new DeviceDatabase(cluster, person);
  const hasUnsent = async () => (await writesOn(disk)).some(([, row]) => row.refusal === undefined);
  let store: Store | undefined;
  try {
    if (!(await hasUnsent())) return;
    store = await open();
    const silence = extensionHost(store, "forgetCluster").silence();
    const startedAt = silence.now();
    const hasTime = ({ status }: Store) => silence.now() - startedAt < (status.reachable > 0 ? DELIVERY_MS : REACH_MS);
    while (hasTime(store) && (await hasUnsent())) await pause(pageClock, POLL_MS);
  } catch {
    // This is the same as when no member is reachable.
  } finally {
    await store?.close();
    disk.close();
  }
}
