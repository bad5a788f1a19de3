/** Tests when a write counts as having left the device, in rings with keeping servers. */

import { expect, test } from "vitest";
import { nodeId } from "../../testing/memory-cluster.ts";
import type { Row } from "./outbox-row.ts";
import { OUTBOX_BYTES_MAX } from "./outbox.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";

const notes = ({ store }: Tab) => store.bucket<string>("notes");

test("with one server, a write that the server has stored is reached and leaves the outbox", async () => {
  const cluster = await OfflineCluster.withServers(1);
  for (const tab of [cluster.tabs[0]!, await cluster.light(), await cluster.light(null)]) {
    const strict = tab.store.bucket<string>("notes", { offline: "fail" });
    for (const bucket of [notes(tab), strict])
      expect(await cluster.during(bucket.put("a", "tea"))).toMatchObject({ reached: true });
    expect(tab.store.unspread.current).toBe(0);
  }
});

test("with one server, an explicit quorum of two is still not reached", async () => {
  const cluster = await OfflineCluster.withServers(1);
  const phone = await cluster.light();
  expect(await cluster.during(notes(phone).put("a", "tea", { w: 2 }))).toMatchObject({ reached: false });
});

test("a member that has continued without its server still counts its writes", async () => {
  const cluster = await OfflineCluster.withServers(1, 1);
  const phone = cluster.tabs[1]!;
  await cluster.setOffline(phone, true, 120_000);
  expect(await cluster.during(notes(phone).put("a", "tea"))).toMatchObject({ reached: false });
  await cluster.pass(60_000);
  expect(phone.store.unspread.current).toBe(1);
  await cluster.setOffline(phone, false, 60_000);
  expect(phone.store.unspread.current).toBe(0);
});

test("a write that the server has stored is confirmed once the ring continues without an absent member", async () => {
  const cluster = await OfflineCluster.withServers(1, 1);
  const phone = await cluster.light();
  await cluster.setOffline(phone, true);
  await cluster.during(notes(phone).put("a", "tea"));
  await cluster.setOffline(cluster.tabs[1]!, true, 0);
  await cluster.setOffline(phone, false, 25_000);
  expect((await cluster.during(notes(cluster.tabs[0]!).get("a"))).value).toBe("tea");
  await cluster.pass(120_000);
  expect(phone.store.unspread.current).toBe(0);
});

test("a light client with a link to only one of three members empties its outbox", async () => {
  const cluster = await OfflineCluster.withServers(1, 2);
  const phone = await cluster.light();
  await cluster.setOffline(phone, true);
  await cluster.during(notes(phone).put("a", "tea"));
  await cluster.setOffline(phone, false, 0);
  for (const member of [2, 3]) cluster.memory.hub.cut(nodeId(phone.node), nodeId(member));
  await cluster.pass(30_000);
  expect([phone.store.status.reachable, phone.store.unspread.current]).toEqual([1, 0]);
});

test("entries that 0.3.0 kept although the server had stored them drain, and bring nothing back", async () => {
  const cluster = await OfflineCluster.withServers(1);
  const [server, phone] = [cluster.tabs[0]!, await cluster.light()];
  await cluster.setOffline(phone, true);
  await cluster.during(notes(phone).putMany(["kept", "replaced", "deleted"].map((key) => [key, "old"])));
  const entries = [...phone.device!.values].filter(([name]) => name.startsWith("outbox/"));
  await cluster.setOffline(phone, false);
  await cluster.during(Promise.all([notes(server).put("replaced", "new"), notes(server).delete("deleted")]));
  await cluster.during(phone.store.close());
  for (const [name, row] of entries) phone.device!.values.set(name, { ...(row as Row), isStored: true });
  await cluster.reload(phone);
  expect(phone.store.unspread.current).toBe(3);
  await cluster.pass(5_000);
  expect(phone.store.unspread.current).toBe(0);
  const expected = [
    { key: "kept", value: "old" },
    { key: "replaced", value: "new", conflict: false },
  ];
  for (const tab of [server, phone]) expect(await cluster.during(notes(tab).list())).toMatchObject(expected);
});

test("a member counts more writes than its outbox has room for, until they have left the device", async () => {
  const cluster = await OfflineCluster.withServers(1, 1);
  const phone = cluster.tabs[1]!;
  await cluster.setOffline(phone, true);
  const count = OUTBOX_BYTES_MAX / 2 ** 20 + 2;
  for (let i = 0; i < count; i++) await cluster.during(notes(phone).put(`${i}`, "x".repeat(2 ** 20 - 100)));
  expect(phone.store.unspread.current).toBe(count);
});

test("a light client with one link gets the quorum for a stored write once a second member returns", async () => {
  const cluster = await OfflineCluster.of(2);
  const [second, phone] = [cluster.tabs[1]!, await cluster.light()];
  await cluster.setOffline(second, true, 10_000);
  expect(await cluster.during(notes(phone).put("a", "tea"))).toMatchObject({ reached: false });
  await cluster.setOffline(second, false, 0);
  cluster.memory.hub.cut(nodeId(phone.node), nodeId(2));
  await cluster.pass(40_000);
  expect([phone.store.status.reachable, phone.store.unspread.current]).toEqual([1, 0]);
});
