/** What a store does when it meets another release. */

import "fake-indexeddb/auto";
import { openDB } from "idb";
import { expect, onTestFinished, test } from "vitest";
import { ProtocolVersionError } from "../../base/errors.ts";
import { defaultParameters } from "../../core/dynamo/protocol/config.ts";
import { PROTOCOL_VERSION } from "../../core/dynamo/protocol/protocol-versions.ts";
import { DeviceDatabase, deviceName } from "../../host/browser/device-database.ts";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import { randomBytes } from "../../testing/memory-nodes.ts";
import type { Store } from "../api.ts";
import { TableCluster } from "./tables/testing/table-cluster.ts";

const NEXT = PROTOCOL_VERSION + 1;

async function clusterOf(...given: Parameters<typeof MemoryCluster.of>): Promise<MemoryCluster> {
  const cluster = await MemoryCluster.of(...given);
  onTestFinished(() => cluster.close());
  return cluster;
}

async function upgrade(cluster: MemoryCluster, n: number): Promise<Store> {
  await cluster.clock.during(cluster.stores[n - 1]!.close());
  cluster.protocols.set(n, NEXT);
  return cluster.open(n);
}

function causesOf(store: Store): string[] {
  const causes: string[] = [];
  store.on("outdated", ({ cause }) => causes.push(cause));
  return causes;
}

test("a member that meets a newer one is outdated, and the newer one says what is wrong", async () => {
  const cluster = await clusterOf(2);
  const older = cluster.stores[0]!;
  const causes = causesOf(older);
  const newer = await upgrade(cluster, 2);
  await cluster.clock.pass(20_000);
  expect([causes, older.status.outdated, newer.status.outdated]).toEqual([["peer"], true, undefined]);
  expect(older.status.reason).toContain("Reload");
  expect(newer.status.reason).toContain("runs an older release");
});

test.each([{}, { dormantAfterMs: undefined, removeAfterMs: 60_000 }])(
  "outdated members declare nobody dormant and remove nobody (%o)",
  async (config) => {
    const cluster = await clusterOf(4, "test", {}, config);
    await upgrade(cluster, 4);
    await cluster.clock.pass(180_000);
    const older = cluster.stores[0]!;
    expect(older.nodes().find(({ node }) => node === nodeId(4))?.state).toBe("absent");
    await expect(older.remove(nodeId(4), { force: true })).rejects.toThrow("another release");
  },
);

test("an outdated node founds no cluster", async () => {
  const cluster = await clusterOf(1);
  cluster.protocols.set(2, PROTOCOL_VERSION - 1);
  const older = await cluster.open(2);
  await expect(older.goOnWithout([])).rejects.toThrow("another release");
  expect(older.status).toMatchObject({ state: "waiting", outdated: true });
});

test("a new page founds no cluster while its server runs an older release", async () => {
  const cluster = new (class extends MemoryCluster {
    readonly page = this.assemble(1, "test", { random: randomBytes(1), cache: true, present: () => [] });
  })("test");
  const { store, transport } = cluster.page;
  onTestFinished(() => store.close());
  const serverRefusal = new ProtocolVersionError(PROTOCOL_VERSION, PROTOCOL_VERSION - 1, "server");
  Object.assign(transport, { seedState: "connecting", serverRefusal });
  await cluster.clock.during(store.open({ ...defaultParameters, partitions: 16 }));
  await cluster.clock.pass(60_000);
  expect([store.status.state, store.status.outdated, store.nodes()]).toEqual(["waiting", undefined, []]);
  // A server that is only down does not stop it.
  Object.assign(transport, { serverRefusal: undefined });
  await cluster.clock.pass(10_000);
  expect(store.nodes()).toHaveLength(1);
});

test("a store is outdated once a later release has upgraded the device's database", async () => {
  const [cluster, name] = [await clusterOf(0), crypto.randomUUID()];
  cluster.partsOf = () => ({ device: new DeviceDatabase(name) });
  const store = await cluster.open(1);
  const causes = causesOf(store);
  await expect.poll(() => indexedDB.databases()).toContainEqual({ name: deviceName(name), version: 1 });
  (await openDB(deviceName(name), 2)).close();
  await cluster.clock.pass(1_000);
  expect(causes).toEqual(["database"]);
  expect([store.status.outdated, store.status.reason]).toEqual([true, expect.stringContaining("Reload")]);
});

