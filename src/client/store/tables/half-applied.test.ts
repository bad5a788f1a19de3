/** One group loses its share of a transaction that the other groups keep, and no copy of that share ever returns. */

import { expect, test } from "vitest";
import type { LeftItem } from "../../api.ts";
import { TableCluster } from "./testing/table-cluster.ts";

/** In locking order. "fees" and "orders" have a group each, and "stock" is in group 0. */
const TABLES = ["fees", "orders", "stock"];

async function shop(tables = TABLES) {
  const cluster = await TableCluster.bare(1, () => ({ zone: "keeper:1", isServer: true }));
  const store = () => cluster.at(1);
  for (const name of TABLES)
    await cluster.run(store().setTable(name, { partition: "id", ...(name !== "stock" && { partitions: "auto" }) }));
  const sell = (...ids: string[]) => {
    const puts = tables.flatMap((name) => ids.map((id) => ({ table: store().table(name), put: { id } })));
    return cluster.run(store().transact(puts));
  };
  /** Loses the entry that wrote the item, an earlier one or everything, and recovers. Returns each warning's list. */
  const lose = async (table: string, id: string, entriesBefore: number | "all") => {
    const { version, report } = await cluster.run(store().table(table).get({ id }));
    await cluster.clock.pass(5_000);
    await cluster.run(store().close());
    const key = `table/${report.group ?? 0}/${entriesBefore === "all" ? "state" : `log/${version - entriesBefore}`}`;
    cluster.disks.get(1)!.apply([{ store: "meta", key, value: null }]);
    await cluster.start(1);
    const listed: Promise<readonly LeftItem[]>[] = [];
    store().on("warning", ({ kind }) => kind === "left-behind" && listed.push(store().leftBehind()));
    await cluster.clock.pass(10_000);
    await cluster.run(store().commit(await cluster.run(store().plan({ kind: "recover" })), { accept: "loss" }));
    await cluster.clock.pass(20_000);
    return Promise.all(listed);
  };
  return { cluster, store, sell, lose };
}

test.each([
  ["a participant", TABLES, "fees", 1],
  ["the home in group 0", TABLES, "stock", 0],
  ["the home in a partition", TABLES.slice(0, 2), "orders", 0],
])("if %s loses its share, leftBehind names the transaction's items", async (_, tables, loser, entriesBefore) => {
  const { cluster, store, sell, lose } = await shop(tables);
  for (const id of ["whole", "torn"]) await sell(id);
  const [atWarning] = await lose(loser, "torn", entriesBefore);
  const expected = tables.map((table) => {
    return { table, key: ["torn"], item: table === loser ? null : { id: "torn" }, halfApplied: true };
  });
  expect(atWarning).toMatchObject(expected);
  expect(await cluster.run(store().leftBehind())).toMatchObject(expected);
});

test("a participant that loses only its last step applies its share again, long after the decision", async () => {
  const { cluster, store, sell, lose } = await shop();
  await sell("a");
  expect(await lose("fees", "a", 0)).toEqual([]);
  expect((await cluster.run(store().table("fees").get({ id: "a" }))).item).toEqual({ id: "a" });
});

test("only the latest receipts are kept", async () => {
  const { cluster, store, sell, lose } = await shop(["fees", "stock"]);
  const idOf = (n: number): string => String(n).padStart(1_000, "0");
  for (let n = 0; n < 20; n++) await sell(...Array.from({ length: 16 }, (_, i) => idOf(16 * n + i)));
  await lose("fees", idOf(0), "all");
  const named = (await cluster.run(store().leftBehind())).map(({ key }) => Number(key[0]));
  expect([named.includes(0), named.includes(100), named.includes(319)]).toEqual([false, true, true]);
});

test("a share that a split has moved since, and that its new partition then loses, is named too", async () => {
  const { cluster, store, sell, lose } = await shop(["fees", "stock"]);
  const ids = Array.from({ length: 8 }, (_, i) => String(i).repeat(200));
  for (const id of ids) await sell(id);
  const groupOf = async (id: string) => (await cluster.run(store().table("fees").get({ id }))).report.group;
  const parent = await groupOf(ids[0]!);
  await cluster.run(store().setTable("fees", { partition: "id", partitions: { splitAtBytes: 1_000, max: 2 } }));
  await cluster.clock.pass(35_000);
  const moved: string[] = [];
  for (const id of ids) if ((await groupOf(id)) !== parent) moved.push(id);
  await lose("fees", moved[0]!, "all");
  const named = (await cluster.run(store().leftBehind())).filter(({ table }) => table === "fees");
  expect(named.map(({ key }) => key[0]).sort()).toEqual(moved);
});
