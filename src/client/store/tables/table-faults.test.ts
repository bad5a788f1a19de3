/** Tables while nodes are partitioned, reload, leave, have bad disks, or are gone permanently. */

import { expect, test } from "vitest";
import type { Store, StoreEvents, StoreStatus, TableChange } from "../../api.ts";
import { ChangesGoneError, InvalidTableRequestError, NoMajorityError, StorageError } from "../../../base/errors.ts";
import type { Message } from "../../../core/dynamo/protocol/message.ts";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { nodeId } from "../../../testing/memory-cluster.ts";
import { type Book, TableCluster } from "./testing/table-cluster.ts";

const ALL = [1, 2, 3];
const A = { isbn: "a" };
const PATIENT = { timeoutMs: 20_000 };

function eventsOf<Name extends keyof StoreEvents>(store: Store, name: Name): StoreEvents[Name][] {
  const events: StoreEvents[Name][] = [];
  store.on(name, (event) => events.push(event));
  return events;
}

/** Reads a feed in the background. */
function following(feed: AsyncIterable<TableChange<Book>>) {
  const changes: TableChange<Book>[] = [];
  const ended = (async () => {
    for await (const change of feed) changes.push(change);
  })();
  ended.catch(() => undefined);
  return { changes, ended };
}

test("a partitioned leader names the missing votes, and its write is applied once when retried", async () => {
  const cluster = await TableCluster.stocked(3);
  await cluster.run(cluster.stock(1).put({ ...A, left: 0 }));
  const { leader } = cluster.votes(1);
  const others = ALL.filter((n) => n !== leader);
  const statuses = eventsOf(cluster.at(leader), "status");
  const add = (n: number, options = {}) => cluster.stock(n).update(A, { add: { left: 1 } }, options);
  cluster.cutOff(leader);
  const unsure = await cluster.failure<NoMajorityError>(add(leader));
  expect(unsure).toMatchObject({ name: "NoMajorityError", mayTakeEffect: true, needed: 2 });
  expect(unsure.message).toContain(`operation: "${unsure.operation}"`);
  await cluster.clock.pass(10_000);

  const sure = await cluster.failure<NoMajorityError>(add(leader));
  const missing = others.map((n) => ({ node: nodeId(n), votes: 1 }));
  expect(sure).toMatchObject({ mayTakeEffect: false, missing: expect.arrayContaining(missing) as unknown });
  expect(sure.message).toMatch(/need 2 of 3 votes, and this node reaches 1. Missing: .*Nothing was changed.*recover/);
  expect(statuses.at(-1)?.tables).toMatchObject({ available: false, reached: [{ node: nodeId(leader) }] });
  expect(await cluster.failure(cluster.stock(leader).get(A))).toBeInstanceOf(NoMajorityError);
  expect((await cluster.run(add(others[0]!, PATIENT))).item?.left).toBe(1);
  expect((await cluster.run(cluster.stock(leader).get(A, { reads: "eventual" }))).item?.left).toBe(0);

  cluster.hub.heal();
  await cluster.clock.pass(20_000);
  await cluster.run(add(leader, { operation: unsure.operation }));
  expect((await cluster.run(add(leader, { operation: unsure.operation }))).item?.left).toBe(2);
  expect(statuses.at(-1)?.tables?.available).toBe(true);
});

test("the status event reports the leader, the votes, and whether the voters share one zone", async () => {
  for (const oneZone of [true, false]) {
    const cluster = await TableCluster.bare(3, () => (oneZone ? { zone: "browser" } : {}));
    await cluster.clock.pass(20_000);
    expect(cluster.stores.map(({ status }) => status.tables)).toEqual([undefined, undefined, undefined]);
    const told: StoreStatus[][] = cluster.stores.map((store) => eventsOf(store, "status"));
    await cluster.run(cluster.at(1).setTable("stock", { partition: "isbn" }));
    await cluster.clock.pass(5_000);
    const { leader } = cluster.at(1).status.tables!;
    expect(leader).toBeDefined();
    for (const statuses of told)
      expect(statuses.at(-1)?.tables).toMatchObject({ leader, needed: 2, missing: [], available: true, oneZone });
  }
});

test("a leader whose monotonic clock stopped during sleep does not serve reads from its lease", async () => {
  const cluster = await TableCluster.stocked(3);
  const { leader } = cluster.votes(1);
  await cluster.run(cluster.stock(leader).put(A));
  cluster.cutOff(leader);
  expect((await cluster.run(cluster.stock(leader).get(A))).report.proof).toBe("lease");
  cluster.at(leader).faults.skewClock(60_000);
  expect(await cluster.failure(cluster.stock(leader).get(A))).toBeInstanceOf(NoMajorityError);
});

