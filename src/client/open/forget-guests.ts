/**
 * Deletes what guests have stored for a cluster in this browser: the keyring, and each person's cache and outbox. This
 * is not a lazy chunk, because signing out must work offline.
 */

import { deleteDatabase, inTime } from "../../host/browser/database-calls.ts";
import { forgetDevice } from "../../host/browser/device-database.ts";
import { deliverOutbox } from "./last-delivery.ts";
import type { Courier } from "./couriers.ts";
import { guestDatabaseName, updateKeyring } from "./guest-database.ts";

/** Closes the guests' stores in all tabs. Resolves with false if writes that no member has were deleted. */
export async function forgetGuests(cluster: string, couriers: readonly Courier[]): Promise<boolean> {
  // The login goes first, so that nobody can start offline as this user if the page closes during the delivery.
  const record = await updateKeyring(cluster, (old) => ({ ...old, login: undefined })).catch(() => undefined);
  const known = [...(record?.persons ?? []), ...couriers.flatMap(({ person }) => person ?? [])];
  const persons = new Set([...known, ...(await personsWithDatabase(cluster))]);
  if (record === undefined && persons.size === 0) return true;
  const channel = new BroadcastChannel(guestDatabaseName(cluster));
  channel.postMessage("forgotten");
  channel.close();
  const delivered = await Promise.all(
    [...persons].map(async (person) => {
      const own = couriers.filter((courier) => courier.person === person).map(({ open }) => open);
      // Each courier delivers the writes of its own role, and reports on the whole outbox.
      const openers = own.length > 0 ? own : [undefined];
      const reports = await Promise.all(openers.map((open) => deliverOutbox(cluster, open, person)));
      await forgetDevice(cluster, person);
      return reports.includes(true);
    }),
  );
  await deleteDatabase(guestDatabaseName(cluster));
  return !delivered.includes(false);
}

/** Finds the persons that the keyring has failed to record. Older browsers cannot list databases. */
async function personsWithDatabase(cluster: string): Promise<string[]> {
  const prefix = `tabring/${cluster}/device/`;
  const factory = globalThis.indexedDB as Partial<IDBFactory> | undefined;
  const databases = (await inTime(Promise.resolve(factory?.databases?.())).catch(() => undefined)) ?? [];
  return databases.flatMap(({ name = "" }) => (name.startsWith(prefix) ? name.slice(prefix.length) : []));
}