test("an outdated majority creates no tables until it is upgraded", async () => {
  const cluster = await TableCluster.bare(3);
  const define = () => cluster.at(1).setTable("stock", { partition: "isbn" });
  await cluster.clock.pass(20_000);
  await upgrade(cluster, 3);
  await cluster.clock.pass(20_000);
  expect(await cluster.failure(define())).toMatchObject({ name: "NoMajorityError", mayTakeEffect: false });
  for (const n of [1, 2]) await upgrade(cluster, n);
  await cluster.clock.pass(20_000);
  await cluster.run(define());
});

test("outdated nodes keep serving the tables in which they have a majority", async () => {
  const cluster = await TableCluster.stocked(3);
  await upgrade(cluster, 3);
  await cluster.clock.pass(20_000);
  expect(cluster.at(1).status.outdated).toBe(true);
  expect((await cluster.run(cluster.stock(1).put({ isbn: "1" }))).written).toBe(true);
});

test.each([
  ["itself", 1, "another release"],
  ["a light client", 4, "newest copy is outdated"],
])("an outdated node recovers no tables for %s", async (_, n, message) => {
  const cluster = await TableCluster.stocked(3);
  await cluster.open(4, true);
  for (const other of [2, 3]) cluster.cutOff(other);
  cluster.stores[0]!.markOutdated("tab");
  await cluster.clock.pass(20_000);
  const plan = await cluster.run(cluster.at(n).plan({ kind: "recover" }));
  expect(plan.isNeeded).toBe(true);
  expect((await cluster.failure(cluster.at(n).commit(plan, { accept: "loss" }))).message).toContain(message);
});

test("an outdated light client rejects `ready` with the reason", async () => {
  const cluster = await clusterOf(1);
  await upgrade(cluster, 1);
  const light = await cluster.open(2, true);
  await expect(cluster.clock.during(light.ready())).rejects.toMatchObject({ code: "protocol-version" });
  expect(light.status.outdated).toBe(true);
});

test("an outdated guest keeps its write, which arrives after its reload", async () => {
  const cluster = await clusterOf(1);
  const first = cluster.stores[0]!;
  await cluster.clock.during(first.setRole("writer", { read: ["notes/"], write: ["notes/"] }));
  const invite = await cluster.clock.during(first.grant({ role: "writer", expiresMs: 3_600_000 }));
  const guest = await cluster.guest(2, invite);
  const member = await upgrade(cluster, 1);
  await cluster.clock.pass(20_000);
  await cluster.clock.during(guest.bucket("notes").put("today", "tea"));
  expect(guest.status).toMatchObject({ outdated: true, guest: { waiting: 1 } });
  expect(guest.status.reason.match(/Reload/g), "asks for a reload once").toHaveLength(1);
  await cluster.clock.during(guest.close());
  cluster.protocols.set(3, NEXT);
  await cluster.guest(3, invite, 2);
  await cluster.clock.pass(20_000);
  expect((await cluster.clock.during(member.bucket("notes").get("today"))).value).toBe("tea");
});

test("a newer guest makes no member outdated", async () => {
  const cluster = await clusterOf(1);
  const member = cluster.stores[0]!;
  await cluster.clock.during(member.setRole("reader", { read: ["notes/"] }));
  const invite = await cluster.clock.during(member.grant({ role: "reader", expiresMs: 3_600_000 }));
  cluster.protocols.set(2, NEXT);
  const guest = await cluster.guest(2, invite);
  expect([member.status.outdated, guest.status.outdated]).toEqual([undefined, undefined]);
  expect(guest.status.reason).toContain("runs an older release");
});

test("a newer page does not make a server outdated", async () => {
  const cluster = await clusterOf(0);
  cluster.partsOf = (n) => (n === 1 ? { zone: "keeper:1", isServer: true } : {});
  const server = await cluster.open(1);
  cluster.protocols.set(2, NEXT);
  const page = await cluster.open(2);
  expect([server.status.outdated, page.status.reason]).toEqual([undefined, expect.stringContaining("older release")]);
});
