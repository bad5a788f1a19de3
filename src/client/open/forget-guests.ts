/**
 * Deletes what guests have stored for a cluster in this browser: the keyring, and each person's cache and outbox. This
 * is not a lazy chunk, because signing out must work offline.
 */

import { UnsentWritesError } from "../../base/errors.ts";
import { databaseNames, deleteDatabase } from "../../host/browser/database-calls.ts";
import { forgetDevice } from "../../host/browser/device-database.ts";
import { couriers } from "./couriers.ts";
import { guestDatabaseName, updateKeyring } from "./guest-database.ts";
import { backlogOf } from "./last-delivery.ts";

/** The persons that may have data. The keyring may have failed to record one, and older browsers list no databases. */
export async function guestsOf(cluster: string): Promise<string[]> {
  const record = await updateKeyring(cluster, (stored) => stored).catch(() => undefined);
  const prefix = `tabring/${cluster}/device/`;
  const listed = (await databaseNames()).flatMap((name) => (name.startsWith(prefix) ? name.slice(prefix.length) : []));
  const opened = couriers.get(cluster)?.flatMap(({ person }) => person ?? []) ?? [];
  return [...new Set([...(record?.persons ?? []), ...opened, ...listed])];
}

/** Closes the guests' stores in all tabs, and deletes their data. */
export async function forgetGuests(cluster: string, discardsUnsent: boolean): Promise<void> {
  const persons = await guestsOf(cluster);
  // The login goes first, so that nobody can start offline as this user if the page closes now.
  const record = await updateKeyring(cluster, (old) => ({ ...old, login: undefined })).catch(() => undefined);
  if (record === undefined && persons.length === 0) return;
  const channel = new BroadcastChannel(guestDatabaseName(cluster));
  channel.postMessage("forgotten");
  channel.close();
  for (const person of persons) {
    // Another tab may have written since the caller has checked.
    const { unsent, refused } = discardsUnsent ? { unsent: 0, refused: 0 } : await backlogOf(cluster, person);
    if (unsent + refused > 0) throw new UnsentWritesError(unsent, refused, 0);
    await forgetDevice(cluster, person);
  }
  await deleteDatabase(guestDatabaseName(cluster));
}
