/** `restoreTable` against a model, and with each fault that can interrupt a history or a restore. */

import { expect, test } from "vitest";
import { InvalidTableRequestError, NoTableError } from "../../base/errors.ts";
import { Prng } from "../../base/prng.ts";
import { sample } from "../../base/testing/sample.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { type Book, TableCluster } from "../../client/store/tables/testing/table-cluster.ts";
import { ArchiveCluster } from "./testing/archive-cluster.ts";

const history = { keepMs: 86_400_000 };
const LARGE = "x".repeat(200_000);

/** Writes more than the Raft log keeps. */
async function outrunLog(cluster: ArchiveCluster, n = 1): Promise<void> {
  for (let left = 0; left < 24; left++) await cluster.run(cluster.stock(n).put({ isbn: "large", left, title: LARGE }));
  await cluster.run(cluster.stock(n).delete({ isbn: "large" }));
}

// Paper: E14.
test("restores to random moments equal a model, across snapshots, crashes and drops", async () => {
  const prng = Prng.fromNumber(41);
  const cluster = await ArchiveCluster.recording();
  const model = new Map<string, Book>();
  const states: { from: number; to: number; items: Set<Book> }[] = [];
  for (let left = 1; left <= 60; left++) {
    if (left % 25 === 0) await cluster.stopServer(1, "crash").then(() => cluster.startServer(1));
    const [store, table] = [cluster.at(1), cluster.stock(1)];
    if (left === 20) await outrunLog(cluster);
    if (left === 40) {
      await cluster.run(store.dropTable("stock"));
      await cluster.run(store.setTable("stock", { partition: "isbn", history }));
      model.clear();
    }
    const [isbn, other] = [`a${prng.below(4)}`, `b${prng.below(4)}`];
    const kind = prng.below(4);
    const write = [
      () => table.delete({ isbn }),
      () => table.put({ isbn, left }, { if: "absent" }),
      () => table.update({ isbn }, { add: { left: 1 } }),
      () => store.transact([isbn, other].map((key) => ({ table, put: { isbn: key, left } }))),
    ][kind]!;
    const from = await cluster.run(write().then(cluster.wall));
    if (kind === 0) model.delete(isbn);
    if (kind === 1 && !model.has(isbn)) model.set(isbn, { isbn, left });
    if (kind === 2) model.set(isbn, { isbn, left: (model.get(isbn)?.left ?? 0) + 1 });
    if (kind === 3) for (const key of [isbn, other]) model.set(key, { isbn: key, left });
    await cluster.clock.pass(1 + prng.below(50));
    // The time between the last write and a crash is a gap.
    if ((left + 1) % 25 !== 0) states.push({ from, to: cluster.wall(), items: new Set(model.values()) });
  }
  await cluster.open(2);
  await cluster.open(3, true);
  expect(cluster.files().named(".snapshot")).toHaveLength(3);
  for (let i = 0; i < sample(100); i++) {
    const { from, to, items } = prng.pick(states)!;
    const at = prng.pick([from, to - 1, from + prng.below(to - from)])!;
    expect(new Set(await cluster.stockAt(at, 1 + (i % 3))), `at ${at}`).toEqual(items);
  }
});

test("a dropped table comes back under its name, with its earlier indexes and without expired items", async () => {
  const cluster = await ArchiveCluster.recording();
  const store = cluster.at(1);
  const settings = { partition: "id", expires: "until", indexes: { by: { partition: "by" } } };
  await cluster.run(store.setTable("holds", { partition: "id", expires: "until", history }));
  await cluster.run(store.setTable("holds", settings));
  expect((await cluster.run(store.tables()))[0]!.settings).toEqual({ ...settings, history });
  const at = cluster.wall() + 2_000;
  for (const id of [0, 1, 99_000]) await cluster.run(store.table("holds").put({ id, until: at + id }));
  await cluster.clock.pass(3_000);
  await cluster.run(store.dropIndex("holds", "by"));
  expect(await cluster.failure(store.restoreTable("holds", "holds", { at }))).toMatchObject({ reason: "exists" });
  await cluster.run(store.dropTable("holds"));
  expect(await cluster.run(store.restoreTable("holds", "holds", { at: new Date(at) }))).toEqual({
    items: 1,
    expired: 1,
  });
  expect((await cluster.run(store.tables()))[0]!.settings).toEqual(settings);
  await cluster.run(store.restoreTable("holds", "all", { at, keepExpired: true }));
  expect((await cluster.run(store.table("all").scan())).items).toHaveLength(2);
});

