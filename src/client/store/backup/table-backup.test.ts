/** Exports and restores of tables on in-memory clusters: one moment, missing voters, conflicts and damaged archives. */

import { expect, test } from "vitest";
import type { ExportOptions, RestoreOptions, Store } from "../../api.ts";
import { defaultParameters } from "../../../core/dynamo/protocol/config.ts";
import { Gateway } from "../../dynamodb/gateway.ts";
import { nodeId } from "../../../testing/memory-cluster.ts";
import { ArchiveWriter, type TableContents } from "../../../host/wire/archive.ts";
import { INTERNALS, type StoreInternals } from "../internals.ts";
import { TableCluster } from "../tables/testing/table-cluster.ts";

const SEATS = {
  partition: "show",
  sort: "seat",
  sortType: "number",
  expires: "until",
  indexes: { byHolder: { partition: "by" } },
} as const;
const LARGE = "x".repeat(100_000);

async function archiveOf(store: Store, options?: ExportOptions): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of store.export(options)) chunks.push(chunk);
  return Buffer.concat(chunks);
}

const driverOf = (store: Store) => (store as Store & { [INTERNALS]: StoreInternals })[INTERNALS][0].driver();
const itemsOf = async (store: Store, table: string) => (await store.table(table).scan()).items;

async function dynamoDb(store: Store, action: string, request: object): Promise<Record<string, unknown>> {
  const headers = { "x-amz-target": `DynamoDB_20120810.${action}` };
  const { body } = await new Gateway(store).answer({ headers, body: JSON.stringify(request) });
  return JSON.parse(typeof body === "string" ? body : Buffer.from(body).toString()) as Record<string, unknown>;
}

const createTyped = (store: Store, AttributeType = "N") =>
  dynamoDb(store, "CreateTable", {
    TableName: "stock",
    KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName: "id", AttributeType }],
    BillingMode: "PAY_PER_REQUEST",
  });

/** An archive with valid checksums and these tables, as if somebody had edited one. */
function forged(...tables: readonly Partial<TableContents>[]): Uint8Array {
  const writer = new ArchiveWriter("0".repeat(32));
  const head = {
    protocol: 4,
    cluster: "c",
    parameters: defaultParameters,
    exporter: nodeId(1),
    beganAt: 0,
    prefix: "",
  };
  const plain = { name: "stock", typed: false, settings: '{"partition":"isbn"}', items: [] };
  const start = writer.head(head, 2);
  const chunks = tables.flatMap((table) => [...writer.table({ ...plain, ...table })]);
  return Buffer.concat([start, ...chunks, writer.manifest(0).bytes]);
}

test("a restore brings back settings, indexes and deadlines, and keeps newer items unless told otherwise", async () => {
  const [here, there] = [await TableCluster.bare(1), await TableCluster.bare(1)];
  const [from, to] = [here.at(1), there.at(1)];
  const until = here.clock.wall() + 600_000;
  await here.run(from.setTable("seats", SEATS));
  for (const seat of [1, 2, 3]) await here.run(from.table("seats").put({ show: "hamlet", seat, by: "ada" }));
  await here.run(from.table("seats").put({ show: "hamlet", seat: 4, until }));
  const archive = await here.run(archiveOf(from));
  const restore = async (options?: RestoreOptions) => (await there.run(to.restore(archive, options))).tables;

  expect(await restore({ tables: false })).toEqual([]);
  expect(to.status.tables).toBeUndefined();
  expect(await restore()).toMatchObject([{ name: "seats", settings: "created", items: 4, written: 4, kept: 0 }]);
  expect(await there.run(to.tables())).toEqual([{ name: "seats", typed: false, settings: SEATS }]);
  expect(await there.run(itemsOf(to, "seats"))).toEqual(await here.run(itemsOf(from, "seats")));
  const seats = to.table("seats");
  expect((await there.run(seats.query("ada", { index: "byHolder" }))).items).toHaveLength(3);

  const { version } = await there.run(seats.put({ show: "hamlet", seat: 1, by: "bob" }));
  await there.run(seats.delete({ show: "hamlet", seat: 2 }));
  await there.run(seats.put({ by: "ada", seat: 3, show: "hamlet" }));
  await there.clock.pass(600_000);
  const skipped = ["changed", "deleted", "expired"].map((reason, i) => ({ key: { seat: 2 ** i }, reason }));
  expect(await restore({ deleted: "keep" })).toMatchObject([{ settings: "unchanged", unchanged: 1, kept: 3, skipped }]);
  expect(await restore()).toMatchObject([{ written: 1, keptBecause: { changed: 1, deleted: 0, expired: 1 } }]);
  await there.run(to.dropIndex("seats", "byHolder"));
  expect(await restore({ existing: "replace" })).toMatchObject([{ settings: "kept", written: 1, unchanged: 2 }]);
  const replaced = await there.run(seats.get({ show: "hamlet", seat: 1 }));
  expect([replaced.item?.["by"], replaced.version > version]).toEqual(["ada", true]);
  expect(await restore({ table: "seats", into: "monday", deleted: "keep" })).toMatchObject([{ written: 3 }]);
  for (const [options, code] of [
    [{ table: "saets" }, "no-table"],
    [{ table: "seats", into: "no name" }, "invalid-argument"],
    [{ table: "seats", bucket: "notes" }, "invalid-argument"],
  ] as const)
    expect(await there.failure(to.restore(archive, options))).toMatchObject({ code });
});