test("changes arrive once and in order across a partition and a new leader, and can be resumed", async () => {
  const cluster = await TableCluster.stocked(3);
  const { leader } = cluster.votes(1);
  const other = ALL.find((n) => n !== leader)!;
  await cluster.open(4, true);
  await cluster.run(cluster.stock(other).put({ isbn: "before" }));
  const stop = new AbortController();
  const feeds = [cluster.stock(leader).changes(), cluster.stock(4).changes({ signal: stop.signal })].map(following);
  await cluster.clock.pass(1_000);
  await cluster.run(cluster.stock(other).put({ ...A, left: 1 }));
  cluster.cutOff(leader);
  await cluster.run(cluster.stock(other).put({ ...A, left: 2 }, PATIENT));
  await cluster.run(cluster.stock(other).put(A, { if: "absent" }));
  await cluster.run(cluster.stock(other).delete(A));
  await cluster.clock.pass(30_000);
  cluster.hub.heal();
  await cluster.clock.pass(30_000);
  const lefts = (changes: TableChange<Book>[]) => changes.map(({ key, item }) => [key, item?.left]);
  const all = [1, 2, undefined].map((left) => [A, left]);
  for (const { changes } of feeds) expect(lefts(changes)).toEqual(all);

  const resumed = following(cluster.stock(other).changes({ since: feeds[0]!.changes[0]!.cursor }));
  await cluster.clock.pass(1_000);
  expect(lefts(resumed.changes)).toEqual(all.slice(1));
  stop.abort();
  await feeds[1]!.ended;
  await cluster.close();
  await cluster.run(Promise.all([feeds[0]!.ended, resumed.ended]));
});

test("changes start at a page's cursor or at the call; a cursor dropped from the log is an error", async () => {
  const cluster = await TableCluster.stocked(1);
  const stock = cluster.stock(1);
  await cluster.run(stock.put({ ...A, left: 1 }));
  const { cursor } = await cluster.run(stock.query("a"));
  const fromCall = stock.changes();
  await cluster.run(stock.put({ ...A, left: 2 }));
  for (const feed of [fromCall, stock.changes({ since: cursor })])
    expect((await cluster.run(feed[Symbol.asyncIterator]().next())).value).toMatchObject({ item: { left: 2 } });
  for (let left = 0; left < 40; left++) await cluster.run(stock.put({ ...A, left, title: "x".repeat(250_000) }));
  expect(await cluster.failure(following(stock.changes({ since: cursor })).ended)).toBeInstanceOf(ChangesGoneError);
});

test("the first table message is queued while the table code loads, and is not lost", async () => {
  const cluster = await TableCluster.bare(2);
  const [sent, received]: [string[], string[]] = [[], []];
  const textOf = (message: Message) => (message.kind === "table-message" ? [message.text] : []);
  cluster.at(1).inspector.observe({
    stepped: (_, effects) => sent.push(...effects.flatMap((it) => (it.kind === "send" ? textOf(it.message) : []))),
    stored: () => undefined,
  });
  cluster.at(2).inspector.observe({
    stepped: (event) => event.kind === "message-received" && received.push(...textOf(event.message)),
    stored: () => undefined,
  });
  await cluster.run(cluster.at(1).setTable("stock", { partition: "isbn" }));
  expect([received.length > 0, received]).toEqual([true, sent]);
});

test("after all nodes have closed and reopened, they vote without a local table call", async () => {
  const cluster = await TableCluster.stocked(3);
  const { version } = await cluster.run(cluster.stock(1).put(A));
  await cluster.close();
  for (const n of ALL) await cluster.open(n);
  for (const n of ALL) expect(cluster.at(n).status.tables).toBeDefined();
  await cluster.open(4, true);
  expect(await cluster.run(cluster.stock(4).get(A))).toMatchObject({ item: A, version });
});

test("unreadable table rows are reported, not treated as an empty disk, and are retried later", async () => {
  const cluster = await TableCluster.stocked(1);
  await cluster.run(cluster.stock(1).put(A));
  await cluster.close();
  /** The first scan at startup requests one row. */
  let failsFrom = 1;
  cluster.storageOf = (n) => {
    const storage = new MemoryStorage({ disk: cluster.disks.get(n)! });
    const scan = storage.scan.bind(storage);
    storage.scan = (store, range) =>
      store === "meta" && range.countMax >= failsFrom ? Promise.reject(new StorageError("No.")) : scan(store, range);
    return storage;
  };
  await expect(cluster.open(1)).rejects.toThrow(StorageError);
  failsFrom = 2;
  const refusals = eventsOf(await cluster.start(1), "refused");
  await cluster.clock.pass(6_000);
  expect(refusals.map(({ error }) => error.name)).toContain("StorageError");
  expect(await cluster.failure(cluster.at(1).setTable("stock", { partition: "isbn" }))).toBeInstanceOf(StorageError);
  await cluster.run(cluster.at(1).bucket("notes").put("today", "tea"));
  failsFrom = Infinity;
  await cluster.clock.pass(6_000);
  expect(cluster.at(1).status.tables).toBeDefined();
  expect((await cluster.run(cluster.stock(1).get(A))).item).toEqual(A);
});

