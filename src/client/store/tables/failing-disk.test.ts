/** Strong reads while the only server cannot write. */

import { expect, test } from "vitest";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { TableCluster } from "./testing/table-cluster.ts";

const IDS = Array.from({ length: 60 }, (_, id) => id);

/** `room.commits` is the number of further transactions that the disk takes. */
async function server() {
  const room = { commits: Infinity };
  const cluster = await TableCluster.bare(1, (n, { disks }) => {
    const storage = new MemoryStorage({ disk: disks.get(n)! });
    const commit = storage.commit.bind(storage);
    storage.commit = (...given) => (room.commits-- > 0 ? commit(...given) : Promise.reject(new Error("ENOSPC")));
    return { zone: "keeper:1", isServer: true, storage };
  });
  return { cluster, store: cluster.at(1), room };
}

test.each([0, 1, 2, 3])(
  "reads across partitions see a whole transfer or none, after %i of its steps",
  async (steps) => {
    const { cluster, store, room } = await server();
    const table = store.table<{ id: number; bank: string; cents: number }>("accounts");
    const indexes = { byCents: { partition: "bank", sort: "cents" } };
    await cluster.run(store.setTable("accounts", { partition: "id", indexes, partitions: { splitAtBytes: 6_000 } }));
    await cluster.run(store.batch(IDS.map((id) => ({ table, put: { id, bank: "b", cents: 0 } }))));
    await cluster.clock.pass(20_000);
    const groups = (await cluster.run(Promise.all(IDS.map((id) => table.get({ id }))))).map(
      ({ report }) => report.group,
    );
    const ids = [0, groups.findIndex((group) => group !== groups[0])];
    const transfer = (cents: number) =>
      store.transact(ids.map((id, i) => ({ table, update: { id }, change: { add: { cents: i ? cents : -cents } } })));
    await cluster.run(transfer(1));
    await cluster.clock.pass(20_000);
    room.commits = steps;
    await cluster.run(transfer(4).catch(() => undefined));
    const balances = async () => {
      const together = await store.together(ids.map((id) => ({ table, get: { id } })));
      const [{ items }, sorted] = [await table.scan(), await table.query("b", { index: "byCents" })];
      return [
        together.map(({ item }) => item!.cents),
        ids.map((id) => items.find((item) => item.id === id)!.cents),
        [sorted.items[0]!.cents, sorted.items.at(-1)!.cents],
      ];
    };
    // The second step is the decision.
    const cents = steps < 2 ? 1 : 5;
    expect(await cluster.run(balances())).toEqual([0, 1, 2].map(() => [-cents, cents]));
    room.commits = Infinity;
    await cluster.clock.pass(20_000);
    const [later, ...others] = await cluster.run(balances());
    expect([later![0]! + later![1]!, later![1]! >= cents, others]).toEqual([0, true, [later, later]]);
  },
);

test.each([{}, { partitions: "auto" as const }])("strong reads omit an expired item (%o)", async (settings) => {
  const { cluster, store, room } = await server();
  const holds = store.table<{ show: string; seat: number; until?: number }>("holds");
  await cluster.run(store.setTable("holds", { partition: "show", sort: "seat", expires: "until", ...settings }));
  const until = cluster.clock.wall() + 60_000;
  await cluster.run(holds.put({ show: "a", seat: 1, until }).then(() => holds.put({ show: "a", seat: 2 })));
  await cluster.run(holds.put({ show: "b", seat: 1, until }));
  room.commits = 0;
  await cluster.failure(holds.put({ show: "b", seat: 1, until: until + 3_600_000 }));
  await cluster.clock.pass(60_000);
  expect((await cluster.run(holds.get({ show: "a", seat: 1 }))).item).toBeUndefined();
  expect((await cluster.run(holds.query("a"))).items).toEqual([{ show: "a", seat: 2 }]);
  // Its renewal takes effect once there is space, so this item must not be reported as gone.
  expect((await cluster.failure(holds.get({ show: "b", seat: 1 }))).message).toMatch(/disk/);
  room.commits = Infinity;
  await cluster.clock.pass(5_000);
  expect((await cluster.run(holds.scan())).items).toHaveLength(2);
});

test("setTable succeeds on a full disk only if it changes nothing", async () => {
  const { cluster, store, room } = await server();
  const settings = { partition: "id" };
  await cluster.run(store.setTable("books", settings));
  const withIndex = () => store.setTable("books", { ...settings, indexes: { byYear: { partition: "year" } } });
  room.commits = 0;
  await cluster.failure(store.table("books").put({ id: 1 }));
  await cluster.run(store.setTable("books", settings));
  room.commits = Infinity;
  await cluster.clock.pass(5_000);
  room.commits = 0;
  for (const _ of ["first", "again"]) expect((await cluster.failure(withIndex())).message).toMatch(/disk/);
});