test("a table that exists with other keys stops a restore before anything is written", async () => {
  const cluster = await TableCluster.stocked(1);
  const store = cluster.at(1);
  await cluster.run(store.setTable("aisles", { partition: "id" }));
  await cluster.run(cluster.stock(1).put({ isbn: "12" }));
  await cluster.run(createTyped(store));
  await cluster.run(store.bucket("notes").put("today", "tea"));
  const archive = await cluster.run(archiveOf(store));
  for (const [prepare, fault] of [
    [(to: Store) => to.setTable("stock", { partition: "title" }), /"stock" exists with another `partition`/],
    [(to: Store) => to.setTable("stock", { partition: "isbn", expires: "until" }), /another `expires`/],
    [(to: Store) => to.setTable("stock", { partition: "isbn", partitionType: "number" }), /another type/],
    [
      (to: Store) => to.setTable("stock", { partition: "isbn" }).then(() => to.table("stock").put({ isbn: 12 })),
      /type/,
    ],
    [(to: Store) => createTyped(to, "S"), /DynamoDB table "stock" exists with other keys: "id" \(S\)/],
  ] as const) {
    const there = await TableCluster.bare(1);
    await there.run<unknown>(prepare(there.at(1)));
    const error = await there.failure(there.at(1).restore(archive));
    expect(error).toMatchObject({ code: "invalid-table-request", message: expect.stringMatching(fault) as string });
    expect(error.message).toContain("Nothing was restored");
    expect(await there.run(there.at(1).tables())).toHaveLength(1);
    expect(await there.run(there.at(1).bucket("notes").list())).toEqual([]);
  }
});

test("an export is one moment although transfers go on and the leader is lost between its pages", async () => {
  const cluster = await TableCluster.bare(4);
  const light = await cluster.open(5, true);
  for (const name of ["a", "m", "z"]) await cluster.run(light.setTable(name, { partition: "id" }));
  // The two accounts are several pages apart.
  for (let id = 0; id < 12; id++) await cluster.run(light.table("m").put({ id, LARGE }));
  await cluster.clock.pass(5_000);
  const move = (table: string, money: number) => ({
    table: light.table(table),
    update: { id: 0 },
    change: { add: { money } },
  });
  const driver = driverOf(light);
  const send = driver.table.bind(driver);
  let pages = 0;
  driver.table = async (ask, ...rest) => {
    if (ask.kind !== "export") return send(ask, ...rest);
    if (++pages === 3) await cluster.at(cluster.votes(2).leader).close();
    await light.transact([move("a", -1), move("z", 1)], { timeoutMs: 30_000 });
    return send(ask, ...rest);
  };
  const archive = await cluster.run(archiveOf(light, { incomplete: "tell" }));
  const there = await TableCluster.bare(1);
  await there.run(there.at(1).restore(archive));
  const [[a], [z]] = await there.run(Promise.all([itemsOf(there.at(1), "a"), itemsOf(there.at(1), "z")]));
  expect(a!["money"]).toBeLessThan(-2);
  expect(z!["money"]).toBe(-Number(a!["money"]));
});

