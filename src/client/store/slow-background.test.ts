/** Joins, repairs, departures and exports over a slow line, in virtual time. */

import { expect, onTestFinished, test } from "vitest";
import type { Store } from "../api.ts";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import { archiveOf } from "./backup/testing/archives.ts";

/** The size of a file's chunk. */
const CHUNK = 262_144;

async function clusterOf(...given: Parameters<typeof MemoryCluster.of>): Promise<MemoryCluster> {
  const cluster = await MemoryCluster.of(...given);
  onTestFinished(() => cluster.close());
  return cluster;
}

/** Returns the bytes of the values. */
async function fill(cluster: MemoryCluster, store: Store, count: number, size = CHUNK): Promise<number> {
  const puts = Array.from({ length: count }, (_, i) => store.put(`parts/${i}`, new Uint8Array(size).fill(i)));
  await cluster.clock.during(Promise.all(puts));
  await cluster.clock.pass(6_000);
  return count * size;
}

const lineMs = (bytes: number, kbps: number): number => (bytes * 8) / kbps;
const throttle = (cluster: MemoryCluster, n: number, kbps: number) =>
  cluster.hub.throttle(nodeId(n), { kbps, latencyMs: 100 }, cluster.clock);
const recordsOn = (cluster: MemoryCluster, n: number): number =>
  cluster.disks
    .get(n)!
    .stores.records.keys()
    .filter((address) => address.includes("parts/")).length;

/** Fails unless `holds` becomes true within this time. */
async function within(cluster: MemoryCluster, ms: number, holds: () => boolean, meanwhile?: () => Promise<void>) {
  for (const end = cluster.clock.time + ms; !holds() && cluster.clock.time < end; await cluster.clock.pass(2_000))
    await meanwhile?.();
  expect(holds()).toBe(true);
}

test.each([
  [1_000, 20],
  [100, 4],
])("a member joins at %i kbit a cluster with %i chunks, and its puts meet their quorum", async (kbps, chunks) => {
  const cluster = await clusterOf(2, "slow", { partitions: 256 });
  const bytes = await fill(cluster, cluster.stores[0]!, chunks);
  const line = throttle(cluster, 3, kbps);
  const phone = await cluster.open(3);
  let puts = 0;
  const put = async (): Promise<void> => {
    const written = await cluster.clock.during(phone.bucket("notes").put(`note-${puts++}`, "small"));
    expect(written.reached).toBe(true);
  };
  await within(cluster, 1.5 * lineMs(bytes, kbps) - 5_000, () => phone.status.state === "online", put);
  await cluster.clock.pass(30_000);
  expect(recordsOn(cluster, 3)).toBe(chunks);
  expect(line.down.bytes).toBeLessThan(1.5 * bytes);
});

test("reads meet their quorum of two while the second member is joining over a slow line", async () => {
  const cluster = await clusterOf(1, "slow", { partitions: 16 });
  const first = cluster.stores[0]!;
  const keys = Array.from({ length: 32 }, (_, i) => `note-${i}`);
  await cluster.clock.during(first.bucket("notes").putMany(keys.map((key) => [key, "small"])));
  const bytes = await fill(cluster, first, 20);
  throttle(cluster, 2, 1_000);
  const phone = await cluster.open(2);
  const reads: Promise<string>[] = [];
  // Without a timeout of its own, a get would also succeed by waiting for the whole download.
  const read = (key: string) => first.get(`notes/${key}`, { timeoutMs: 3_000 }).then(() => "", String);
  const readAll = () => Promise.resolve(void reads.push(...keys.map(read)));
  await within(cluster, 2 * lineMs(bytes, 1_000), () => phone.status.state === "online", readAll);
  const failures = (await cluster.clock.during(Promise.all(reads))).filter(Boolean);
  expect(failures).toEqual([]);
});

test.each([
  ["was closed", 12, CHUNK, {}],
  ["was closed", 1_000, 1_500, {}],
  ["became dormant", 12, CHUNK, { dormantAfterMs: 5_000 }],
])("a member that %s gets %i missed records of %i bytes once", async (_, count, size, config) => {
  const cluster = await clusterOf(3, "slow", {}, config);
  await cluster.stores[2]!.close();
  await cluster.clock.pass(20_000);
  const bytes = await fill(cluster, cluster.stores[0]!, count, size);
  const line = throttle(cluster, 3, 500);
  await cluster.open(3);
  await within(cluster, 1.5 * lineMs(bytes, 500), () => recordsOn(cluster, 3) === count);
  await within(cluster, 20_000, () => cluster.stores[0]!.status.hintsOwed === 0);
  await cluster.clock.pass(30_000);
  expect(line.down.bytes).toBeLessThan(1.5 * bytes);
});

test("a member leaves over a slow line with long round trips", async () => {
  const cluster = await clusterOf(2, "slow", { n: 1, r: 1, w: 1 });
  await fill(cluster, cluster.stores[0]!, 8);
  const bytes = recordsOn(cluster, 2) * CHUNK;
  const line = cluster.hub.throttle(nodeId(2), { kbps: 200, latencyMs: 520 }, cluster.clock);
  void cluster.stores[1]!.leave();
  await within(cluster, 1.5 * lineMs(bytes, 200) + 30_000, () => cluster.discarded.includes(2));
  expect(recordsOn(cluster, 1)).toBe(8);
  expect(line.up.bytes).toBeLessThan(1.5 * bytes);
});

test.each([
  ["light client", true],
  ["member", false],
])("the export of a %s over a slow line downloads about the archive's bytes", async (_, isLight) => {
  const cluster = await clusterOf(3, "slow", { n: 2, r: 1, w: 2 });
  await fill(cluster, cluster.stores[0]!, 8);
  const store = isLight ? await cluster.open(4, true) : cluster.stores[2]!;
  const line = throttle(cluster, isLight ? 4 : 3, 200);
  const archive = await cluster.clock.during(archiveOf(store));
  expect(archive.length).toBeGreaterThan(8 * CHUNK);
  expect(line.down.bytes).toBeLessThan(1.2 * archive.length);
});

test("a light client restores and rewinds large values over a slow line, and sends each once", async () => {
  const cluster = await clusterOf(2, "slow", {}, { history: { parts: { keepMs: 3_600_000 } } });
  const [laptop, phone] = [cluster.stores[0]!, await cluster.open(3, true)];
  const empty = cluster.clock.wall();
  await cluster.clock.pass(2_000);
  const bytes = await fill(cluster, laptop, 3);
  const archive = await cluster.clock.during(archiveOf(laptop));
  const line = throttle(cluster, 3, 200);
  await cluster.clock.during(phone.rewind("parts", empty));
  expect(await cluster.clock.during(phone.restore(archive))).toMatchObject({ written: 3 });
  expect(line.up.bytes).toBeLessThan(1.2 * bytes);
});