test("a node with a corrupt table row emits a `doubtful` warning, and the other nodes serve reads", async () => {
  const cluster = await TableCluster.stocked(3);
  await cluster.run(cluster.stock(1).put(A));
  await cluster.at(3).close();
  cluster.disks.get(3)!.stores.meta.get(cluster.rowsOf(3).at(-1)!)!.fill(7, 4, 6);
  // A memory disk is read at once, so the warning can come before the store has opened.
  const starting = cluster.start(3);
  const warnings = eventsOf(cluster.at(3), "warning");
  await starting;
  await cluster.clock.pass(5_000);
  expect(warnings).toMatchObject([{ kind: "doubtful" }]);
  expect((await cluster.run(cluster.stock(3).get(A, PATIENT))).item).toEqual(A);
});

test("voters that leave one after another hand over the tables, down to the last node", async () => {
  const cluster = await TableCluster.stocked(4);
  await cluster.run(cluster.stock(1).put(A));
  const open = new Set([1, 2, 3, 4]);
  while (open.size > 1) {
    await cluster.run(cluster.stock([...open][0]!).get(A, PATIENT));
    const { leader } = cluster.votes([...open][0]!);
    await cluster.run(cluster.at(leader).leave());
    open.delete(leader);
  }
  const [last = 0] = open;
  expect((await cluster.run(cluster.stock(last).get(A, PATIENT))).item).toEqual(A);
  expect(cluster.votes(last)).toEqual({ leader: last, seats: [last] });
});

test("a recovery states its possible loss, needs consent, and lists the items of returning nodes", async () => {
  const cluster = await TableCluster.stocked(3);
  const { leader } = cluster.votes(1);
  const [alone = 0, third = 0] = ALL.filter((n) => n !== leader);
  const store = cluster.at(alone);
  await cluster.run(cluster.stock(leader).put(A));
  const { cursor } = await cluster.run(cluster.stock(alone).query("a"));
  const idle = await cluster.run(store.plan({ kind: "recover" }));
  expect(idle).toMatchObject({ isNeeded: false, mayLose: "nothing", refusal: { code: "invalid-table-request" } });
  expect(await cluster.failure(store.commit(idle, { accept: "loss" }))).toBeInstanceOf(InvalidTableRequestError);

  cluster.cutOff(alone);
  await cluster.run(cluster.stock(leader).put({ isbn: "lost" }));
  await Promise.all([leader, third].map((n) => cluster.at(n).close()));
  await cluster.clock.pass(20_000);
  const plan = await cluster.run(store.plan({ kind: "recover" }));
  expect(plan).toMatchObject({
    isNeeded: true,
    mayLose: "after-last-entry",
    source: nodeId(alone),
    refusal: undefined,
  });
  expect(plan.missing.map(({ node }) => node).sort()).toEqual([leader, third].sort().map(nodeId));
  expect(plan.summary).toContain(`acknowledged after ${new Date(plan.lastWallMs).toLocaleString()} may be lost`);
  await cluster.run(store.commit(JSON.parse(JSON.stringify(plan)) as typeof plan, { accept: "loss" }));
  const { era } = store.status.tables!;
  await cluster.run(store.commit(plan, { accept: "loss" }));
  expect([plan.era, store.status.tables?.era].map((each) => each === era)).toEqual([false, true]);
  expect((await cluster.run(cluster.stock(alone).get(A))).item).toEqual(A);
  expect(await cluster.run(store.leftBehind())).toEqual([]);
  const feed = following(cluster.stock(alone).changes({ since: cursor }));
  expect(await cluster.failure(feed.ended)).toBeInstanceOf(ChangesGoneError);

  cluster.hub.heal();
  const warnings = eventsOf(await cluster.start(leader), "warning");
  await cluster.clock.pass(30_000);
  expect((await cluster.run(cluster.stock(leader).get({ isbn: "lost" }, PATIENT))).item).toBeUndefined();
  expect(warnings).toMatchObject([{ kind: "left-behind" }]);
  const left = await cluster.run(store.leftBehind());
  expect(left).toMatchObject([{ table: "stock", key: ["lost"], item: { isbn: "lost" } }]);
});

test("a recovery from the last leader loses nothing, and its plan says so", async () => {
  const cluster = await TableCluster.stocked(3);
  const { leader } = cluster.votes(1);
  await cluster.run(cluster.stock(leader).put(A));
  cluster.cutOff(leader);
  await cluster.clock.pass(20_000);
  const plan = await cluster.run(cluster.at(leader).plan({ kind: "recover" }));
  expect([plan.mayLose, plan.summary]).toEqual(["unless-they-went-on", expect.stringContaining("nothing is lost")]);
  await cluster.run(cluster.at(leader).commit(plan, { accept: "loss" }));
  expect((await cluster.run(cluster.stock(leader).get(A))).item).toEqual(A);
});
