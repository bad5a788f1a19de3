/** The capacity of plain tables, through the public API. */

import { expect, test } from "vitest";
import type { TableSettings } from "../../api.ts";
import { ThrottledError } from "../../../base/errors.ts";
import { TableCluster } from "./testing/table-cluster.ts";

async function limited(size: number, capacity: TableSettings["capacity"]) {
  const cluster = await TableCluster.stocked(size);
  const set = (next: TableSettings["capacity"]) =>
    cluster.run(cluster.at(1).setTable("stock", { partition: "isbn", capacity: next }));
  await set(capacity);
  await cluster.clock.pass(1_000);
  /** How many of `count` simultaneous calls are admitted. */
  const admitted = async (count: number, call: (isbn: string) => Promise<unknown>) => {
    const results = await cluster.run(Promise.allSettled(Array.from({ length: count }, (_, i) => call(`${i}`))));
    for (const result of results)
      if (result.status === "rejected") expect(result.reason).toBeInstanceOf(ThrottledError);
    return results.filter(({ status }) => status === "fulfilled").length;
  };
  const puts = (count: number, n = 1) => admitted(count, (isbn) => cluster.stock(n).put({ isbn }));
  const { leader } = cluster.votes(1);
  return { cluster, set, admitted, puts, leader, follower: (leader % size) + 1 };
}

// Paper: E3.
test("reports count units as DynamoDB does", async () => {
  const { cluster } = await limited(1, { reads: 100, writes: 100 });
  const [store, table] = [cluster.at(1), cluster.stock(1)];
  const units = async (call: Promise<object>) =>
    ([await cluster.run(call)].flat()[0] as { report: { units?: number } }).report.units;
  const sized = (isbn: string, bytes: number) => ({ isbn, title: "x".repeat(bytes - 10) });
  expect(await units(table.put(sized("a", 1_024)))).toBe(1);
  expect(await units(table.put(sized("a", 4_097)))).toBe(5);
  expect(await units(table.put({ isbn: "a" }, { if: "absent" }))).toBe(5);
  expect(await units(table.put(sized("z", 1_025), { if: "present" }))).toBe(2);
  expect(await units(table.get({ isbn: "a" }))).toBe(2);
  expect(await units(table.get({ isbn: "z" }, { reads: "eventual" }))).toBe(0.5);
  const two = ["b", "c"].map((isbn) => ({ table, put: { isbn, title: "\ud800" } }));
  expect(await units(store.transact(two))).toBe(4);
  expect(await units(store.batch(two))).toBe(2);
  expect(await units(store.together(["a", "b"].map((isbn) => ({ table, get: { isbn } }))))).toBe(6);
  expect(await units(table.scan())).toBe(2);
  expect(await units(table.delete({ isbn: "a" }))).toBe(5);
  await cluster.run(store.setTable("stock", { partition: "isbn", indexes: { left: { partition: "left" } } }));
  expect(await units(table.put({ isbn: "d" }))).toBe(1);
  expect(await units(table.put({ isbn: "d", left: 1 }))).toBe(2);
  expect(await units(table.put({ isbn: "d", left: 2 }))).toBe(3);
  expect(await units(table.put({ isbn: "d", left: 2 }))).toBe(1);
  await cluster.run(store.setTable("free", { partition: "id" }));
  expect(await units(store.table("free").put({ id: 1 }))).toBeUndefined();
});

// Paper: E4.
test("a table saves at most 300 seconds of unused capacity for a burst", async () => {
  const { cluster, puts } = await limited(1, { reads: 1, writes: 1 });
  expect(await puts(320)).toBe(300);
  await cluster.clock.pass(20_000);
  expect(await puts(30)).toBe(20);
  await cluster.clock.pass(400_000);
  expect(await puts(320)).toBe(300);
});

test("a provisioned capacity can be changed and removed, and repeating it renews no burst", async () => {
  const capacity = { reads: 1, writes: 1, burstSeconds: 5 };
  const { cluster, puts, set } = await limited(1, capacity);
  expect(await puts(20)).toBe(5);
  await set({ burstSeconds: 5, writes: 1, reads: 1 });
  await set(undefined);
  expect(await puts(20)).toBe(0);
  expect((await cluster.run(cluster.at(1).tables()))[0]!.settings!.capacity).toEqual(capacity);
  await set({ ...capacity, writes: 2 });
  expect(await puts(20)).toBe(10);
  await set("unlimited");
  expect(await puts(20)).toBe(20);
  await set(capacity);
  await cluster.run(cluster.at(1).dropTable("stock"));
  await set(undefined);
  expect(await puts(20)).toBe(20);
});

