/** The capacity of partitioned tables, through the public API. */

import { blob } from "node:stream/consumers";
import { expect, test } from "vitest";
import type { TableCapacity } from "../../api.ts";
import type { ThrottledError } from "../../../base/errors.ts";
import { TableCluster } from "./testing/table-cluster.ts";

const IDS = Array.from({ length: 30 }, (_, id) => id);
const SETTINGS = {
  partition: "id",
  indexes: { all: { partition: "bank" } },
  partitions: { splitAtBytes: 5_000, max: 4 },
};

/** A table of four partitions. It has its capacity before it splits. */
async function split(capacity: TableCapacity) {
  const cluster = await TableCluster.stocked(3);
  const store = cluster.at(3);
  const table = store.table("accounts");
  await cluster.run(store.setTable("accounts", { ...SETTINGS, capacity }));
  await cluster.run(store.batch(IDS.map((id) => ({ table, put: { id, note: "x".repeat(400) } }))));
  await cluster.clock.pass(35_000);
  expect(store.status.tables!.partitions).toHaveLength(4);
  return { cluster, store, table };
}

// Paper: E3, E6.
test.each([
  ["global", 40],
  ["per-partition", 10],
] as const)(
  "with %s allocation, a hot key in any of four partitions gets %i of 40 units",
  async (allocation, units) => {
    const { cluster, table } = await split({ reads: 100, writes: 4, burstSeconds: 10, allocation });
    const idByGroup = new Map<unknown, number>();
    for (const id of IDS) idByGroup.set((await cluster.run(table.get({ id }))).report.group, id);
    for (const id of idByGroup.values()) {
      const puts = Array.from({ length: 50 }, (_, n) => table.put({ id, n }));
      const results = await cluster.run(Promise.allSettled(puts));
      expect(results.map(({ status }) => status === "fulfilled")).toEqual(puts.map((_, n) => n < units));
      await cluster.clock.pass(11_000);
    }
  },
);

test("a read across partitions that have their own buckets is not throttled by its own first round", async () => {
  const { cluster, store, table } = await split({ reads: 4, writes: 1, burstSeconds: 1, allocation: "per-partition" });
  const idByGroup = new Map<unknown, number>();
  for (const id of IDS) {
    idByGroup.set((await cluster.run(table.get({ id }))).report.group, id);
    await cluster.clock.pass(2_000);
  }
  const found = await cluster.run(store.together([...idByGroup.values()].map((id) => ({ table, get: { id } }))));
  expect([found.length, found[0]!.report.units]).toEqual([4, 8]);
});

test("a request across partitions is admitted once, charged once per item, and can be retried", async () => {
  const capacity = { reads: 1, writes: 1, burstSeconds: 1 };
  const { cluster, store, table } = await split(capacity);
  const keys = IDS.slice(0, 10).map((id) => ({ id }));
  const adds = keys.map((update) => ({ table, update, change: { add: { n: 1 } } }));
  const transact = async (operation?: string) => (await cluster.run(store.transact(adds, { operation })))[0]!;
  expect((await transact("a".repeat(32))).report.units).toBe(20);
  const error = await cluster.failure<ThrottledError>(store.transact(adds));
  expect(error).toMatchObject({ code: "throttled", mayTakeEffect: false });
  expect((await transact("a".repeat(32))).item).toMatchObject({ n: 1 });
  expect((await cluster.run(store.together(keys.map((get) => ({ table, get })))))[0]!.report.units).toBe(20);
  expect(await cluster.failure(table.scan())).toMatchObject({ code: "throttled" });
  // Backups are free, even of a table that is being throttled.
  const archive = await cluster.run(blob(store.export() as never));
  await cluster.run(store.restore(archive as never));
  await cluster.clock.pass(25_000);
  expect((await transact(error.operation)).item).toMatchObject({ n: 2 });
  expect((await cluster.run(table.query("b", { index: "all" }))).report.units).toBe(4);
  await cluster.clock.pass(6_000);
  expect((await cluster.run(table.scan())).items).toHaveLength(30);
  await cluster.run(store.dropTable("accounts"));
  await cluster.run(store.restore(archive as never));
  expect((await cluster.run(store.tables()))[0]!.settings!.capacity).toEqual(capacity);
});
