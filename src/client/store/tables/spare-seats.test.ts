/** One tab reopens the nodes of closed tabs while the tables need their votes. */

import { expect, test } from "vitest";
import { NoMajorityError } from "../../../base/errors.ts";
import { nodeId } from "../../../testing/memory-cluster.ts";
import { type OpenSpare, SpareSeats } from "./spare-seats.ts";
import { TableCluster } from "./testing/table-cluster.ts";

const A = { isbn: "a" };

/** Closes all nodes together. The nodes in `slots` are stored in the browser of the node that is opened next. */
async function afterClosing(cluster: TableCluster, slots: readonly number[]) {
  await cluster.close();
  const browser = { spares: new Set<number>(), wanted: new Set<number>(), opened: 0 };
  const open: OpenSpare = async (nodes) => {
    const n = slots.find((slot) => nodes.includes(nodeId(slot)) && !browser.wanted.has(slot));
    if (n === undefined) return undefined;
    browser.spares.add(n);
    browser.opened++;
    const store = await cluster.start(n);
    return {
      node: nodeId(n),
      isWanted: async () => browser.wanted.has(n),
      close: () => store.close().then(() => void browser.spares.delete(n)),
    };
  };
  const { partsOf } = cluster;
  cluster.partsOf = (n) => ({
    ...partsOf?.(n),
    ...(browser.spares.has(n) ? { isSpare: true } : { spares: async (host) => new SpareSeats(host, open) }),
  });
  return browser;
}

test.each([1, 2, 3, 4, 5])("after all five tabs close, tab %i can read and becomes the only voter", async (n) => {
  const cluster = await TableCluster.stocked(5);
  await cluster.run(cluster.stock(1).put(A));
  const browser = await afterClosing(cluster, [1, 2, 3, 4, 5]);
  await cluster.start(n);
  await cluster.run(cluster.at(n).ready());
  expect((await cluster.run(cluster.stock(n).get(A))).item).toEqual(A);
  await cluster.clock.pass(20_000);
  expect([cluster.votes(n).seats, browser.spares.size]).toEqual([[n], 0]);
  expect((await cluster.run(cluster.stock(n).put(A))).written).toBe(true);
});

test("after a server restart, a non-voting tab can read, and the spare nodes close", async () => {
  const cluster = await TableCluster.stocked(6, (n) => (n === 1 ? { zone: "seed", isServer: true, capacity: 0 } : {}));
  await cluster.run(cluster.stock(1).put(A));
  const { seats } = cluster.votes(1);
  const tab = [2, 3, 4, 5, 6].findLast((n) => !seats.includes(n))!;
  await cluster.close();
  await cluster.open(1);
  const server = cluster.stores.pop()!;
  const browser = await afterClosing(cluster, [2, 3, 4, 5, 6]);
  cluster.stores.push(server);
  await cluster.open(tab);
  expect((await cluster.run(cluster.stock(tab).get(A))).item).toEqual(A);
  await cluster.clock.pass(20_000);
  expect([cluster.votes(1).seats, browser.spares.size]).toEqual([[1], 0]);
});

test("a tab that makes no request opens spares too", async () => {
  const cluster = await TableCluster.stocked(3);
  const browser = await afterClosing(cluster, [2, 3]);
  await cluster.open(1);
  await cluster.clock.pass(20_000);
  expect([cluster.votes(1).seats, browser.opened, browser.spares.size]).toEqual([[1], 1, 0]);
});

test("no recovery is needed while closed tabs of this browser hold the missing votes", async () => {
  const cluster = await TableCluster.stocked(3);
  await afterClosing(cluster, [2, 3]);
  const store = await cluster.start(1);
  await cluster.clock.pass(100);
  expect(await cluster.run(store.plan({ kind: "recover" }))).toMatchObject({ isNeeded: false });
});