test("the listed spans are exact, and exclude the downtime of the only voter", async () => {
  const cluster = await ArchiveCluster.recording();
  await cluster.setLeft(1);
  await cluster.stopServer(1);
  await cluster.clock.pass(10_000);
  await cluster.startServer(1);
  await cluster.setLeft(2);
  const [first, second] = await cluster.run(cluster.at(1).tableHistory("stock"));
  expect(await cluster.leftAt([first!.from, first!.to, second!.from, second!.to])).toEqual([undefined, 1, 1, 2]);
  const outside = [first!.from - 1, first!.to + 1, second!.from - 1, second!.to + 60_000];
  expect(await cluster.leftAt(outside)).toEqual(outside.map(() => "not-covered"));
});

test("a server that returns catches up from the log, or has a gap that another server fills", async () => {
  const cluster = await ArchiveCluster.recording();
  await cluster.startServer(2);
  const moments = [];
  for (const left of [1, 2]) {
    await cluster.stopServer(2);
    moments.push(await cluster.setLeft(left));
    if (left === 2) await outrunLog(cluster);
    await cluster.startServer(2);
    await cluster.setLeft(0);
    await cluster.clock.pass(2_000);
  }
  moments.push(await cluster.setLeft(3));
  expect(await cluster.leftAt(moments, 2)).toEqual([1, 2, 3]);
  await cluster.stopServer(1);
  await cluster.clock.pass(15_000);
  const store = cluster.at(2);
  await cluster.run(store.commit(await cluster.run(store.plan({ kind: "recover" })), { accept: "loss" }));
  moments.push(await cluster.setLeft(4, 2));
  expect(await cluster.leftAt(moments, 2)).toEqual([1, "unavailable", 3, 4]);
});

test("a server whose log was put back from a backup does not continue the newer history with it", async () => {
  const cluster = await ArchiveCluster.recording();
  await cluster.setLeft(1);
  await cluster.stopServer(1);
  const { meta } = cluster.disks.get(1)!.stores;
  const backup = meta.keys().map((key) => [key, meta.get(key)!] as const);
  await cluster.startServer(1);
  const lost = await cluster.setLeft(2);
  await cluster.setLeft(3);
  await cluster.stopServer(1);
  for (const [key, value] of backup) meta.set(key, value);
  await cluster.startServer(1);
  for (const isbn of "abcde") await cluster.run(cluster.stock(1).put({ isbn }));
  expect(await cluster.leftAt([lost, cluster.wall()])).toEqual([2, 1]);
});

test("moments that happened twice because the clock went back are refused", async () => {
  const cluster = await ArchiveCluster.recording();
  const before = await cluster.setLeft(1);
  await cluster.clock.pass(10_000);
  await cluster.setLeft(2);
  cluster.skewMs = -5_000;
  const twice = await cluster.setLeft(3);
  await cluster.clock.pass(10_000);
  expect(await cluster.leftAt([before, twice, cluster.wall()])).toEqual([1, "not-covered", 3]);
});

test.each(["flipped", "truncated"])(
  "a %s log is reported, earlier moments stay, and recording goes on",
  async (how) => {
    const cluster = await ArchiveCluster.recording();
    const moments = [];
    for (const left of [1, 2, 3]) {
      moments.push(await cluster.setLeft(left));
      await cluster.clock.pass(2_000);
    }
    const [name] = cluster.files().named(".log");
    const bytes = Buffer.from(cluster.files().contents.get(name!)!);
    if (how === "flipped") bytes[bytes.lastIndexOf("3}")]! ^= 1;
    cluster.files().contents.set(name!, how === "flipped" ? bytes : bytes.subarray(0, (2 * bytes.length) / 3));
    expect(await cluster.leftAt(moments.reverse())).toEqual(["corrupt", "not-covered", 1]);
    expect(cluster.notices).toEqual([expect.stringContaining(name!)]);
    expect(await cluster.leftAt([await cluster.setLeft(4)])).toEqual([4]);
  },
);

