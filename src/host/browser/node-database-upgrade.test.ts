/** Upgrading a node's database, and meeting the databases of a later release, on an in-memory IndexedDB. */

import "fake-indexeddb/auto";
import { openDB } from "idb";
import { expect, onTestFinished, test, vi } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { LostDatabaseError } from "../driver/device-disk.ts";
import { encodeRow } from "../driver/journal-row.ts";
import { Journal } from "../driver/journal.ts";
import { STORE_NAMES } from "../driver/memory-storage.ts";
import { DeviceDatabase, deviceName } from "./device-database.ts";
import { readIdentity, storedView } from "./identity.ts";
import { IndexedDbStorage, NewerDatabaseError, raiseFences, rowRange } from "./indexeddb-storage.ts";
import { ROW_STORES, SCHEMA_VERSION } from "./node-database-upgrade.ts";
import type { Host } from "./page-checks.ts";
import { pageClock } from "./page-clock.ts";

const ALL = { from: "", before: "~", reverse: false, countMax: 100 };
const VALUE = Uint8Array.of(1);
const ENTRY_1 = rowRange(1, 1).lower as number;
const PROGRESS = utf8Encode("tabring key index 1:built");
const addressOf = (key: string) => `00000000${key}`;

/** Returns an open connection to a database with one record, and an index entry whose record is gone. */
async function storedDatabase(version: 3 | 5, entry1?: Uint8Array) {
  const stores = ["identity", ...STORE_NAMES, ...(version === 5 ? ROW_STORES : [])];
  const database = await openDB(`tabring/${crypto.randomUUID()}/0`, version, {
    upgrade: (created) => stores.forEach((store) => created.createObjectStore(store)),
  });
  await database.put("identity", "stored", "storeId");
  await database.put("records", VALUE, addressOf("kept"));
  await database.put("meta", 0, ["removed"]);
  if (entry1 !== undefined) await database.put("journal", entry1, ENTRY_1);
  return database;
}

async function keysIn(databaseName: string) {
  const storage = new Journal(new IndexedDbStorage({ databaseName, storeId: "stored" }), pageClock);
  await storage.open();
  return storage.listKeys(ALL).finally(() => storage.close());
}

async function stateOf(name: string) {
  const database = await openDB(name);
  const hasEntry = database.objectStoreNames.contains("journal") && (await database.count("journal", ENTRY_1)) > 0;
  database.close();
  return { version: database.version, hasEntry };
}

const WRITES = encodeRow(1, [{ store: "records", key: addressOf("logged"), value: VALUE }], Infinity).head;

test.for([
  ["no journal", 3, undefined, ["kept"]],
  ["the key index's progress as entry 1", 5, PROGRESS, ["kept"]],
  ["writes as entry 1", 5, WRITES, ["kept", "logged"]],
] as const)("a database with %s is upgraded with all its keys", async ([, version, entry1, keys]) => {
  const database = await storedDatabase(version, entry1);
  database.close();
  expect(await keysIn(database.name)).toEqual(keys);
  expect(await stateOf(database.name)).toEqual({ version: SCHEMA_VERSION, hasEntry: entry1 === WRITES });

  const puts = vi.spyOn(IDBObjectStore.prototype, "put");
  onTestFinished(() => puts.mockRestore());
  expect(await keysIn(database.name)).toEqual(keys);
  expect(puts).not.toHaveBeenCalled();
});

test.for(["get", "delete"] as const)("an upgrade that is interrupted after its %s changes nothing", async (step) => {
  const database = await storedDatabase(5, PROGRESS);
  database.close();
  const real = Reflect.get(IDBObjectStore.prototype, step) as (key: IDBValidKey | IDBKeyRange) => IDBRequest;
  const spy = vi.spyOn(IDBObjectStore.prototype, step).mockImplementation(function (this: IDBObjectStore, key) {
    const request = real.call(this, key);
    request.addEventListener("success", () => queueMicrotask(() => this.transaction.abort()));
    return request;
  });
  await expect(keysIn(database.name).finally(() => spy.mockRestore())).rejects.toThrow(/AbortError/);
  expect(await stateOf(database.name)).toEqual({ version: 5, hasEntry: true });
  expect(await keysIn(database.name)).toEqual(["kept"]);
});

test("a stored CryptoKey gives the same id before and after its bytes could be saved", async () => {
  const database = await storedDatabase(5);
  const publicKey = await crypto.subtle.generateKey({ name: "HMAC", hash: "SHA-256" }, true, ["verify"]);
  await database.put("identity", { publicKey }, "node");
  database.close();
  const read = () => readIdentity({ subtle: crypto.subtle } as Host, database.name);
  const puts = vi.spyOn(IDBObjectStore.prototype, "put").mockImplementationOnce(() => {
    throw new DOMException("The disk is full.", "QuotaExceededError");
  });
  onTestFinished(() => puts.mockRestore());
  const first = await read();
  expect([first.fresh, await read(), await read()]).toEqual([false, first, first]);
  expect(puts).toHaveBeenCalledTimes(2);
});

test("a look into the slot of a running page of 0.6.0 neither upgrades nor closes its database", async () => {
  const database = await storedDatabase(5, PROGRESS);
  const onVersionChange = vi.fn(() => database.close());
  database.addEventListener("versionchange", onVersionChange);
  expect(await storedView(database.name)).toBeUndefined();
  expect(onVersionChange).not.toHaveBeenCalled();
  database.close();
  expect(await stateOf(database.name)).toEqual({ version: 5, hasEntry: true });
});

test("a node's storage closes when a later release upgrades its database, and nothing writes to it again", async () => {
  const [databaseName, onClosed] = [`tabring/${crypto.randomUUID()}/0`, vi.fn()];
  const storage = new IndexedDbStorage({ databaseName, onClosed });
  await storage.open();
  (await openDB(databaseName, SCHEMA_VERSION + 1)).close();
  expect(onClosed.mock.calls).toEqual([["upgraded"]]);
  await expect(storage.commit([{ store: "records", key: "a", value: VALUE }], "strict")).rejects.toThrow(/Reload/);
  await expect(new IndexedDbStorage({ databaseName }).open()).rejects.toThrow(NewerDatabaseError);
  await expect(raiseFences(databaseName, [-2])).rejects.toThrow(NewerDatabaseError);
});

test.for(["before", "after"])("a device's database that is upgraded %s it opens takes no write", async (when) => {
  const [cluster, outdated] = [crypto.randomUUID(), vi.fn()];
  const disk = new DeviceDatabase(cluster);
  onTestFinished(() => disk.close());
  disk.open({ changed: vi.fn(), forgotten: vi.fn(), outdated });
  if (when === "after") await disk.write([["a", 1]], true);
  (await openDB(deviceName(cluster), 2)).close();
  // A page whose database is open learns it from the upgrade, even if it never writes again.
  expect(outdated.mock.calls.length > 0).toBe(when === "after");
  await expect(disk.write([["b", 2]], true)).rejects.toThrow(LostDatabaseError);
  expect(outdated).toHaveBeenCalled();
});