test("a write retried with a spare node still reports mayTakeEffect, and ends within its timeout", async () => {
  const spares = { watch: () => undefined, open: async () => [nodeId(9)], close: async () => undefined };
  const cluster = await TableCluster.stocked(3, () => ({ spares: async () => spares }));
  const { leader } = cluster.votes(1);
  cluster.cutOff(leader);
  const end = cluster.clock.now() + 20_100;
  const error = await cluster.failure(cluster.stock(leader).put(A, { timeoutMs: 20_000 }));
  expect([error, cluster.clock.now() <= end]).toMatchObject([{ mayTakeEffect: true }, true]);
});

test("the first table is created although most members are closed tabs of this browser", async () => {
  const cluster = await TableCluster.bare(4);
  const browser = await afterClosing(cluster, [2, 3, 4]);
  await cluster.open(1);
  await cluster.run(cluster.at(1).setTable("stock", { partition: "isbn" }));
  await cluster.clock.pass(20_000);
  expect([cluster.votes(1).seats, browser.spares.size]).toEqual([[1], 0]);
});

test("a spare that gives no majority stays open until a tab wants its slot or the store closes", async () => {
  const cluster = await TableCluster.stocked(5, (n) => (n === 1 ? { zone: "seed", isServer: true, capacity: 0 } : {}));
  const [, tab = 0, spare = 0] = cluster.votes(1).seats;
  const browser = await afterClosing(cluster, [spare]);
  await cluster.open(tab);
  expect(await cluster.failure(cluster.stock(tab).get(A))).toBeInstanceOf(NoMajorityError);
  await cluster.clock.pass(30_000);
  expect([...browser.spares]).toEqual([spare]);
  browser.wanted.add(spare);
  await cluster.clock.pass(500);
  expect(browser.spares.size).toBe(0);
  browser.wanted.clear();
  await cluster.failure(cluster.stock(tab).get(A));
  expect(browser.spares.size).toBe(1);
  await cluster.at(tab).close();
  expect(browser.spares.size).toBe(0);
});

test.each([1, 6])("tab %i alone takes over the votes of every partition, and opens each spare once", async (n) => {
  const cluster = await TableCluster.stocked(6);
  await cluster.run(cluster.at(1).setTable("seats", { partition: "id", partitions: { splitAtBytes: 1_000, max: 4 } }));
  const table = cluster.at(1).table("seats");
  await cluster.run(cluster.at(1).batch(Array.from({ length: 80 }, (_, id) => ({ table, put: { id } }))));
  await cluster.clock.pass(5_000);
  const browser = await afterClosing(cluster, [1, 2, 3, 4, 5, 6]);
  // With this latency, a change of voters lasts for several polls.
  Object.assign(cluster.hub, { schedule: (task: () => void) => cluster.clock.after(100, task) });
  const store = await cluster.open(n);
  await cluster.clock.pass(60_000);
  const voters = store.status.tables!.partitions!.map(({ reached, missing }) => [...reached, ...missing]);
  expect(voters).toMatchObject(Array(4).fill([{ node: nodeId(n) }]));
  expect(browser.spares.size).toBe(0);
  const opened = cluster.stores.slice(6).map(({ status }) => status.node);
  expect(opened).toEqual([...new Set(opened)]);
  expect((await cluster.run(store.table("seats").scan())).items).toHaveLength(80);
});

test("a tab without the log keeps a spare that a voter has asked for, although it knows other voters", async () => {
  const { clock } = await TableCluster.bare(1);
  const [server, spare] = [1, 2].map((n) => ({ node: nodeId(n), votes: 1 }));
  const views = [{ role: "away", needed: 1, reached: [server], missing: [] }];
  const host = { parts: () => ({ clock }), driver: () => ({ tables: { views }, table: async () => undefined }) };
  let isOpen = true;
  const close = async () => void (isOpen = false);
  const seats = new SpareSeats(host as never, async () => ({ node: spare!.node, isWanted: async () => false, close }));
  await seats.open({ needed: 2, reached: [server!], missing: [spare!] });
  await clock.pass(5_000);
  expect(isOpen).toBe(true);
  await clock.pass(15_000);
  expect(isOpen).toBe(false);
});
