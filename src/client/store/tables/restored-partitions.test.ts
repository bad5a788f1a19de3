/** Two servers hold a partitioned table, and one of them is restored from a backup. */

import { expect, test } from "vitest";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { backupOf } from "../../testing/disk-backup.ts";
import { TableCluster } from "./testing/table-cluster.ts";

const IDS = Array.from({ length: 60 }, (_, id) => id);

/** Node 2 is a server. Node 1 is a server too, or a tab that holds a copy of every partition. */
async function bank(zone = "keeper:1") {
  let isSlow = false;
  const cluster = await TableCluster.bare(2, (n, { clock, disks }) => {
    const storage = new MemoryStorage({ disk: disks.get(n)! });
    const commit = storage.commit.bind(storage);
    let commits = 0;
    // The copies on server 1 lag behind, each group's by another amount.
    storage.commit = async (...given) => {
      if (isSlow && n === 1) await new Promise<void>((resolve) => void clock.after(1 + (commits++ % 7), resolve));
      return commit(...given);
    };
    return { zone: n === 1 ? zone : "keeper:2", isServer: n > 1 || zone.startsWith("keeper:"), storage };
  });
  const accounts = (n: number) => cluster.at(n).table<{ id: number; cents: number }>("accounts");
  await cluster.run(cluster.at(1).setTable("accounts", { partition: "id", partitions: { splitAtBytes: 3_000 } }));
  await cluster.run(cluster.at(1).batch(IDS.map((id) => ({ table: accounts(1), put: { id, cents: 0 } }))));
  await cluster.clock.pass(20_000);
  const transfer = (n: number, from: number, to: number) =>
    cluster.at(n).transact([
      { table: accounts(n), update: { id: from }, change: { add: { cents: -1 - from } } },
      { table: accounts(n), update: { id: to }, change: { add: { cents: 1 + from } } },
    ]);
  const backup = backupOf(cluster.disks.get(2)!);
  isSlow = true;
  const restore = async () => {
    await cluster.run(cluster.at(2).close());
    isSlow = false;
    await cluster.clock.pass(20_000);
    cluster.disks.set(2, backup);
    cluster.hub.heal();
    await cluster.open(2);
    await cluster.clock.pass(30_000);
  };
  const total = async () => (await cluster.run(accounts(1).scan())).items.reduce((sum, { cents }) => sum + cents, 0);
  return { cluster, transfer, restore, total };
}

test.each([
  ["keeper:1", 1],
  ["keeper:1", 2],
  ["keeper:1", 24],
  ["keeper:1", 31],
  ["tab", 24],
  ["tab", 31],
])("beside %s, transfers stay whole if a server is killed after %i of them", async (zone, count) => {
  const { cluster, transfer, restore, total } = await bank(zone);
  expect(new Set(cluster.at(1).status.tables!.partitions!.map(({ leader }) => leader)).size).toBe(
    zone === "tab" ? 1 : 2,
  );
  let done = 0;
  const caller = async (first: number) => {
    for (let id = first; done < count; id += 7) {
      await transfer(1 + (first % 2), id % 60, (id + 31) % 60);
      if (++done === count) cluster.cutOff(2);
    }
  };
  await cluster.run(Promise.allSettled([0, 1, 2, 3, 4, 5].map(caller)));
  await restore();
  expect(await total()).toBe(0);
});
