/**
 * IndexedDB calls with time limits and retries. A browser that has lost its storage process may never answer a request,
 * and one that is still starting that process, as iOS does after a sleep, fails the first few.
 */

import { type IDBPDatabase, type OpenDBCallbacks, deleteDB, openDB } from "idb";
import { StorageError } from "../../base/errors.ts";
import { LostDatabaseError } from "../driver/device-disk.ts";
import { deadline, pageClock } from "./page-clock.ts";

const OPEN_MS = 10_000;
export const TRANSACTION_MS = 30_000;
const RETRY_PAUSES_MS = [20, 100, 400, 1_000];
const TRANSIENT = ["UnknownError", "AbortError", "InvalidStateError"];

/** Repeats `work` for a second and a half while it fails with an error that may pass, or with one that wraps it. */
export async function retried<Result>(work: () => Promise<Result>): Promise<Result> {
  for (const pauseMs of RETRY_PAUSES_MS)
    try {
      return await work();
    } catch (error) {
      const { name } = ((error as Error).cause ?? error) as Error;
      if (!TRANSIENT.includes(name)) throw error;
      await new Promise<void>((resolve) => pageClock.after(pauseMs, resolve));
    }
  return work();
}

/** The names of this origin's databases. Empty in older browsers, which cannot list them. */
export async function databaseNames(): Promise<string[]> {
  const factory = globalThis.indexedDB as Partial<IDBFactory> | undefined;
  try {
    const databases = await retried(() => inTime(Promise.resolve(factory?.databases?.()), OPEN_MS));
    return databases?.flatMap(({ name }) => name ?? []) ?? [];
  } catch (error) {
    if (isBlocked(error)) return [];
    throw new StorageError(
      `This browser could not list its databases (${String(error)}). Nothing was changed. Reload the page.`,
    );
  }
}

/** Whether the browser lets this site store nothing. Unlike other failures, this one hides no data. */
export function isBlocked(error: unknown): boolean {
  return (error as Error).name === "SecurityError" || !(globalThis.indexedDB as IDBFactory | undefined);
}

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