test("the leader holds at most four snapshots, and releases those of exports that end or vanish", async () => {
  const cluster = await TableCluster.stocked(1);
  const begin = (n: number) =>
    cluster.run(driverOf(cluster.at(1)).table({ kind: "export", id: nodeId(n), from: 0 }, 1_000));
  for (let i = 0; i < 5; i++) await cluster.run(archiveOf(cluster.at(1), { partTimeoutMs: 1_000 }));
  for (const n of [1, 2, 3, 4]) expect((await begin(n)).outcome).toBe("rows");
  expect(await begin(5)).toMatchObject({ failure: { code: "overloaded" } });
  await cluster.clock.pass(30_000);
  expect((await begin(5)).outcome).toBe("rows");
});

test("an export creates no group in a cluster without tables, and a member loads no table code for it", async () => {
  const cluster = await TableCluster.bare(2);
  await cluster.run(archiveOf(cluster.at(2)));
  expect([1, 2].map((n) => driverOf(cluster.at(n)).tables)).toEqual([undefined, undefined]);
  const light = await cluster.open(3, true);
  const archive = await cluster.run(archiveOf(light));
  expect(await light.verifyArchive(archive)).toMatchObject({ format: 1, tables: [], lacksTables: false });
  await cluster.clock.pass(5_000);
  expect([1, 2].flatMap((n) => cluster.rowsOf(n))).toEqual([]);

  // The light client has not heard of this table.
  await cluster.run(cluster.at(1).setTable("stock", { partition: "isbn" }));
  const later = await cluster.run(archiveOf(light));
  expect(await light.verifyArchive(later)).toMatchObject({ format: 2, tables: [{ name: "stock", items: 0 }] });
  for (const [options, count] of [
    [{ bucket: "notes" }, 0],
    [{ tables: false }, 0],
    [{ bucket: "notes", tables: true }, 1],
  ] as const)
    expect((await light.verifyArchive(await cluster.run(archiveOf(light, options)))).tables).toHaveLength(count);
});

test("without a majority, an export fails or records that it lacks the tables", async () => {
  const cluster = await TableCluster.stocked(3);
  const archive = await cluster.run(archiveOf(cluster.at(3)));
  cluster.cutOff(3);
  await cluster.clock.pass(10_000);
  const options = { partTimeoutMs: 100 };
  const unread = [nodeId(1), nodeId(2)];
  const message = expect.stringContaining("The tables could not be exported. The tables need 2 of 3") as string;
  expect(await cluster.failure(archiveOf(cluster.at(3), options))).toMatchObject({
    code: "incomplete-gathering",
    unread,
    message,
  });
  const info = await cluster
    .at(3)
    .verifyArchive(await cluster.run(archiveOf(cluster.at(3), { ...options, incomplete: "tell" })));
  expect(info).toMatchObject({ format: 1, tables: [], lacksTables: true });
  expect(info.parts.at(-1)).toMatchObject({ partition: 16, unread });
  expect((await cluster.failure(cluster.at(3).restore(archive))).message).toContain("Nothing was restored");
});

test("an interrupted restore can be repeated, and a dropped or full table is a named error", async () => {
  const cluster = await TableCluster.bare(1);
  const store = cluster.at(1);
  const books = (count: number) => Array.from({ length: count }, (_, isbn) => JSON.stringify({ isbn, LARGE }));
  const archive = forged({ items: books(6) });
  const stop = new AbortController();
  await cluster.failure(store.restore(archive, { signal: stop.signal, onProgress: () => stop.abort() }));
  expect((await cluster.run(store.restore(archive))).tables).toMatchObject([{ written: 4, unchanged: 2 }]);

  let dropping: Promise<void> | undefined;
  const dropped = await cluster.failure(
    store.restore(archive, { onProgress: () => void (dropping ??= store.dropTable("stock")) }),
  );
  expect(dropped.message).toMatch(/"stock" was dropped during the restore. The restore is incomplete/);
  const full = await cluster.failure(store.restore(forged({ items: books(170) })));
  expect(full).toMatchObject({ code: "tables-full", message: expect.stringContaining("after 166 of 170") as string });
});

