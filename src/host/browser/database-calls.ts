/** IndexedDB calls with time limits. A browser that has lost its storage process may never answer a request. */

import { type IDBPDatabase, type OpenDBCallbacks, deleteDB, openDB } from "idb";
import { StorageError } from "../../base/errors.ts";
import { LostDatabaseError } from "../driver/device-disk.ts";
import { deadline, pageClock } from "./page-clock.ts";

const OPEN_MS = 10_000;
export const TRANSACTION_MS = 30_000;

/** Rejects with a `LostDatabaseError` if IndexedDB does not answer. */
export function inTime<Result>(
  work: Promise<Result>,
  withinMs = TRANSACTION_MS,
  mayTakeEffect = false,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const cancel = deadline(pageClock, withinMs, () =>
      reject(Object.assign(new LostDatabaseError("the browser's database does not respond"), { mayTakeEffect })),
    );
    work.finally(cancel).then(resolve, reject);
  });
}

/** Opens version 1 of a database. A connection that arrives too late is closed. */
export function openInTime<Schema = unknown>(
  name: string,
  callbacks: OpenDBCallbacks<Schema>,
): Promise<IDBPDatabase<Schema>> {
  const opening = openDB<Schema>(name, 1, callbacks);
  return inTime(opening, OPEN_MS).catch((error: unknown) => {
    opening.then((late) => late.close()).catch(() => undefined);
    throw error;
  });
}

/** Open tabs close their connections; a frozen tab only delays the deletion. */
export async function deleteDatabase(name: string): Promise<void> {
  try {
    await inTime(
      new Promise<void>((resolve, reject) => void deleteDB(name, { blocked: () => resolve() }).then(resolve, reject)),
    );
  } catch (error) {
    throw new StorageError(
      `This browser could not delete the database ${name} (${String(error)}), so its data may remain. ` +
        "Reload the page and try again, or clear the site's data.",
    );
  }
}
