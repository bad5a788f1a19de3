import "fake-indexeddb/auto";
import { expect, test, vi } from "vitest";
import { IndexedDbStorage } from "./indexeddb-storage.ts";
import { KeyFilter, MISSES_PER_PAGE, PAGE_KEYS } from "./key-filter.ts";

const keysOf = (count: number, end = "") => Array.from({ length: count }, (_, i) => `${i}${end}`).sort();

test.each([0, 5, PAGE_KEYS, 2 * PAGE_KEYS + 1])("none of %i stored keys is ever reported as missing", async (count) => {
  const stored = keysOf(count);
  let calls = 0;
  const filter = new KeyFilter((after, most) =>
    ++calls % 2 === 1
      ? Promise.reject(new Error("The disk has failed."))
      : Promise.resolve(stored.filter((key) => key > after).slice(0, most)),
  );
  for (let round = 0; round < 8; round++) {
    for (let i = 0; i < 2 * MISSES_PER_PAGE; i++) filter.onMiss();
    await Promise.resolve();
    expect(stored.filter((key) => filter.lacks(key))).toEqual([]);
  }
  expect(calls).toBe(2 * (Math.floor(count / PAGE_KEYS) + 1));
  expect(keysOf(1_000, " new").filter((key) => !filter.lacks(key))).toEqual([]);
});

test("after enough empty scans, IndexedDB is not scanned until it has a record", async () => {
  const storage = new IndexedDbStorage({ databaseName: "tabring/scanned" });
  const range = { after: "", before: "z", countMax: 10, bytesMax: 1_000 };
  await storage.open();
  for (let i = 0; i <= MISSES_PER_PAGE; i++) await storage.scan("records", range);

  const scans = vi.spyOn(IDBObjectStore.prototype, "getAll");
  expect(await storage.scan("records", range)).toEqual({ entries: [], done: true });
  expect(scans).not.toHaveBeenCalled();
  scans.mockRestore();
  const value = Uint8Array.of(1);
  await storage.commit([{ store: "records", key: "new", value }], "relaxed");
  expect(await storage.scan("records", range)).toEqual({ entries: [["new", value]], done: true });
  await storage.close();
});

test("after enough misses, IndexedDB is read only for records that exist, old or new", async () => {
  const value = Uint8Array.of(1);
  const records = (...keys: string[]) => keys.map((key) => ({ store: "records", key, value }) as const);
  const hint = { store: "hints", key: "hint", value } as const;
  const [before, storage] = [1, 2].map(() => new IndexedDbStorage({ databaseName: "tabring/filtered" }));
  await before!.open();
  await before!.commit([...records("old"), hint], "relaxed");
  await before!.close();
  await storage!.open();
  await storage!.read(records(...keysOf(MISSES_PER_PAGE)));
  await storage!.commit(records("meanwhile"), "relaxed");

  const gets = vi.spyOn(IDBObjectStore.prototype, "get");
  const found = await storage!.read([...records("none", "old", "meanwhile"), hint, ...records("nor this")]);
  expect(found).toEqual([undefined, value, value, value, undefined]);
  expect(gets.mock.calls.flat()).toEqual(["old", "meanwhile", "hint"]);
  gets.mockRestore();
  await storage!.close();
  await expect(storage!.read(records("none"))).rejects.toThrow("closed");
});
