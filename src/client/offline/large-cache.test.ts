/** A cache of several pages. */

import { afterEach, expect, test, vi } from "vitest";
import type { Store } from "../api.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import * as records from "../../host/wire/record.ts";
import { INTERNALS } from "../store/internals.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";
import { savedKeys } from "./testing/saved-records.ts";

afterEach(() => void vi.restoreAllMocks());

const KEYS = 257;
const notes = (store: Store) => store.bucket<string>("notes");
const entries = (count: number) => Array.from({ length: count }, (_, i) => [`${i}`, `note ${i}`] as const);
const onDisk = (tab: Tab) => savedKeys(tab.device);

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

test("a store decodes only the saved records that it uses", async () => {
  const { cluster, tab } = await reopenedOffline();
  const decoded = vi.spyOn(records, "decodeRecord");
  const [got, listed] = await cluster.during(
    Promise.all([notes(tab.store).get("7"), notes(tab.store).list({ prefix: "25" })]),
  );
  expect([got.value, listed.length, decoded.mock.calls.length]).toEqual(["note 7", 8, 9]);
});

test("offline writes of keys whose records are not decoded yet build on those records", async () => {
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

test("clearing the cache also deletes the records that are not decoded", async () => {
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
