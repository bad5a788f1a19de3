/**
 * Converts all databases of a browser to text and back, for pages that run in Node on an in-memory IndexedDB. A line
 * has a database, its version, an object store, a key and a value. An empty object store has a line without a key.
 */

import "fake-indexeddb/auto";
import { KeyObject, type webcrypto } from "node:crypto";
import { IDBFactory } from "fake-indexeddb";
import { openDB } from "idb";
import { formatValue, parseValue } from "../../src/client/testing/recorded-values.ts";
import { PageSocket } from "./page-socket.ts";

/** The globals of a page in a new browser. It has no WebRTC, so its links are relayed. */
export function pageGlobals(): Record<string, unknown> {
  const page = { window: new EventTarget(), document: new EventTarget(), isSecureContext: true };
  return { ...page, indexedDB: new IDBFactory(), WebSocket: PageSocket };
}

export async function readDatabases(): Promise<string> {
  const lines = [];
  for (const { name, version } of await indexedDB.databases()) {
    const database = await openDB(name!);
    for (const store of database.objectStoreNames) {
      const keys = await database.getAllKeys(store);
      if (keys.length === 0) lines.push([name, version, store]);
      for (const key of keys) {
        const value: unknown = await database.get(store, key);
        const plain = isIdentity(store, key) ? await mapKeys(value, describeKey) : value;
        lines.push([name, version, store, formatValue(key), formatValue(plain)]);
      }
    }
    database.close();
  }
  return lines.map((line) => `${line.join("\t")}\n`).join("");
}

/** Creates the databases without the product's code, whose schemas may be newer. */
export async function writeDatabases(text: string): Promise<void> {
  const lines = text.split("\n").flatMap((line) => (line === "" ? [] : [line.split("\t")]));
  for (const name of new Set(lines.map(([each]) => each!))) {
    const own = lines.filter(([each]) => each === name);
    const stores = new Set(own.map(([, , store]) => store!));
    const database = await openDB(name, Number(own[0]![1]), {
      upgrade: (fresh) => stores.forEach((store) => fresh.createObjectStore(store)),
    });
    for (const [, , store = "", keyText, valueText = ""] of own) {
      if (keyText === undefined) continue;
      const [key, value] = [parseValue(keyText) as IDBValidKey, parseValue(valueText)];
      await database.put(store, isIdentity(store, key) ? await mapKeys(value, importKey) : value, key);
    }
    database.close();
  }
}

/** A node's identity is the only value with `CryptoKey`s. */
const isIdentity = (store: string, key: IDBValidKey): boolean => store === "identity" && key === "node";

async function mapKeys<Key>(identity: unknown, convert: (key: Key) => unknown): Promise<object> {
  const fields = Object.entries(identity as Record<string, Key>);
  return Object.fromEntries(await Promise.all(fields.map(async ([name, key]) => [name, await convert(key)] as const)));
}

function describeKey(key: webcrypto.CryptoKey) {
  const { algorithm, extractable, usages } = key;
  const jwk = KeyObject.from(key).export({ format: "jwk" });
  return JSON.parse(JSON.stringify({ jwk, algorithm, extractable, usages })) as {
    jwk: JsonWebKey;
    algorithm: AlgorithmIdentifier;
    extractable: boolean;
    usages: KeyUsage[];
  };
}

function importKey({ jwk, algorithm, extractable, usages }: ReturnType<typeof describeKey>): Promise<CryptoKey> {
  return crypto.subtle.importKey("jwk", jwk, algorithm, extractable, usages);
}
