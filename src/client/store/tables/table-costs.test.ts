/** What reads and other tables' writes cost a table's change feed, and how a guest's limits count costs. */

import { expect, test } from "vitest";
import type { Role, Store } from "../../api.ts";
import { ChangesGoneError, OverloadedError } from "../../../base/errors.ts";
import { TableCluster, stockOf } from "./testing/table-cluster.ts";

interface Page {
  id: number;
  text?: string;
  n?: number;
}

const IDS = Array.from({ length: 32 }, (_, id) => id);
const pagesOf = (store: Store) => store.table<Page>("pages");

async function library(count: number, length: number, settings = {}) {
  const cluster = await TableCluster.stocked(1);
  const owner = cluster.at(1);
  await cluster.run(owner.setTable("pages", { partition: "id", ...settings }));
  for (const id of IDS.slice(0, count)) await cluster.run(pagesOf(owner).put({ id, text: "x".repeat(length) }));
  await cluster.clock.pass(5_000);
  const guestWith = async (role: Role) => {
    await cluster.run(owner.setRole("guest", role));
    return cluster.guest(9, await cluster.run(owner.grant({ role: "guest", expiresMs: 3_600_000 })));
  };
  const feedFrom = (since: string) => stockOf(owner).changes({ since })[Symbol.asyncIterator]().next();
  const { cursor } = await cluster.run(stockOf(owner).scan());
  await cluster.run(stockOf(owner).put({ isbn: "unseen" }));
  return { cluster, owner, guestWith, cursor, feedFrom };
}

test("a read across groups writes nothing to any log, whether or not its items exist", async () => {
  const { cluster, owner, guestWith } = await library(31, 30_000, { partitions: { splitAtBytes: 500_000 } });
  const guest = await guestWith({ tables: { read: ["pages", "stock"] } });
  const logs = () => cluster.rowsOf(1).filter((key) => key.includes("/log/"));
  const before = logs();
  for (const store of [guest, owner])
    for (let i = 0; i < 3; i++) {
      const gets = IDS.slice(1).map((id) => ({ table: pagesOf(store), get: { id } }));
      const found = await cluster.run(store.together([...gets, { table: stockOf(store), get: { isbn: "unseen" } }]));
      expect(found.filter(({ item }) => item !== undefined)).toHaveLength(31);
    }
  expect(logs()).toEqual(before);
});

test("another table's writes and checks do not end a feed, but the table's own writes do", async () => {
  const { cluster, owner, cursor, feedFrom } = await library(2, 240_000);
  const table = pagesOf(owner);
  for (let i = 0; i < 25; i++)
    await cluster.run(
      owner.transact([
        { table, update: { id: 0 }, change: { add: { n: 1 } } },
        { table, check: { id: 1 }, if: "present" },
      ]),
    );
  expect((await cluster.run(feedFrom(cursor))).value).toMatchObject({ item: { isbn: "unseen" } });
  for (let i = 0; i < 20; i++) await cluster.run(stockOf(owner).put({ isbn: "a", title: "x".repeat(240_000) }));
  expect(await cluster.failure(feedFrom(cursor))).toBeInstanceOf(ChangesGoneError);
});

/** Starts all calls at once, and returns how many succeeded. The others must have been refused as overloaded. */
async function served(cluster: TableCluster, count: number, call: () => Promise<unknown>): Promise<number> {
  const results = await cluster.run(Promise.allSettled(Array.from({ length: count }, call)));
  for (const result of results) if (result.status === "rejected") expect(result.reason).toBeInstanceOf(OverloadedError);
  return results.filter(({ status }) => status === "fulfilled").length;
}

test.each<[string, (guest: Store) => Promise<unknown>]>([
  ["a small change", (guest) => pagesOf(guest).update({ id: 0 }, { add: { n: 1 } })],
  ["a batch", (guest) => guest.batch([{ table: pagesOf(guest), update: { id: 0 }, change: { add: { n: 1 } } }])],
  ["a check", (guest) => guest.transact([{ table: pagesOf(guest), check: { id: 0 }, if: "present" }])],
  ["a put whose condition fails", (guest) => pagesOf(guest).put({ id: 0 }, { if: "absent" })],
])("%s costs a guest the whole item, and delays neither its reads nor members", async (_, call) => {
  const { cluster, owner, guestWith } = await library(1, 240_000);
  const guest = await guestWith({ tables: { write: ["pages", "stock"] } });
  expect(await served(cluster, 60, () => call(guest))).toBeLessThan(16);
  expect(await served(cluster, 5, () => stockOf(guest).get({ isbn: "a" }))).toBe(5);
  expect(await served(cluster, 20, () => call(owner))).toBe(20);
  await cluster.clock.pass(20_000);
  expect(await served(cluster, 150, () => stockOf(guest).put({ isbn: "a" }))).toBe(150);
});

test.each(["batch", "transact"] as const)("a %s across groups costs a guest its whole items", async (call) => {
  const { cluster, guestWith } = await library(4, 240_000, { partitions: { splitAtBytes: 500_000 } });
  const guest = await guestWith({ tables: { write: ["pages"] } });
  const writes = IDS.slice(0, 4).map((id) => ({ table: pagesOf(guest), update: { id }, change: { add: { n: 1 } } }));
  expect(await served(cluster, 18, () => guest[call](writes))).toBeLessThan(6);
});

test("a guest's large reads are limited, and a sequential reader is slowed but not refused", async () => {
  const { cluster, guestWith } = await library(4, 240_000);
  const guest = await guestWith({ tables: { read: ["pages"] } });
  for (let i = 0; i < 20; i++) expect((await cluster.run(pagesOf(guest).scan())).items).toHaveLength(4);
  expect(await served(cluster, 60, () => pagesOf(guest).scan())).toBeLessThan(20);
});

test("a query of an index costs a guest what all partitions read, not what it returns", async () => {
  const settings = { partitions: { splitAtBytes: 100_000 }, indexes: { all: { partition: "n" } } };
  const { cluster, owner, guestWith } = await library(0, 0, settings);
  for (const id of IDS.slice(0, 12)) await cluster.run(pagesOf(owner).put({ id, n: 1, text: "x".repeat(60_000) }));
  await cluster.clock.pass(20_000);
  const guest = await guestWith({ tables: { read: ["pages"] }, limits: { requestsPerSecond: 10 } });
  expect(await served(cluster, 35, () => pagesOf(guest).query(1, { index: "all", limit: 1 }))).toBeLessThan(20);
});

test("an eventual query that would skip many expired items has the leader delete them", async () => {
  const { cluster, owner } = await library(0, 0, { sort: "n", expires: "until" });
  const table = owner.table<Page & { until: number }>("pages");
  const until = cluster.clock.wall() + 10_000;
  await cluster.run(owner.batch(Array.from({ length: 1_000 }, (_, n) => ({ table, put: { id: 0, n, until } }))));
  await cluster.clock.pass(20_000);
  const query = () => cluster.run(table.query(0, { reads: "eventual" }));
  expect((await query()).report.proof).not.toBe("copy");
  expect(await query()).toMatchObject({ items: [], report: { proof: "copy" } });
});
