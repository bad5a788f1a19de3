/** Tables over a slow line, in virtual time. */

import { expect, onTestFinished, test, vi } from "vitest";
import { Prng } from "../../../base/prng.ts";
import { sampleOf } from "../../../base/testing/sample.ts";
import { SplitSeeds } from "../../../core/tables/partitions/split-seeds.ts";
import { Gateway } from "../../dynamodb/gateway.ts";
import { COUNTERS } from "../../dynamodb/testing/requests.ts";
import { nodeId } from "../../../testing/memory-cluster.ts";
import { archiveOf } from "../backup/testing/archives.ts";
import { TableCluster, stockOf } from "./testing/table-cluster.ts";

const TITLE = "x".repeat(200_000);
const random = Prng.fromNumber(1);
/** A link sends a value that resembles an earlier one as a short patch. */
const newTitle = (length = TITLE.length): string => random.hex(length / 2);

async function filled(size: number, books: number): Promise<TableCluster> {
  const cluster = await TableCluster.stocked(size);
  for (let i = 0; i < books; i++) await cluster.run(cluster.stock(1).put({ isbn: `${i}`, title: newTitle() }));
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
  await cluster.run(stock.put({ isbn: "new", title: newTitle() }));
  expect(line.up.bytes).toBeLessThan(1.2 * TITLE.length);
  const before = line.down.bytes;
  expect((await cluster.run(stock.scan())).items).toHaveLength(4);
  expect(line.down.bytes - before).toBeLessThan(1.2 * 4 * TITLE.length);
  for (const isbn of ["0", "1", "2"]) await cluster.run(cluster.stock(1).put({ isbn, title: newTitle() }));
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

test("a guest reads a large item over a slow line once", async () => {
  const cluster = await filled(1, 1);
  await cluster.run(cluster.at(1).setRole("reader", { tables: { read: ["stock"] } }));
  const guest = await cluster.guest(9, await cluster.run(cluster.at(1).grant({ role: "reader", expiresMs: 600_000 })));
  const line = cluster.hub.throttle(guest.status.node, { kbps: 100 }, cluster.clock);
  expect((await cluster.run(stockOf(guest).get({ isbn: "0" }))).item?.title).toHaveLength(TITLE.length);
  expect(line.down.bytes).toBeLessThan(1.2 * TITLE.length);
});

test("a DynamoDB request outlasts the gateway's default timeout while it is on the line", async () => {
  const cluster = await TableCluster.bare(1);
  const gateway = new Gateway(await cluster.open(2, true));
  const call = (action: string, input: object) =>
    gateway.answer({ headers: { "x-amz-target": `DynamoDB_20120810.${action}` }, body: JSON.stringify(input) });
  await cluster.run(call("CreateTable", COUNTERS));
  const line = throttle(cluster, 2, 100);
  const put = call("PutItem", { TableName: "counters", Item: { id: { S: "a" }, title: { S: TITLE } } });
  expect((await cluster.run(put)).statusCode).toBe(200);
  expect(line.up.bytes).toBeLessThan(1.2 * TITLE.length);
});

test("a split outlasts its time limit on slow lines, but a routed call keeps its timeout", async () => {
  const cluster = await TableCluster.bare(3);
  const define = (max: number) =>
    cluster.run(cluster.at(1).setTable("stock", { partition: "isbn", partitions: { splitAtBytes: 100_000, max } }));
  await define(1);
  for (let i = 0; i < 8; i++) await cluster.run(cluster.stock(1).put({ isbn: `${i}`, title: newTitle() }));
  await cluster.clock.pass(5_000);
  const lines = [1, 2, 3].map((n) => throttle(cluster, n, 250));
  await define(2);
  await cluster.clock.pass(90_000);
  expect(cluster.at(1).status.tables!.partitions).toHaveLength(2);
  // Half of the items move, to two other voters.
  expect(lines.reduce((sum, { down }) => sum + down.bytes, 0)).toBeLessThan(1.1 * 2 * 4 * TITLE.length);
  const startedAt = cluster.clock.time;
  const error = await cluster.failure(cluster.stock(2).put({ isbn: "0", title: newTitle() }, { timeoutMs: 2_000 }));
  expect(error).toMatchObject({ mayTakeEffect: true });
  expect(cluster.clock.time - startedAt).toBeLessThan(2_500);
});

/** A partition with items of 100 kB splits at 1 Mbit. Returns how long each round of writes took meanwhile. */
async function writesDuringSplit(cluster: TableCluster, size: number, items = 50): Promise<number[]> {
  const define = (max: number) =>
    cluster.run(cluster.at(1).setTable("stock", { partition: "isbn", partitions: { splitAtBytes: 100_000, max } }));
  await define(1);
  for (let i = 0; i < items; i++) await cluster.run(cluster.stock(1).put({ isbn: `${i}`, title: newTitle(100_000) }));
  await cluster.clock.pass(5_000);
  for (let n = 1; n <= size; n++) throttle(cluster, n, 1_000);
  await define(2);
  const tookMs: number[] = [];
  for (let i = 0; i < 4; i++) {
    const startedAt = cluster.clock.time;
    const stocks = Array.from({ length: size }, (_, n) => cluster.stock(n + 1));
    await cluster.run(Promise.all(stocks.map((stock, n) => stock.put({ isbn: `new ${i} ${n}`, title: "" }))));
    tookMs.push(cluster.clock.time - startedAt);
  }
  await cluster.clock.pass(3_000);
  expect(cluster.at(1).status.tables!.partitions).toHaveLength(2);
  return tookMs;
}

test.each(sampleOf([3, 7]))(
  "a split of 5 MB among %i tabs at 1 Mbit delays writes by a few round trips",
  async (size) => {
    const tookMs = await writesDuringSplit(await TableCluster.bare(size), size);
    expect(Math.max(...tookMs)).toBeLessThan(6_000);
  },
);

test("writes wait for a split whose voters have no seed, and then succeed", async () => {
  // Only the founder gets its seed, because it is the first to ask for one.
  const original = Reflect.get(SplitSeeds.prototype, "of");
  const spy = vi.spyOn(SplitSeeds.prototype, "of").mockImplementation(function (this: SplitSeeds, group) {
    const seed = original.call(this, group);
    if (seed !== undefined) spy.mockReturnValue(undefined);
    return seed;
  });
  onTestFinished(() => spy.mockRestore());
  const tookMs = await writesDuringSplit(await TableCluster.bare(3), 3, 20);
  expect(Math.max(...tookMs)).toBeGreaterThan(15_000);
});
