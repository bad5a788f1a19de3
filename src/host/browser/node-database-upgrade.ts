/**
 * Converts a node's database of any release to today's schema. No other file knows the earlier schemas.
 *
 * | schema | what it adds |
 * |---|---|
 * | 1 to 3 | the identity, and the stores of the `Storage` port |
 * | 4 and 5 | the journal, whose entry 1 may be the progress of the key index instead of writes |
 * | 6 | that progress has its own name, and the node's state may have format 6 |
 * | 7 | pages, into which small records move as they are read (`packed-records.ts`) |
 *
 * A release refuses a database with a later schema, so an outdated page cannot damage it. Only the tab that holds the
 * slot's lock upgrades a database, so a page that is still running keeps its own.
 */

import { STORE_NAMES } from "../driver/memory-storage.ts";

export const SCHEMA_VERSION = 7;
/** The object stores for the headers and the payloads (bodies) of journal entries. */
export const ROW_STORES = ["journal", "bodies"] as const;

/** Where schema 5 has the progress of the key index, and how that value begins. */
const PROGRESS_KEY = 65_536;
const PROGRESS_PREFIX = "tabring key index 1:";

/**
 * Runs in IndexedDB's upgrade transaction, so an interruption leaves the database as it was. It adds no value to an
 * existing database, because a full disk would then keep the node from starting.
 */
export function upgradeSchema(transaction: IDBTransaction, oldVersion: number): void {
  const { db } = transaction;
  for (const store of [...STORE_NAMES, ...ROW_STORES, "pages"])
    if (!db.objectStoreNames.contains(store)) db.createObjectStore(store);
  if (oldVersion === 0) return void db.createObjectStore("identity").add(crypto.randomUUID(), "storeId");

  // Without a recorded progress, the key index is rebuilt in the background.
  const journal = transaction.objectStore("journal");
  const request = journal.get(PROGRESS_KEY);
  request.onsuccess = () => {
    const entry: unknown = request.result;
    const start = entry instanceof Uint8Array && new TextDecoder().decode(entry.subarray(0, PROGRESS_PREFIX.length));
    if (start === PROGRESS_PREFIX) journal.delete(PROGRESS_KEY);
  };
}

/** The source of the node id as releases up to 0.6.0 store it, under the name `node`. */
export interface StoredCryptoKey {
  /** An HMAC key, or the public half of an Ed25519 pair. WebKit reads null if it cannot unwrap the key. */
  readonly publicKey: CryptoKey | null;
}

/**
 * Returns the bytes of the key, or undefined if the browser cannot read it. The export is asynchronous, so it cannot be
 * part of the upgrade transaction. The stored key stays, so a start that fails to `save` the bytes can be repeated.
 */
export async function convertKey(
  subtle: Pick<SubtleCrypto, "exportKey">,
  stored: StoredCryptoKey | null,
  save: (key: Uint8Array) => Promise<unknown>,
): Promise<Uint8Array<ArrayBuffer> | undefined> {
  if (!stored?.publicKey) return undefined;
  const key = new Uint8Array(await subtle.exportKey("raw", stored.publicKey));
  // The CryptoKey may become unreadable later. A full disk must not keep the node from starting.
  await save(key).catch(() => undefined);
  return key;
}
