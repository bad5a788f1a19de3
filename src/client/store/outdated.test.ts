/** What a store does when it meets another release. */

import { expect, onTestFinished, test } from "vitest";
import { PROTOCOL_VERSION } from "../../core/dynamo/protocol/protocol-versions.ts";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import type { Store } from "../api.ts";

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
