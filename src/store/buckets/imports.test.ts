/** How many requests and notifications a large `putMany` causes. These tests count, in virtual time. */

import { afterEach, expect, test, vi } from "vitest";
import { Driver } from "../../driver/driver.ts";
import { OfflineCluster } from "../../offline/testing/offline-cluster.ts";
import { guestRoom, notes, subscribed } from "./testing/guest-room.ts";

afterEach(() => void vi.restoreAllMocks());

const entries = (count: number, value = "new") => Array.from({ length: count }, (_, i) => [`${i}`, value] as const);

test.for([1, 0])("with %i servers, an import reads no new keys, and still replaces existing ones", async (servers) => {
  const cluster = await (servers === 0 ? OfflineCluster.of(1) : OfflineCluster.withServers(servers));
  const other = notes(cluster.tabs[0]!.store);
  await cluster.during(other.put("199", "old"));
  const tab = await cluster.light();
  const gets = vi.spyOn(Driver.prototype, "get");
  await cluster.during(notes(tab.store).putMany(entries(200)));
  expect(gets.mock.calls.length).toBeLessThanOrEqual(2);
  expect((await cluster.during(other.get("199"))).values).toEqual(["new"]);
});

test("an import reads its keys where a coordinator may lack an acknowledged write", async () => {
  const cluster = await OfflineCluster.of(3);
  const gets = vi.spyOn(Driver.prototype, "get");
  await cluster.during(notes(cluster.tabs[0]!.store).putMany(entries(10)));
  expect(gets).toHaveBeenCalledTimes(10);
});

test("a guest imports one record for each request of its role's rate", async () => {
  const { cluster, ada } = await guestRoom({ write: ["notes/"] });
  const gets = vi.spyOn(Driver.prototype, "get");
  const done = vi.fn();
  void notes(ada).putMany(entries(400)).then(done);
  await cluster.pass(4_600);
  expect([done.mock.calls.length, gets.mock.calls.length]).toEqual([1, 0]);
});

test("a live list announces a burst four times a second, but its own page's edit at once", async () => {
  const cluster = await OfflineCluster.withServers(1);
  const tab = await cluster.light();
  const live = subscribed(notes(tab.store).live());
  await cluster.pass(1_000);
  const lengths: number[] = [];
  live.subscribe(({ length }) => void lengths.push(length));
  const all = entries(600);
  const burst = async (): Promise<void> => {
    void notes(cluster.tabs[0]!.store).putMany(all.splice(0, 10));
    await cluster.pass(10);
  };
  while (all.length > 250) await burst();
  lengths.length = 0;
  while (all.length > 50) await burst();
  expect(lengths.length).toBeLessThanOrEqual(2);
  void notes(tab.store).put("own", "edit");
  await Promise.resolve();
  expect(lengths.at(-1)).toBe(551);
  await burst();
  await cluster.pass(250);
  expect(lengths.at(-1)).toBe(561);
});