test("a throttled write succeeds after its hint, and the retry of an applied write is never throttled", async () => {
  const { cluster, follower } = await limited(3, { reads: 1, writes: 1, burstSeconds: 1 });
  const table = cluster.stock(follower);
  await cluster.run(table.put({ isbn: "large", title: "x".repeat(9_000) }));
  const add = (operation?: string) => table.update({ isbn: "a" }, { add: { left: 1 } }, { operation });
  const error = await cluster.failure<ThrottledError>(add());
  expect(error).toMatchObject({ code: "throttled", table: "stock", mayTakeEffect: false });
  expect(error.message).toMatch(/writes of the table "stock".* 1 unit a second. Nothing was changed. Retry in \d+ ms/);
  expect(await cluster.failure(add(error.operation))).toMatchObject({ mayTakeEffect: false });
  // Another store cannot know what became of the earlier calls.
  const elsewhere = cluster.stock((follower % 3) + 1).put({ isbn: "a" }, { operation: error.operation });
  expect(await cluster.failure(elsewhere)).toMatchObject({ code: "throttled", mayTakeEffect: true });
  await cluster.clock.pass(error.retryAfterMs);
  for (let i = 0; i < 3; i++) expect((await cluster.run(add(error.operation))).item?.left).toBe(1);
  expect(await cluster.failure(add())).toBeInstanceOf(ThrottledError);
});

test("a new leader grants no fresh burst", async () => {
  const { cluster, puts, leader, follower } = await limited(3, { reads: 1, writes: 1, burstSeconds: 60 });
  expect(await puts(70, leader)).toBe(60);
  await cluster.run(cluster.at(leader).close());
  await cluster.clock.pass(10_000);
  expect(await puts(70, follower)).toBeLessThanOrEqual(12);
});

// Paper: E6.
test("a follower can spend the whole burst on eventual reads, and serves a share when it is cut off", async () => {
  const { cluster, admitted, follower } = await limited(3, { reads: 6, writes: 1, burstSeconds: 10 });
  const get = (isbn: string) => cluster.stock(follower).get({ isbn }, { reads: "eventual" });
  expect(await admitted(120, get)).toBe(120);
  expect(await admitted(120, get)).toBeLessThan(12);
  cluster.cutOff(follower);
  await cluster.clock.pass(10_000);
  await admitted(1, get);
  await cluster.clock.pass(40_000);
  expect(await admitted(20, get)).toBe(4);
});

// Paper: E8.
test("an on-demand table admits twice its previous peak, even under the next leader", async () => {
  const capacity = { mode: "on-demand", reads: 1, writes: 10, growthSeconds: 20 } as const;
  const { cluster, puts, leader, follower } = await limited(3, capacity);
  for (let second = 0; second < 8; second++) {
    const passing = cluster.clock.now() + 1_000;
    expect(await puts(15, leader)).toBeLessThanOrEqual(11);
    await cluster.clock.pass(passing - cluster.clock.now());
  }
  await cluster.run(cluster.at(leader).close());
  await cluster.clock.pass(60_000);
  expect(await puts(50, follower)).toBe(20);
});

test.each([
  [null, /"unlimited"/],
  [{ reads: 1 }, /`writes`/],
  [{ reads: 0, writes: 1 }, /`reads`/],
  [{ reads: 1, writes: 1, burst: 3 }, /`burst`/],
  [{ reads: 1, writes: 1, growthSeconds: 3 }, /Only an on-demand/],
  [{ reads: 1, writes: 1, mode: "on-demand", allocation: "per-partition" }, /per partition/],
])("the capacity %j is rejected", async (capacity, message) => {
  const cluster = await TableCluster.bare(1);
  const error = await cluster.failure(cluster.at(1).setTable("a", { partition: "id", capacity: capacity as never }));
  expect(error.message).toMatch(message);
});
