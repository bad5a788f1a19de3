/** A recovery from a corrupt copy can leave a partitioned table in the catalog, but without its settings. */

import { expect, test } from "vitest";
import { settingsAddress } from "../../../core/tables/plain/item.ts";
import { decodeTableRow, encodeTableRow } from "../../../host/driver/table-row.ts";
import { TableCluster } from "./testing/table-cluster.ts";

const IDS = Array.from({ length: 60 }, (_, id) => id);
const SETTINGS = { partition: "id", partitions: { splitAtBytes: 3_000 } };

/** Restarts the server without the table's settings, and without the rows for which `isLost` returns true. */
async function loseSettings(cluster: TableCluster, isLost: (row: unknown[]) => boolean = () => false) {
  await cluster.run(cluster.at(1).close());
  const disk = cluster.disks.get(1)!;
  const isKept = (row: unknown[]) => row[0] !== settingsAddress("accounts") && !isLost(row);
  for (const key of cluster.rowsOf(1).filter((each) => /^table\/0\/(log|page)\//.test(each))) {
    const text = decodeTableRow(disk.stores.meta.get(key)!)!;
    const rest: unknown = JSON.parse(text, (name, rows: unknown[][]) => (name === "rows" ? rows.filter(isKept) : rows));
    disk.apply([{ store: "meta", key, value: encodeTableRow(JSON.stringify(rest)) }]);
  }
  await cluster.open(1);
  await cluster.clock.pass(20_000);
}

const server = () => TableCluster.bare(1, () => ({ zone: "keeper:1", isServer: true }));

test("requests say that the table does not exist, and `setTable` brings its items back", async () => {
  const cluster = await server();
  const table = () => cluster.at(1).table<{ id: number }>("accounts");
  await cluster.run(cluster.at(1).setTable("accounts", SETTINGS));
  await cluster.run(cluster.at(1).batch(IDS.map((id) => ({ table: table(), put: { id } }))));
  await cluster.clock.pass(20_000);
  expect(cluster.at(1).status.tables!.partitions!.length).toBeGreaterThan(1);
  await loseSettings(cluster);
  const puts = [1, 2, 3].map((id) => ({ table: table(), put: { id } }));
  const calls = [
    () => table().get({ id: 1 }),
    () => table().put({ id: 1 }),
    () => table().query(1),
    () => table().scan(),
    () => cluster.at(1).batch(puts),
    () => cluster.at(1).transact(puts),
  ];
  for (const call of calls) expect((await cluster.failure(call())).message).toContain("setTable");
  await cluster.run(cluster.at(1).setTable("accounts", SETTINGS));
  expect((await cluster.run(table().scan())).items).toHaveLength(IDS.length);
});

test("a table that has lost its first partition too gets a new one after `setTable`", async () => {
  const cluster = await server();
  await cluster.run(cluster.at(1).setTable("accounts", SETTINGS));
  await loseSettings(cluster, ([, text]) => String(text).includes('"bornAt"'));
  await cluster.run(cluster.at(1).setTable("accounts", SETTINGS));
  expect(await cluster.run(cluster.at(1).table("accounts").put({ id: 1 }))).toMatchObject({ written: true });
});
