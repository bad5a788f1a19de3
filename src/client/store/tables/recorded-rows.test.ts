/**
 * The current build on table rows in format 1. `recorded-rows-1.tsv` holds the `meta` store of three voters, by node
 * and key. Never re-record it: a later format gets its own file.
 */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { MemoryDisk } from "../../../host/driver/memory-storage.ts";
import { TableCluster } from "./testing/table-cluster.ts";

/** The cursor of a page that was read before the last transaction. */
const CURSOR = "000001.98299999993999.00000000000000000000000000000001.0.0:9:0";

// Node 1 created the tables; the others were sent a snapshot.
test.each([
  [1, 2],
  [2, 3],
])("nodes %i and %i keep their data, and their tables can be indexed and dropped", async (...nodes) => {
  const cluster = await TableCluster.bare(0);
  for (const n of nodes) cluster.disks.set(n, new MemoryDisk());
  for (const line of readFileSync(new URL("recorded-rows-1.tsv", import.meta.url), "utf8")
    .trim()
    .split("\n")) {
    const [n, key = "", bytes = ""] = line.split("\t");
    cluster.disks.get(Number(n))?.apply([{ store: "meta", key, value: new Uint8Array(Buffer.from(bytes, "base64")) }]);
  }
  for (const n of nodes) await cluster.open(n);
  for (const { status } of cluster.stores) expect(status.tables?.doubtful).toBe(false);
  const [stock, lines] = [cluster.stock(2), cluster.at(2).table("lines")];
  const emma = { isbn: "emma" };
  const [lasting, expiring] = [
    { room: 7, at: "é", tags: [null, { a: true }] },
    { room: 7, at: -1.5, until: 1_700_000_100_000 },
  ];
  expect((await cluster.run(lines.query(7))).items).toEqual([expiring, lasting]);
  const change = await cluster.run(stock.changes({ since: CURSOR })[Symbol.asyncIterator]().next());
  expect(change.value).toMatchObject({ key: { isbn: "deleted" }, item: undefined });
  await cluster.run(stock.update(emma, { add: { left: 1 } }, { operation: "1".repeat(32) }));
  expect((await cluster.run(stock.put(emma, { operation: "2".repeat(32) }))).written).toBe(false);
  expect(await cluster.run(stock.get(emma))).toMatchObject({ item: { left: 1 }, version: 4 });
  await cluster.clock.pass(100_000);
  expect((await cluster.run(lines.query(7))).items).toEqual([lasting]);

  const store = cluster.at(2);
  expect(await cluster.run(store.tables())).toMatchObject([{ name: "lines" }, { name: "stock" }]);
  await cluster.run(store.setTable("stock", { partition: "isbn", indexes: { left: { partition: "left" } } }));
  expect((await cluster.run(stock.query(1, { index: "left" }))).items).toMatchObject([emma]);
  expect((await cluster.run(lines.scan())).items).toEqual([lasting]);
  await cluster.run(store.dropTable("lines"));
  await cluster.run(store.setTable("lines", { partition: "room", sort: "at" }));
  expect((await cluster.run(lines.scan())).items).toEqual([]);
});
