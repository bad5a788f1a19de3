/**
 * Clusters that mix the recorded build of protocol version 3 with the current build. Each build runs its own API,
 * tables, codec and links, so only bytes and disks are shared.
 */

import { describe, expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import { sampleOf } from "../../base/testing/sample.ts";
import { PROTOCOL_VERSION } from "../../core/dynamo/protocol/protocol-versions.ts";
import { version3 } from "../testing/recorded-store.ts";
import { TableCluster } from "./tables/testing/table-cluster.ts";

type Build = "old" | "new";
const EMMA = { isbn: "emma" };
const operationOf = (n: number): string => n.toString(16).padStart(32, "0");

/** Node 1 creates the table "stock" and leads. `builds` lists the members from node 1 on, and follows restarts. */
async function mixedCluster(...builds: Build[]) {
  const cluster = await TableCluster.bare(0);
  const refusals: string[] = [];
  cluster.buildOf = (n) => (builds[n - 1] === "old" ? version3 : undefined);
  const open = async (n: number, build: Build, light = false): Promise<number> => {
    builds[n - 1] = build;
    (await cluster.open(n, light)).on("refused", ({ error }) => refusals.push(`node ${n}: ${error.message}`));
    return n;
  };
  const members = builds.map((_, i) => i + 1);
  for (const n of members) await open(n, builds[n - 1]!);
  await cluster.run(cluster.at(1).setTable("stock", { partition: "isbn" }));
  await cluster.run(cluster.stock(1).put({ ...EMMA, left: 0 }));
  await cluster.clock.pass(5_000);
  return {
    cluster,
    members,
    /** Messages or rows that a node could not read. */
    refusals,
    add: (build: Build, light = false) => open(builds.length + 1, build, light),
    restart: async (n: number, build: Build): Promise<void> => {
      await cluster.run(cluster.at(n).close());
      await open(n, build);
      await cluster.clock.pass(5_000);
    },
    leaderBuild: (seenBy: number) => builds[cluster.votes(seenBy).leader - 1],
    addOne: (n: number, operation?: string) =>
      cluster.run(cluster.stock(n).update(EMMA, { add: { left: 1 } }, { operation })),
    leftAt: async (n: number) => (await cluster.run(cluster.stock(n).get(EMMA))).item?.left,
  };
}

describe.each([
  { leader: "old", others: "new" },
  { leader: "new", others: "old" },
] as const)("with the leader on the $leader build and the followers on the $others one", ({ leader, others }) => {
  test("members and light clients of both builds share buckets, and sell a seat once", async () => {
    const { cluster, members, add, leaderBuild, refusals } = await mixedCluster(leader, others, others);
    const callers = [...members, await add("old", true), await add("new", true)];
    expect(
      cluster
        .at(1)
        .nodes()
        .map(({ protocol }) => protocol)
        .toSorted(),
    ).toEqual([leader, others, others].map((build) => (build === "old" ? 3 : PROTOCOL_VERSION)).toSorted());
    for (const n of callers) await cluster.run(cluster.at(n).bucket("notes").put(`${n}`, n));
    for (const n of callers) {
      expect((await cluster.run(cluster.at(n).bucket("notes").list())).map(({ value }) => value)).toEqual(callers);
      const buy = (buyer: number) => cluster.stock(buyer).put({ isbn: `seat ${n}`, left: buyer }, { if: "absent" });
      const sales = await cluster.run(Promise.all(callers.map(buy)));
      const sold = sales.filter(({ written }) => written);
      expect(sold).toHaveLength(1);
      for (const { item } of sales) expect(item).toEqual(sold[0]!.item);
    }
    expect(leaderBuild(2)).toBe(leader);
    expect(refusals).toEqual([]);
  });

  test("each build's conditions, transactions, queries and changes give the same results", async () => {
    const { cluster, members, leaderBuild, refusals } = await mixedCluster(leader, others, others);
    for (const n of members) {
      const [store, stock, isbn] = [cluster.at(n), cluster.stock(n), `book ${n}`];
      await cluster.run(store.setTable(`orders-${n}`, { partition: "isbn", sort: "at" }));
      const orders = store.table(`orders-${n}`);
      const { version } = await cluster.run(stock.put({ isbn, left: 2, title: "Emma" }));
      const { cursor } = await cluster.run(orders.query(isbn));
      const retitle = () => cluster.run(stock.update({ isbn }, { remove: ["title"] }, { version }));
      expect([(await retitle()).written, (await retitle()).written]).toEqual([true, false]);
      const order = async (at: number) => {
        const take = { table: stock, update: { isbn }, change: { add: { left: -1 } }, if: { left: { atLeast: 1 } } };
        return (await cluster.run(store.transact([take, { table: orders, put: { isbn, at } }])))[0].written;
      };
      expect([await order(1), await order(2), await order(3)]).toEqual([true, true, false]);
      for (const reader of members) {
        const table = cluster.at(reader).table(`orders-${n}`);
        expect((await cluster.run(table.query(isbn, { reverse: true }))).items).toMatchObject([{ at: 2 }, { at: 1 }]);
        expect((await cluster.run(cluster.stock(reader).get({ isbn }))).item).toEqual({ isbn, left: 0 });
        const change = await cluster.run(table.changes({ since: cursor })[Symbol.asyncIterator]().next());
        expect(change.value).toMatchObject({ item: { isbn, at: 1 } });
      }
    }
    expect(leaderBuild(2)).toBe(leader);
    expect(refusals).toEqual([]);
  });

  test("an operation is applied once, whichever build retries it, even after a change of leader", async () => {
    const { cluster, members, addOne, leftAt, leaderBuild, refusals } = await mixedCluster(leader, others, others);
    for (const first of members) for (const n of [first, ...members]) await addOne(n, operationOf(first));
    expect(await leftAt(2)).toBe(3);

    cluster.cutOff(1);
    await cluster.clock.pass(15_000);
    for (const first of members) expect((await addOne(2, operationOf(first))).written).toBe(true);
    await addOne(3);
    expect(leaderBuild(2)).toBe(others);
    expect(await cluster.failure(cluster.stock(1).put({ ...EMMA, left: 99 }))).toMatchObject({ code: "no-majority" });

    cluster.hub.heal();
    await cluster.clock.pass(30_000);
    await addOne(1, operationOf(1));
    for (const n of members) expect(await leftAt(n)).toBe(4);
    expect(refusals).toEqual([]);
  });

  test("new nodes of the other build copy the tables, and keep them after the first node is gone", async () => {
    const { cluster, add, addOne, leftAt, leaderBuild, refusals } = await mixedCluster(leader);
    await addOne(1, operationOf(1));
    const newcomers = [await add(others), await add(others)];
    await addOne(2);
    await cluster.clock.pass(20_000);
    expect(cluster.votes(2).seats).toEqual([1, 2, 3]);
    await cluster.run(cluster.at(1).close());
    await cluster.clock.pass(15_000);
    await addOne(3, operationOf(1));
    for (const n of newcomers) expect(await leftAt(n)).toBe(2);
    expect(leaderBuild(2)).toBe(others);
    expect(refusals).toEqual([]);
  });

  test("a recovery by the other build keeps its copy, and the returning leader follows the new era", async () => {
    const { cluster, members, addOne, leftAt, refusals } = await mixedCluster(leader, leader, others);
    await addOne(1);
    await cluster.clock.pass(5_000);
    cluster.cutOff(3);
    await cluster.clock.pass(15_000);
    await cluster.run(cluster.stock(1).put({ isbn: "late" }));
    const plan = await cluster.run(cluster.at(3).plan({ kind: "recover" }));
    await cluster.run(cluster.at(3).commit(plan, { accept: "loss" }));
    await addOne(3);
    cluster.hub.heal();
    await cluster.clock.pass(60_000);
    for (const n of members) {
      expect(await leftAt(n)).toBe(2);
      expect(await cluster.run(cluster.at(n).leftBehind())).toMatchObject([{ item: { isbn: "late" } }]);
    }
    expect(refusals).toEqual([]);
  });
});

test("an old cluster is upgraded in place, node by node, and its tables work throughout", async () => {
  const { cluster, members, restart, addOne, leftAt, refusals } = await mixedCluster("old", "old", "old", "old");
  const { era } = cluster.at(1).status.tables!;
  await addOne(1, operationOf(1));
  let expected = 1;
  for (const upgraded of members) {
    await restart(upgraded, "new");
    for (const n of members) await addOne(n);
    await addOne(upgraded, operationOf(1));
    expected += members.length;
    for (const n of members) expect(await leftAt(n)).toBe(expected);
  }
  for (const n of members)
    expect(cluster.at(n).status).toMatchObject({ protocol: PROTOCOL_VERSION, tables: { era, doubtful: false } });
  expect(refusals).toEqual([]);
});

test.each([1, 3])("%i old nodes that close together keep their tables when reopened upgraded", async (size) => {
  const { cluster, members, restart, addOne, leftAt } = await mixedCluster(...Array<Build>(size).fill("old"));
  await addOne(1, operationOf(1));
  await cluster.run(cluster.close());
  for (const n of members) await restart(n, "new");
  await addOne(size, operationOf(1));
  await addOne(size);
  for (const n of members) expect(await leftAt(n)).toBe(2);
});

test("an old tab that joins after current nodes have created and used a table can use it too", async () => {
  const { cluster, add, addOne, leftAt, refusals } = await mixedCluster("new", "new");
  await addOne(2, operationOf(1));
  const old = await add("old");
  await cluster.run(cluster.at(old).setTable("stock", { partition: "isbn" }));
  await addOne(old, operationOf(1));
  await addOne(old);
  for (const n of [1, old]) expect(await leftAt(n)).toBe(2);
  expect(refusals).toEqual([]);
});

test.each(sampleOf([1, 2, 3]))(
  "under random partitions and upgrades, each add is applied once (seed %i)",
  async (seed) => {
    const prng = Prng.fromNumber(seed);
    const builds = [1, 2, 3, 4].map((n): Build => (n === seed + 1 ? "new" : "old"));
    const { cluster, members, restart, addOne, leftAt, refusals } = await mixedCluster(...builds);
    const operations = Array.from({ length: 8 }, (_, i) => operationOf(i + 1));
    for (const operation of operations) {
      // The first attempt may fail, and may still take effect.
      const attempt = cluster.stock(prng.pick(members)!).update(EMMA, { add: { left: 1 } }, { operation });
      if (prng.chance(0.7)) cluster.cutOff(prng.chance(0.5) ? cluster.votes(1).leader : prng.pick(members)!);
      await cluster.run(Promise.allSettled([attempt]));
      cluster.hub.heal();
      await cluster.clock.pass(15_000);
      if (prng.chance(0.3)) await restart(prng.pick(members)!, "new");
      await addOne(prng.pick(members)!, operation);
    }
    for (const n of members) expect(await leftAt(n)).toBe(operations.length);
    expect(refusals).toEqual([]);
  },
);

test("an old leader serves a table with indexes, is sent nothing that it lacks, and keeps a drop", async () => {
  const { cluster, add, restart, addOne, leaderBuild, refusals } = await mixedCluster("new", "old", "old");
  const indexes = { left: { partition: "left" } };
  await cluster.run(cluster.at(1).setTable("stock", { partition: "isbn", indexes }));
  await cluster.run(cluster.at(1).setTable("gone", { partition: "isbn", indexes }));
  const table = cluster.at(1).table("gone");
  await cluster.run(
    cluster.at(1).batch([
      { table, put: EMMA },
      { table, delete: { isbn: "none" }, if: "present" },
    ]),
  );
  await cluster.run(cluster.at(1).dropTable("gone"));
  cluster.cutOff(1);
  await cluster.clock.pass(15_000);
  await cluster.run(cluster.at(2).setTable("stock", { partition: "isbn" }));
  await cluster.run(cluster.at(2).setTable("gone", { partition: "isbn" }));
  expect((await cluster.run(cluster.at(3).table("gone").get(EMMA))).item).toBeUndefined();
  await addOne(3);
  cluster.hub.heal();
  await cluster.clock.pass(30_000);
  expect(leaderBuild(1)).toBe("old");
  for (const store of [cluster.at(1), cluster.at(await add("new", true))]) {
    const stock = store.table("stock");
    for (const call of [
      () => stock.query(1, { index: "left" }),
      () => stock.scan(),
      () => store.batch([{ table: stock, delete: EMMA }]),
      () => store.tables(),
      () => store.dropTable("stock"),
      () => store.dropIndex("stock", "left"),
      () => store.setTable("stock", { partition: "isbn", indexes }),
    ])
      expect((await cluster.failure(call())).message).toMatch(/older version.* Nothing was changed/);
  }
  const byLeft = (reads: "eventual" | "strong") => cluster.run(cluster.stock(1).query(1, { index: "left", reads }));
  expect((await byLeft("eventual")).items).toEqual([{ ...EMMA, left: 1 }]);
  for (const n of [2, 3]) await restart(n, "new");
  expect((await byLeft("strong")).items).toEqual([{ ...EMMA, left: 1 }]);
  expect(refusals).toEqual([]);
});
