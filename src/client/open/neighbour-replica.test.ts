/** Reading another tab's replica, on an in-memory IndexedDB. */

import "fake-indexeddb/auto";
import { openDB } from "idb";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import { Journal } from "../../host/driver/journal.ts";
import { META_KEY } from "../../host/driver/node-disk.ts";
import { PACKING_LIMITS, PackedRecords } from "../../host/driver/packed-records.ts";
import type { StorageWrite } from "../../host/driver/ports.ts";
import { IndexedDbStorage } from "../../host/browser/indexeddb-storage.ts";
import { openNeighbour } from "../../host/browser/neighbour-replica.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import { slotDatabaseName } from "../../host/browser/slots.ts";

const record = (key: string, length: number): StorageWrite => ({
  store: "records",
  key: recordAddress(key as Key, positionOf(key as Key)),
  value: new Uint8Array(length),
});

test("a new tab reads another tab's pages, rows and journal, and writes nothing", async () => {
  const cluster = await MemoryCluster.of(1);
  onTestFinished(() => cluster.close());
  const meta = { store: "meta", key: META_KEY, value: cluster.disks.get(1)!.stores.meta.get(META_KEY)! } as const;
  const storage = new IndexedDbStorage({ databaseName: slotDatabaseName("running", 0) });
  const journal = new Journal(storage, pageClock);
  onTestFinished(() => journal.close());
  await journal.open();
  const stored = [meta, record("a", 1), record("b", 1), record("large", 1_000)];
  await new PackedRecords(storage, PACKING_LIMITS, () => undefined).commit(stored, false);
  await journal.commit([record("b", 2), record("new", 20_000)], "strict");
  await journal.listKeys({ from: "", before: "", reverse: false, countMax: 1 });

  const puts = vi.spyOn(IDBObjectStore.prototype, "put");
  onTestFinished(() => puts.mockRestore());
  const neighbour = (await openNeighbour("running", 1))!;
  const keys = await neighbour.listKeys({ from: "", before: "~", reverse: false, countMax: 10 });
  expect(keys).toEqual(["a", "b", "large", "new"]);
  expect((await neighbour.recordsOf(keys)).map((bytes) => bytes?.length)).toEqual([1, 2, 1_000, 20_000]);
  await neighbour.close();
  expect(puts).not.toHaveBeenCalled();
  expect(await openNeighbour("running", 0)).toBeUndefined();
});

test("the database of a running page of 0.6.0 is neither read, upgraded nor closed", async () => {
  const database = await openDB(slotDatabaseName("older", 0), 5, {
    upgrade: (created) => void created.createObjectStore("identity").add("stored", "storeId"),
  });
  onTestFinished(() => database.close());
  const onVersionChange = vi.fn();
  database.addEventListener("versionchange", onVersionChange);
  expect(await openNeighbour("older", 1)).toBeUndefined();
  expect(onVersionChange).not.toHaveBeenCalled();
});