test("an archive with invalid tables or items is refused before anything is written", async () => {
  const cluster = await TableCluster.bare(1);
  const schema = { key: { partition: [{ name: "id", type: "N" }], sort: [] }, defined: ["id"], indexes: [] };
  const valid = {
    format: "dynamodb",
    name: "stock",
    id: "0".repeat(36),
    createdAt: 0,
    ...schema,
    capacity: {},
    tags: [],
  };
  const typed = (items: string[], more = {}) => ({
    typed: true,
    settings: JSON.stringify({ ...valid, ...more }),
    items,
  });
  const plain = (settings: object, ...items: string[]) => ({ settings: JSON.stringify(settings), items });
  for (const table of [
    { name: "first" },
    { name: "~" },
    { name: "+stock" },
    plain({ partition: "isbn", sort: "isbn" }),
    plain({ partition: "isbn", unknown: 1 }),
    plain({ partition: "isbn", partitionType: "string" }, '{"isbn":1}'),
    plain({ partition: "isbn", expires: "until" }, '{"isbn":1,"until":"soon"}'),
    ...["{", "[]", "{}", '{"isbn":"\\u0000"}', `{"isbn":1,"a":"${LARGE.repeat(3)}"}`].map((item) => ({
      items: [item],
    })),
    { items: ['{"isbn":1}', '{"isbn":1.0}'] },
    ...["{", '{"id":{"S":"1"}}', '{"id":{"N":"1"},"a":{"SS":[]}}'].map((item) => typed([item])),
    typed(['{"id":{"N":"1"}}', '{"id":{"N":"1.0"}}']),
    typed([], { defined: [] }),
    typed([], { indexes: [{}] }),
  ]) {
    const error = await cluster.failure(cluster.at(1).restore(forged({ name: "first" }, table)));
    expect(error, JSON.stringify(table).slice(0, 200)).toMatchObject({ code: "damaged-archive" });
  }
  expect(cluster.rowsOf(1)).toEqual([]);

  // Version 0.2.0 allowed both key types, and deadlines that are too far away.
  const legacy = plain({ partition: "isbn", expires: "until" }, '{"isbn":12,"until":1e17}', '{"isbn":"12"}');
  const { tables } = await cluster.run(cluster.at(1).restore(forged(legacy, typed(['{"id":{"N":"1.0"}}']))));
  expect(tables).toMatchObject([{ written: 2 }, { written: 1, typed: true }]);
});

test("typed items, dropped tables and new indexes of an abandoned history are listed as left behind", async () => {
  const cluster = await TableCluster.stocked(3);
  const [store, TableName] = [cluster.at(1), "t".repeat(255)];
  const keys = ["id", "at"].map((AttributeName, i) => ({ AttributeName, KeyType: i === 0 ? "HASH" : "RANGE" }));
  const AttributeDefinitions = keys.map(({ AttributeName }, i) => ({ AttributeName, AttributeType: "BN"[i] }));
  const call = (action: string, request: object) => cluster.run(dynamoDb(store, action, { TableName, ...request }));
  await call("CreateTable", { KeySchema: keys, AttributeDefinitions, BillingMode: "PAY_PER_REQUEST" });
  const Key = { id: { B: "AP8=" }, at: { N: "-0.025" } };
  await call("PutItem", { Item: Key });
  await cluster.run(createTyped(store));
  await cluster.run(store.setTable("gone", { partition: "id" }));
  await cluster.clock.pass(5_000);
  const away = [2, 3].find((n) => n !== cluster.votes(1).leader)!;
  cluster.cutOff(away);
  await cluster.clock.pass(10_000);
  let deep: object = { SS: ["a"] };
  for (let depth = 1; depth < 32; depth++) deep = { M: { deep } };
  const Item = { id: { B: "AQ==" }, at: { N: "1200" }, deep };
  await call("PutItem", { Item });
  await call("DeleteItem", { Key, ReturnValues: "ALL_OLD" });
  await call("DeleteTable", { TableName: "stock" });
  await cluster.run(store.dropTable("gone"));
  const settings = { partition: "isbn", indexes: { byTitle: { partition: "title" } } };
  await cluster.run(store.setTable("stock", settings));

  const plan = await cluster.run(cluster.at(away).plan({ kind: "recover" }));
  await cluster.run(cluster.at(away).commit(plan, { accept: "loss" }));
  cluster.hub.heal();
  await cluster.clock.pass(60_000);
  const left = (await cluster.run(store.leftBehind())).map(({ era: _era, version: _version, ...rest }) => rest);
  expect(new Set(left)).toEqual(
    new Set([
      { table: TableName, typed: true, key: ["AQ==", "1200"], item: Item },
      { table: TableName, typed: true, key: ["AP8=", "-0.025"], item: null },
      { table: "", typed: true, key: ["stock"], item: null },
      { table: "", key: ["gone"], item: null },
      { table: "", key: ["stock"], item: settings },
    ]),
  );
});
