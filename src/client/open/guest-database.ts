/**
 * The IndexedDB database `tabring/<cluster>/guest`, which has the keyring as its only record. Transactions keep the
 * tabs consistent, so it needs no Web Lock and works over plain HTTP. No connection stays open between calls.
 */

import type { IDBPDatabase } from "idb";
import { inTime, openInTime, retried } from "../../host/browser/database-calls.ts";
import type { KeyringRecord } from "../store/access/keyring.ts";

const STORE = "keyring";

/** Also the name of the BroadcastChannel on which `forgetCluster` tells open stores to close. */
export const guestDatabaseName = (cluster: string): string => `tabring/${cluster}/guest`;

/**
 * Changes the record atomically, and returns the result. If there is no record, starts from `fresh`; without `fresh`,
 * returns undefined and creates no database.
 */
export function updateKeyring(
  cluster: string,
  change: (record: KeyringRecord) => KeyringRecord,
  fresh?: KeyringRecord,
): Promise<KeyringRecord | undefined> {
  return retried(() => updateOnce(cluster, change, fresh));
}

async function updateOnce(
  cluster: string,
  change: (record: KeyringRecord) => KeyringRecord,
  fresh: KeyringRecord | undefined,
): Promise<KeyringRecord | undefined> {
  const database = await connect(cluster, fresh !== undefined);
  if (database === undefined) return undefined;
  try {
    const transaction = database.transaction(STORE, "readwrite", { durability: "strict" });
    const update = async () => {
      const stored = (await transaction.store.get(STORE)) as KeyringRecord | undefined;
      const record = stored === undefined ? fresh : change(stored);
      // An unchanged record is not written, so that a returning guest keeps its identity on a full disk.
      if (JSON.stringify(record) !== JSON.stringify(stored)) await transaction.store.put(record, STORE);
      return record;
    };
    return (await inTime(Promise.all([update(), transaction.done])))[0];
  } finally {
    database.close();
  }
}

async function connect(cluster: string, mayCreate: boolean): Promise<IDBPDatabase | undefined> {
  let isMissing = false;
  try {
    return await openInTime(guestDatabaseName(cluster), {
      upgrade(database, _from, _to, transaction) {
        transaction.done.catch(() => undefined);
        isMissing = !mayCreate;
        if (isMissing) transaction.abort();
        else database.createObjectStore(STORE);
      },
    });
  } catch (error) {
    if (isMissing) return undefined;
    throw error;
  }
}
