/** Tests the in-memory cluster, and the names of `tabring/testing`. */

import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryStorage } from "../host/driver/memory-storage.ts";
import { MemoryCluster, nodeId } from "./memory-cluster.ts";
import * as testing from "../testing.ts";

async function open(...given: Parameters<typeof MemoryCluster.of>) {
  const cluster = await MemoryCluster.of(...given);
  onTestFinished(() => cluster.close());
  return cluster;
}

test("`tabring/testing` exports the released names", async () => {
  expect(new Set(Object.keys(testing))).toEqual(new Set(["dynamodbFaults", "testCluster"]));
  await using cluster = await testing.testCluster(1);
  const released = ["add", "close", "cut", "heal", "pass", "restart", "stores"];
  expect(Object.keys(cluster).sort()).toEqual([...released, "throttle"]);
});

test("nodes have fixed ids and zones, keep their disks, and stay cut until the hub heals", async () => {
  const cluster = await open(3, "shop", { w: 3 });
  const { clock, hub, stores, disks } = cluster;
  expect([clock.time, nodeId(26)]).toEqual([36_000, `${"0".repeat(30)}1a`]);
  expect(stores[0]!.status).toMatchObject({ cluster: "shop", parameters: { w: 3, partitions: 16 } });
  expect(stores[0]!.nodes()).toMatchObject([1, 2, 3].map((n) => ({ node: nodeId(n), zone: `zone-${n}` })));

  const disk = disks.get(3);
  await stores[2]!.close();
  hub.cut(nodeId(1), nodeId(2));
  const reopened = await cluster.open(3);
  expect([stores.indexOf(reopened), reopened.status.node, disks.get(3) === disk]).toEqual([3, nodeId(3), true]);
  await expect(clock.during(reopened.put("key", Uint8Array.of(1)))).resolves.toBeDefined();
  await expect(clock.during(stores[0]!.get("key", { r: 3 }))).rejects.toThrow();
  hub.heal();
  await clock.pass(30_000);
  await clock.during(reopened.leave());
  expect(cluster.discarded).toEqual([3]);
  await cluster.close();
  expect(stores.map(({ status }) => status.state)).toEqual(Array(4).fill("closed"));
});

test("the clock moves only when told, orders timers, and rejects with a timer's error", async () => {
  const { clock } = new MemoryCluster("test");
  const ran: string[] = [];
  for (const [name, ms] of Object.entries({ c: 20, a: 10, b: 10 })) clock.after(ms, () => ran.push(name + clock.now()));
  clock.after(5, () => ran.push("cancelled"))();
  await clock.pass(10);
  expect([ran, clock.pending, clock.wall()]).toEqual([["a1010", "b1010"], 1, 1_700_000_001_010]);
  clock.time += 40;
  expect(await clock.during(new Promise((resolve) => clock.after(150, () => resolve(clock.now()))))).toBe(1_200);
  expect([ran.at(-1), clock.time]).toEqual(["c1050", 1_250]);
  clock.after(1, () => expect.unreachable("from a timer"));
  await expect(clock.pass(1)).rejects.toThrow("from a timer");
});

test("a test can start a light client, and replace a node's parts", async () => {
  const cluster = await open(1);
  const storage = new MemoryStorage();
  const opened = vi.spyOn(storage, "open");
  cluster.storageOf = () => storage;
  cluster.partsOf = (n) => ({ zone: `rack-${n}` });
  const before = cluster.clock.time;
  await cluster.start(2);
  expect([cluster.clock.time, opened.mock.calls.length]).toEqual([before, 1]);
  cluster.storageOf = undefined;
  expect((await cluster.open(3, true)).status.role).toBe("light");
  expect(cluster.stores[0]!.nodes()[1]).toMatchObject({ node: nodeId(2), zone: "rack-2" });
});

test("guests of one browser share their device", async () => {
  const cluster = await open(1);
  const [member] = cluster.stores;
  await cluster.clock.during(member!.setRole("reader", { read: ["/"] }));
  const invite = await cluster.clock.during(member!.grant({ role: "reader", expiresMs: 3_600_000 }));
  const guests = [
    await cluster.guest(2, invite),
    await cluster.guest(3, invite.grant, 2),
    await cluster.guest(4, invite),
  ];
  expect(guests.map(({ status }) => status.guest?.access)).toEqual(Array(3).fill("admitted"));
  const devices = [2, 3, 4].map((n) => cluster.devices.get(n));
  expect(devices.map((device) => devices.indexOf(device))).toEqual([0, 0, 2]);
});