test("a missing snapshot leaves no table behind, and a corrupt manifest does not stop the server", async () => {
  const cluster = await ArchiveCluster.recording();
  await outrunLog(cluster);
  const [at, files] = [await cluster.setLeft(1), cluster.files()];
  await files.remove(files.named(".snapshot")[1]!);
  expect(await cluster.leftAt([at])).toEqual(["corrupt"]);
  await cluster.run(cluster.at(1).setTable("copy-1", { partition: "other" }));
  await cluster.stopServer(1);
  for (const name of files.named(".manifest")) files.contents.get(name)!.fill(0);
  await cluster.startServer(1);
  expect(await cluster.leftAt([at, await cluster.setLeft(2)])).toEqual(["not-covered", 2]);
});

test("a full disk stops no write, and the history is complete once there is space", async () => {
  const cluster = await ArchiveCluster.recording();
  cluster.files().isFull = true;
  const moments = [await cluster.setLeft(1), await cluster.setLeft(2)];
  expect(await cluster.leftAt(moments)).not.toContainEqual(expect.any(Number));
  cluster.files().isFull = false;
  expect(await cluster.leftAt(moments)).toEqual([1, 2]);
  expect(cluster.notices).toEqual([expect.stringContaining("ENOSPC"), expect.stringContaining("again")]);
});

test('old segments are removed but not by a jump of the clock, and "off" removes all', async () => {
  const cluster = await ArchiveCluster.recording(10_000);
  const moments = [];
  for (let left = 0; left < 20; left++) {
    moments.push(await cluster.setLeft(left));
    await cluster.clock.pass(3_000);
  }
  expect(cluster.files().named(".snapshot").length).toBeLessThan(3);
  cluster.skewMs = 1e9;
  expect(await cluster.leftAt([moments[17]!, moments[16]!])).toEqual([17, "not-covered"]);
  await cluster.run(cluster.at(1).setTable("stock", { partition: "isbn", history: "off" }));
  await cluster.clock.pass(2_000);
  expect(cluster.files().named("")).toEqual([]);
  expect(await cluster.leftAt([moments[19]!])).toEqual(["no-history"]);
});

test.each(["crash", "drop"])("a restore that a %s interrupts is never visible, and leaves no items", async (how) => {
  const cluster = await ArchiveCluster.recording();
  const tab = await cluster.open(2);
  await cluster.run(tab.setTable("large", { partition: "id" }));
  for (const id of [1, 2]) await cluster.run(tab.table("large").put({ id, LARGE }));
  await cluster.run(tab.setTable("large", { partition: "id", history }));
  let resume = (): void => undefined;
  cluster.files().beforeRead = (_, offset) =>
    offset > LARGE.length ? new Promise<void>((done) => (resume = done)) : undefined;
  const restore = tab.restoreTable("large", "copy", { at: cluster.wall() }).catch((error: unknown) => error);
  await cluster.clock.pass(1_000);
  cluster.files().beforeRead = undefined;
  expect(await cluster.failure(tab.table("copy").scan())).toBeInstanceOf(NoTableError);
  expect(await cluster.run(tab.tables())).toHaveLength(2);
  expect((await cluster.failure(tab.setTable("copy", { partition: "id" }))).message).toContain("being restored");
  await cluster.run(how === "drop" ? tab.dropTable("copy") : cluster.at(1).close());
  resume();
  if (how === "crash") await cluster.stopServer(1, "crash").then(() => cluster.startServer(1));
  expect(await cluster.run(restore)).toMatchObject({ reason: how === "drop" ? "failed" : "interrupted" });
  await cluster.run(cluster.at(1).setTable("copy", { partition: "id" }));
  expect((await cluster.run(cluster.at(1).table("copy").scan())).items).toEqual([]);
});

test("a cluster without a server, partitions and invalid arguments are refused by name", async () => {
  const cluster = await TableCluster.stocked(1);
  const store = cluster.at(1);
  const define = (settings: object) => cluster.failure(store.setTable("new", { partition: "id", ...settings }));
  expect(await define({ history })).toBeInstanceOf(InvalidTableRequestError);
  expect((await define({ history, partitions: "auto" })).message).toContain("`partitions`");
  expect(await cluster.failure(store.tableHistory("stock"))).toMatchObject({
    name: "TableRestoreError",
    reason: "no-server",
  });
  for (const bad of [true, {}, { keepMs: 30 }, { ...history, days: 1 }])
    expect(await define({ history: bad })).toBeInstanceOf(InvalidArgumentError);
  for (const at of [undefined, "today", NaN, new Date(NaN)])
    expect(await cluster.failure(store.restoreTable("stock", "copy", { at } as never))).toBeInstanceOf(
      InvalidArgumentError,
    );
});
