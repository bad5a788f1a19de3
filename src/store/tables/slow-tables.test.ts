/** Tables over a slow line, in virtual time. */

import { expect, test } from "vitest";
import { nodeId } from "../../memory-cluster.ts";
import { archiveOf } from "../backup/testing/archives.ts";
import { TableCluster, stockOf } from "./testing/table-cluster.ts";

const TITLE = "x".repeat(200_000);

async function filled(size: number, books: number): Promise<TableCluster> {
  const cluster = await TableCluster.stocked(size);
  for (let i = 0; i < books; i++) await cluster.run(cluster.stock(1).put({ isbn: `${i}`, title: TITLE }));
  return cluster;
}

const throttle = (cluster: TableCluster, n: number, kbps: number) =>
  cluster.hub.throttle(nodeId(n), { kbps, latencyMs: 100 }, cluster.clock);

test("a table of several megabytes reaches a new voter on a slow line once", async () => {
  const cluster = await filled(2, 15);
  const line = throttle(cluster, 3, 1_000);
  await cluster.open(3);
  await cluster.clock.pass(40_000);
  expect(cluster.votes(1)).toEqual({ leader: 1, seats: [1, 2, 3] });
  expect(line.down.bytes).toBeLessThan(1.2 * 15 * TITLE.length);
  // The entries that came with the snapshot are whole.
  const stored = cluster.rowsOf(3).filter((key) => key.includes("/log/"));
  const sizes = stored.map((key) => cluster.disks.get(3)!.stores.meta.get(key)!.length);
  expect(sizes.filter((size) => size > TITLE.length)).toHaveLength(15);
});

test("a light client writes and scans large items, and only its own timeout is final", async () => {
  const cluster = await filled(3, 3);
  const stock = stockOf(await cluster.open(4, true));
  const line = throttle(cluster, 4, 200);
  await cluster.run(stock.put({ isbn: "new", title: TITLE }));
  expect(line.up.bytes).toBeLessThan(1.2 * TITLE.length);
  const before = line.down.bytes;
  expect((await cluster.run(stock.scan())).items).toHaveLength(4);
  expect(line.down.bytes - before).toBeLessThan(1.2 * 4 * TITLE.length);
  const startedAt = cluster.clock.time;
  await cluster.failure(stock.scan({ timeoutMs: 3_000 }));
  expect(cluster.clock.time - startedAt).toBeLessThan(3_500);
});

test("tables are exported and restored over a line on which a page outlasts every timeout", async () => {
  const cluster = await filled(1, 3);
  const phone = await cluster.open(2, true);
  const line = throttle(cluster, 2, 90);
  const archive = await cluster.run(archiveOf(phone));
  expect(line.down.bytes).toBeLessThan(1.2 * 3 * TITLE.length);
  await cluster.run(cluster.at(1).dropTable("stock"));
  const before = line.up.bytes;
  await cluster.run(phone.restore(archive));
  expect(line.up.bytes - before).toBeLessThan(1.2 * 3 * TITLE.length);
  expect((await cluster.run(cluster.stock(1).scan())).items).toHaveLength(3);
});
