/** What a purge does to the tables of three servers. `e2e/node/erasure.test.ts` searches real files. */

import { expect, onTestFinished, test } from "vitest";
import { MemoryStorage } from "../../host/driver/memory-storage.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";

function world() {
  const cluster = new MemoryCluster("purge", { partitions: 4 });
  onTestFinished(() => cluster.close());
  cluster.partsOf = (n) => ({ zone: `keeper:${n}`, isServer: true, tableVotes: "servers" });
  return { cluster, clock: cluster.clock };
}

test("no server has a deleted item or key at its last wipe, not even one that has missed the deletes", async () => {
  const { cluster, clock } = world();
  const wiped = new Map<number, string>();
  cluster.storageOf = (n) => {
    const disk = cluster.disks.get(n)!;
    const wipe = () => {
      const rows = Object.values(disk.stores).flatMap((store) =>
        [...store.keys()].map((key) => key + new TextDecoder().decode(store.get(key))),
      );
      wiped.set(n, rows.join());
      return Promise.resolve(true);
    };
    return Object.assign(new MemoryStorage({ disk }), { wipe });
  };
  const servers = [await cluster.open(1), await cluster.open(2), await cluster.open(3)];
  const [first, names] = [servers[0]!, ["whole", "split"]];
  await clock.pass(10_000);
  for (const name of names) {
    await clock.during(first.setTable(name, { partition: "id", ...(name === "split" && { partitions: "auto" }) }));
    for (const id of ["secret", "kept"]) await clock.during(first.table(name).put({ id }));
  }
  await clock.during(first.bucket("notes").put("secret", "secret"));
  // This moves the items from the log into pages.
  await clock.during(first.purge());
  const holders = () => [...wiped].flatMap(([n, text]) => (text.includes("secret") ? n : [])).sort();
  expect(holders()).toEqual([1, 2, 3]);
  await clock.during(servers[2]!.close());
  await clock.pass(5_000);
  for (const name of names) await clock.during(first.table(name).delete({ id: "secret" }));
  await clock.during(first.bucket("notes").delete("secret"));
  const purging = first.purge();
  servers[2] = await cluster.open(3);
  await clock.during(purging);
  expect(holders()).toEqual([]);

  for (const server of servers) await clock.during(server.close());
  const [again] = [await cluster.open(1), await cluster.open(2), await cluster.open(3)];
  await clock.during(again.purge());
  for (const name of names) expect((await clock.during(again.table(name).scan())).items).toEqual([{ id: "kept" }]);
});

test("a purge that cannot wipe a disk says so, and still forgets", async () => {
  const { cluster, clock } = world();
  const wipe = () => Promise.resolve(false);
  cluster.storageOf = (n) => Object.assign(new MemoryStorage({ disk: cluster.disks.get(n)! }), { wipe });
  const server = await cluster.open(1);
  await clock.during(server.delete("notes/gone"));
  await expect(clock.during(server.purge())).rejects.toThrow(/deleted values may be left in the files/);
  expect(cluster.disks.get(1)!.recordKeys.all()).toEqual([]);
});

test("transactions across groups and a feed of changes go on through purges", async () => {
  const { cluster, clock } = world();
  const [first, second, third] = [await cluster.open(1), await cluster.open(2), await cluster.open(3)];
  await clock.pass(10_000);
  await clock.during(first.setTable("whole", { partition: "id" }));
  await clock.during(first.setTable("split", { partition: "id", partitions: "auto" }));
  const tables = ["whole", "split"].map((name) => second.table<{ id: string; n: number }>(name));
  for (const table of tables) await clock.during(table.put({ id: "a", n: 0 }));
  const { cursor } = await clock.during(tables[0]!.scan());
  const purged = new AbortController();
  const purging = first.purge().finally(() => purged.abort());
  let count = 0;
  for (; !purged.signal.aborted; count++) {
    await clock.during(
      second.transact(tables.map((table) => ({ table, update: { id: "a" }, change: { add: { n: 1 } } }))),
    );
    await clock.pass(100);
  }
  await purging;
  for (const table of tables) expect((await clock.during(table.get({ id: "a" }))).item?.n).toBe(count);
  const feed = tables[0]!.changes({ since: cursor })[Symbol.asyncIterator]();
  for (let n = 1; n <= count; n++) expect(await clock.during(feed.next())).toMatchObject({ value: { item: { n } } });

  // A second purge drops the last transactions from the log, so a restart must find them in the pages.
  await clock.during(first.purge());
  for (const server of [first, second, third]) await clock.during(server.close());
  const [again] = [await cluster.open(1), await cluster.open(2), await cluster.open(3)];
  for (const name of ["whole", "split"])
    expect((await clock.during(again.table(name).scan())).items).toEqual([{ id: "a", n: count }]);
});
