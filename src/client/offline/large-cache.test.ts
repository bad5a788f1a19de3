/** A cache of more records than a store reads when it opens. */

import { afterEach, expect, test, vi } from "vitest";
import type { Store } from "../api.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { MemoryDevice, READ_ANYWAY_MAX } from "../../host/driver/device-disk.ts";
import { INTERNALS } from "../store/internals.ts";
import { CACHE_RECORDS_MAX } from "./record-cache.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";

afterEach(() => void vi.restoreAllMocks());

const KEYS = READ_ANYWAY_MAX + 1;
const notes = (store: Store) => store.bucket<string>("notes");
const entries = (count: number) => Array.from({ length: count }, (_, i) => [`${i}`, `note ${i}`] as const);
const inMemory = (tab: Tab) => [...tab.store[INTERNALS][1].cache.keys()];
const onDisk = (tab: Tab) => [...tab.device!.values.keys()].filter((name) => name.startsWith("cache/"));

/** Returns a light client that has cached KEYS notes, and has just opened without a network. */
async function reopenedOffline() {
  const cluster = await OfflineCluster.withServers(1);
  const server = notes(cluster.tabs[0]!.store);
  await cluster.during(server.putMany(entries(KEYS)));
  const tab = await cluster.light(new MemoryDevice());
  await cluster.during(notes(tab.store).list());
  await cluster.setOffline(tab, true, 500);
  await cluster.reload(tab);
  return { cluster, server, tab };
}

test("a store reads a large cache by key and by prefix, and the rest later", async () => {
  const { cluster, tab } = await reopenedOffline();
  expect(inMemory(tab)).toEqual([]);
  const [got, listed] = await cluster.during(
    Promise.all([notes(tab.store).get("7"), notes(tab.store).list({ prefix: "25" })]),
  );
  expect([got.value, listed.length, inMemory(tab).length]).toEqual(["note 7", 8, 9]);
  await cluster.pass(5_000);
  expect(inMemory(tab)).toHaveLength(KEYS);
  // The records that were used are evicted last.
  expect(inMemory(tab).slice(-9)).toContain("notes/7");
});

test("a store that adds to its cache soon reads the rest, so that its limits hold in a short visit", async () => {
  const { cluster, tab } = await reopenedOffline();
  const { cache } = tab.store[INTERNALS][1];
  await cluster.during(tab.store[INTERNALS][1].loading("notes/7", true)!);
  const set = cache.get("notes/7" as Key);
  for (let i = 0; i < CACHE_RECORDS_MAX - 10; i++) cache.set(`other/${i}` as Key, set);
  await cluster.pass(1_000);
  expect(onDisk(tab)).toHaveLength(CACHE_RECORDS_MAX);
  expect(onDisk(tab)).toEqual(expect.arrayContaining(["cache/notes/7\0", "cache/other/0\0"]));
});

test("offline writes of keys whose records are still unread build on those records", async () => {
  const { cluster, server, tab } = await reopenedOffline();
  const own = notes(tab.store);
  const calls = [own.update("1", (note) => `${note}!`), own.put("2", "new"), own.create("3", "new"), own.delete("4")];
  // The page crashes while the calls still wait for a link.
  for (const call of calls) call.catch(() => undefined);
  await cluster.pass(300);
  await cluster.crash(tab);
  await cluster.setOffline(tab, false);
  const found = await cluster.during(server.getMany(["1", "2", "3", "4"]));
  expect(found.map(({ values }) => values)).toEqual([["note 1!"], ["new"], ["note 3"], []]);
});

test("clearing the cache also deletes the records that are unread", async () => {
  const { cluster, tab } = await reopenedOffline();
  tab.store[INTERNALS][1].cache.clear();
  await cluster.pass(500);
  expect(onDisk(tab)).toEqual([]);
});

test("a member saves only 1,000 records that its replica has, and reads the others offline too", async () => {
  const cluster = await OfflineCluster.withServers(1, 1);
  const tab = cluster.tabs[1]!;
  await cluster.during(notes(tab.store).putMany(entries(1_050)));
  await cluster.setOffline(tab, true, 500);
  await cluster.reload(tab);
  expect(onDisk(tab)).toHaveLength(1_000);
  const { value } = await cluster.during(notes(tab.store).update("1049", (note) => `${note}!`));
  expect([value, (await cluster.during(notes(tab.store).list())).length]).toEqual(["note 1049!", 1_050]);
});
