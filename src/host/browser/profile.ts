/** The profile database, which all tabs of this browser and origin share. */

import type { DBSchema, IDBPDatabase } from "idb";
import { StorageError } from "../../base/errors.ts";
import { databaseNames, inTime, openInTime, retried } from "./database-calls.ts";
import { type IdentityHost, assertLocks } from "./page-checks.ts";

const PROFILE_DATABASE = "tabring/profile";
const READ_AGAIN_MS = 5_000;

interface ProfileSchema extends DBSchema {
  profile: { key: string; value: string };
}

/** Runs `use` on the profile database, which all tabs of this browser and origin share. */
export async function withProfile<Result>(
  use: (database: IDBPDatabase<ProfileSchema>) => Promise<Result>,
): Promise<Result> {
  return retried(async () => {
    const database = await openInTime<ProfileSchema>(PROFILE_DATABASE, {
      upgrade(upgraded) {
        upgraded.createObjectStore("profile");
      },
    });
    try {
      return await inTime(use(database));
    } finally {
      database.close();
    }
  });
}

/** Returns the profile's string called `name`, generating it on first use. Concurrent tabs get the same value. */
export async function profileString(name: string, generate: () => string): Promise<string> {
  return withProfile(async (database) => {
    const transaction = database.transaction("profile", "readwrite", { durability: "strict" });
    // A failed request rejects this too, and is reported once.
    transaction.done.catch(() => undefined);
    let text = await transaction.store.get(name);
    if (text === undefined) {
      text = generate();
      await transaction.store.put(text, name);
    }
    await transaction.done;
    return text;
  });
}

/**
 * For a light client: returns a function that tells the zone of this browser's member tabs, as far as it is known.
 * Asking starts a read, because a member may open later. It creates no database, since a guest must leave no trace.
 */
export function zoneOfMemberTabs(): (onKnown: () => void) => string | undefined {
  let zone: string | undefined;
  let readAt = -Infinity;
  const read = async (): Promise<void> => {
    readAt = performance.now();
    if ((await indexedDB.databases()).some(({ name }) => name === PROFILE_DATABASE))
      zone = await withProfile((database) => database.get("profile", "zone"));
  };
  return (onKnown) => {
    // Without access to its storage, the browser has no member tabs either.
    if (zone === undefined && performance.now() - readAt >= READ_AGAIN_MS)
      read().then(
        () => zone && onKnown(),
        () => undefined,
      );
    return zone;
  };
}

const secretName = (cluster: string): string => `secret/${cluster}`;

/** The secret that `localSecret` has generated, if any. This creates no database. */
export async function storedLocalSecret(cluster: string): Promise<string | undefined> {
  if (!(await mayHaveProfile())) return undefined;
  return withProfile((database) => database.get("profile", secretName(cluster)));
}

export async function forgetLocalSecret(cluster: string): Promise<void> {
  if (await mayHaveProfile()) await withProfile((database) => database.delete("profile", secretName(cluster)));
}

/** Older browsers cannot list databases. */
async function mayHaveProfile(): Promise<boolean> {
  return !("databases" in indexedDB) || (await databaseNames()).includes(PROFILE_DATABASE);
}

/**
 * Returns the secret of a cluster that was opened without one. It is stored next to the data, because any code running
 * at this origin can read both anyway.
 */
export async function localSecret(
  cluster: string,
  generate: () => string,
  options: IdentityHost = {},
): Promise<string> {
  await assertLocks(options);
  try {
    return await profileString(secretName(cluster), generate);
  } catch (error) {
    throw new StorageError(
      `Could not read the cluster's secret from IndexedDB (${String(error)}). Nothing was lost. ` +
        "Reload the page, allow this site to store data, or pass the `secret` option.",
    );
  }
}
