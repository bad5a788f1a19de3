/** Building the key index for a database that lacks it, on an in-memory IndexedDB. */

import "fake-indexeddb/auto";
import { deleteDB, openDB } from "idb";
import { expect, onTestFinished, test, vi } from "vitest";
import { JOURNAL_LIMITS, Journal } from "../driver/journal.ts";
import { KeyListing } from "../driver/key-listing.ts";
import { IndexedDbStorage, openNodeDatabase } from "./indexeddb-storage.ts";
import { BUILD_PAGE_KEYS } from "./key-index.ts";
import { pageClock } from "./page-clock.ts";

const ALL = { from: "", before: "~", reverse: false, countMax: 10_000 };
const VALUE = Uint8Array.of(1);
const PATIENT = { timeout: 30_000 };
/** Addresses sort in a different order from their keys. */
const addressOf = (key: string) => [...key.padStart(8, "0")].reverse().join("") + key;
const keysUpTo = (count: number) => Array.from({ length: count }, (_, i) => String(1_000 + i));

let databases = 0;

async function unindexedDatabase(keys: readonly string[]): Promise<string> {
  const name = `tabring/index/${databases++}`;
  onTestFinished(() => deleteDB(name));
  const { database } = await openNodeDatabase(name);
  const { store, done } = database.transaction("records", "readwrite");
  for (const key of keys) void store.put(VALUE, addressOf(key));
  await done.finally(() => database.close());
  return name;
}

/** With `slicesPerSecond` near 0, each open indexes exactly one page. */
async function open(databaseName: string, slicesPerSecond = Infinity) {
  const database = new IndexedDbStorage({ databaseName });
  await database.open(() => slicesPerSecond);
  const storage = new Journal(database, pageClock, { ...JOURNAL_LIMITS, foldAfterMs: 0 });
  await storage.open();
  const listed = () => new KeyListing(storage, () => Promise.resolve()).list(ALL);
  const write = (key: string, value: Uint8Array | null) =>
    storage.commit([{ store: "records", key: addressOf(key), value }], "relaxed");
  return { storage, listed, write };
}

async function journalKeys(name: string): Promise<unknown[]> {
  const database = await openDB(name);
  return database.getAllKeys("journal", IDBKeyRange.lowerBound(0)).finally(() => database.close());
}

test("each open resumes an interrupted index build, and lists stay complete meanwhile", async () => {
  const keys = new Set(keysUpTo(2.5 * BUILD_PAGE_KEYS));
  const name = await unindexedDatabase([...keys]);
  const isIndexed: boolean[] = [];
  for (let start = 0; start < 3; start++) {
    const { storage, listed, write } = await open(name, 0.001);
    isIndexed.push((await storage.listKeys(ALL)) !== undefined);
    // One address sorts before the build's current position, and one after it.
    for (const key of [`new${start}0`, `new${start}9`]) await write(key, VALUE).then(() => keys.add(key));
    await write(`100${start}`, null).then(() => keys.delete(`100${start}`));
    await expect.poll(() => journalKeys(name), PATIENT).toEqual([]);
    expect(await listed()).toEqual([...keys].sort());
    await storage.close();
  }
  expect(isIndexed).toEqual([false, false, true]);
});

test.for([1, BUILD_PAGE_KEYS + 1, BUILD_PAGE_KEYS + 2, BUILD_PAGE_KEYS + 5])(
  "an index build whose disk fills up at write %i leaves no gap in the index",
  async (failing) => {
    const keys = keysUpTo(BUILD_PAGE_KEYS + 3);
    const name = await unindexedDatabase(keys);
    const { put } = Object.getOwnPropertyDescriptors(IDBObjectStore.prototype);
    let count = 0;
    const puts = vi.spyOn(IDBObjectStore.prototype, "put").mockImplementation(function (this: unknown, ...given) {
      if (++count >= failing) throw new DOMException("The disk is full.", "QuotaExceededError");
      return put.value!.apply(this, given);
    });
    const first = await open(name);
    await expect.poll(() => count, PATIENT).toBeGreaterThanOrEqual(failing);
    expect(await first.listed()).toEqual(keys);
    await first.storage.close();
    puts.mockRestore();
    const { storage } = await open(name);
    await expect.poll(() => storage.listKeys(ALL), PATIENT).toEqual(keys);
    await storage.close();
  },
);

test("overwriting a record writes no new index entry, unless the record was removed in between", async () => {
  const storage = new IndexedDbStorage({ databaseName: await unindexedDatabase(["read"]) });
  await storage.open();
  await storage.listKeys(ALL);
  const write = (key: string, value: Uint8Array | null) =>
    storage.commit([{ store: "records", key: addressOf(key), value }], "relaxed");
  await storage.read([{ store: "records", key: addressOf("read") }]);
  const puts = vi.spyOn(IDBObjectStore.prototype, "put");
  for (const key of ["written", "written", "read"]) await write(key, VALUE);
  expect(puts.mock.calls.map(([, key]) => key).filter(Array.isArray)).toEqual([["written"]]);
  puts.mockRestore();
  // The first write completes after the removal has started.
  await Promise.all([write("again", VALUE), write("again", null), write("read", null)]);
  for (const key of ["again", "read"]) await write(key, VALUE);
  expect(await storage.listKeys(ALL)).toEqual(["again", "read", "written"]);
  await storage.close();
});
