/** Table writes and conditions on items that are stored in an older shape than reads show. */

import { afterAll, beforeAll, expect, test } from "vitest";
import { z } from "zod";
import type { Store, Table } from "../../api.ts";
import { type TestCluster, testCluster } from "../../../testing.ts";

type Item = Record<string, unknown>;
const CREDITS = z.object({ id: z.string(), credits: z.number().default(100) });
const EUROS = z.object({ id: z.string(), price: z.number() });
const CENTS = {
  schema: z.object({ id: z.string(), version: z.literal(2), cents: z.number(), note: z.string().optional() }),
  upgrade: (old: unknown) => {
    const { price, ...rest } = old as Item;
    return { ...rest, version: 2, cents: Number(price) * 100 };
  },
};

let cluster: TestCluster;
let store: Store;
let count = 0;
beforeAll(async () => {
  cluster = await testCluster(3);
  store = cluster.stores[0]!;
  await store.setTable("users", { partition: "id" });
}, 120_000);
afterAll(() => cluster.close());

async function stored(fields: Item) {
  const key = { id: `User ${++count}` };
  await store.table("users").put({ ...key, ...fields });
  return key;
}
const raw = async (key: { id: string }) => (await store.table("users").get(key)).item;

test("add starts from the default in an update, a transaction and a batch, and once for a retry", async () => {
  const table = store.table("users", { schema: CREDITS });
  const [change, keys] = [
    { add: { credits: 5 } },
    [await stored({}), await stored({}), await stored({}), { id: "new" }],
  ];
  for (const _ of [1, 2]) await table.update(keys[0]!, change, { operation: "a".repeat(32) });
  await store.transact([{ table, update: keys[1]!, change }]);
  await store.batch(keys.slice(2).map((update) => ({ table, update, change })));
  for (const key of keys) expect(await raw(key)).toEqual({ ...key, credits: 105 });
});

test("racing updates apply a default once, and their conditions hold", async () => {
  const key = await stored({});
  const spend = (each: Store) =>
    each
      .table("users", { schema: CREDITS })
      .update(key, { add: { credits: -40 } }, { if: { credits: { atLeast: 40 } } });
  const results = await Promise.all(cluster.stores.map(spend));
  expect([results.filter(({ written }) => written).length, await raw(key)]).toEqual([2, { ...key, credits: 20 }]);
});

test.each([
  [{ credits: 100 }, true],
  [{ credits: { exists: false } }, false],
  [{ credits: { not: 100 } }, false],
])("the condition %o sees the default in every kind of write", async (condition, written) => {
  const [table, options] = [store.table("users", { schema: CREDITS }), { if: condition }];
  const results = [
    await table.put(await stored({}), options),
    await table.update(await stored({}), { set: { credits: 1 } }, options),
    await table.delete(await stored({}), options),
    (await store.transact([{ table, check: await stored({}), ...options }]))[0],
    (await store.batch([{ table, delete: await stored({}), ...options }]))[0],
  ];
  expect(results.map((result) => result.written)).toEqual(results.map(() => written));
});

test("an update stores the upgraded item, and its conditions and version refer to that item", async () => {
  const [table, key] = [store.table("users", CENTS), await stored({ price: 10, "a.b": 1 })];
  const { version } = await table.get(key);
  expect((await table.update(key, { add: { cents: 5 } }, { if: { cents: 10 } })).written).toBe(false);
  expect((await table.update(key, { add: { cents: 5 } }, { version: version + 1 })).written).toBe(false);
  await expect(table.update(key, { set: { id: "other" } })).rejects.toThrow("key attribute");
  await expect(table.update(key, { set: { "cents.x": 1 } } as never)).rejects.toThrow("neither an object");
  await table.update(key, { add: { cents: 5 } }, { if: { cents: 1_000 }, version });
  expect(await raw(key)).toEqual({ ...key, version: 2, cents: 1_005, "a.b": 1 });
});

test("nested defaults are seen beside a transform and a normalized key", async () => {
  const schema = z.object({
    id: z.string().toLowerCase(),
    since: z.string().transform((text) => new Date(text)),
    limit: z.bigint().default(1n),
    wallet: z.object({ credits: z.number().default(100) }),
  });
  for (const each of [schema, schema.omit({ since: true, limit: true })]) {
    const key = await stored({ since: "2026-01-01", wallet: {} });
    await store.table("users", { schema: each }).update(key, { add: { "wallet.credits": 5 } });
    expect(await raw(key)).toEqual({ ...key, since: "2026-01-01", wallet: { credits: 105 } });
  }
});

const IN_PLACE = {
  schema: EUROS.extend({ version: z.literal(2) }),
  upgrade: (old: unknown) => ({ ...(old as Item), version: 2, price: Number((old as Item)["price"]) * 100 }),
};

test("an old tab is told of an item whose price is converted, and can neither read nor edit it", async () => {
  const [old, next] = [cluster.stores[1]!, store.table("users", IN_PLACE)];
  const keys = [{ id: "put" }, { id: "created" }, await stored({ price: 10 }), { id: "batch" }] as const;
  const fields = { version: 2, price: 1_000 } as const;
  await next.put({ ...keys[0], ...fields });
  await next.update(keys[1], { set: fields });
  await next.update(keys[2], { add: { price: 0 } });
  await store.batch([{ table: next, put: { ...keys[3], ...fields } }]);
  const table = old.table("users", { schema: EUROS });
  for (const key of keys) {
    // A script's update of another attribute works, and keeps the mark.
    await store.table("users").update(key, { set: { note: "a" } });
    await store
      .table("users", { schema: CENTS.schema.pick({ id: true, note: true }) })
      .update(key, { set: { note: "b" } });
    for (const call of [() => table.get(key), () => table.update(key, { set: { price: 12 } })])
      await expect(call()).rejects.toMatchObject({ name: "SchemaError", newer: true });
    expect(await raw(key)).toEqual({ ...key, ...fields, note: "b" });
  }
  expect([old.status.outdated, store.status.outdated]).toEqual([true, undefined]);
});

test("a restored item keeps its mark", async () => {
  await store.setTable("prices", { partition: "id" });
  await store.table("prices", IN_PLACE).put({ id: "tea", version: 2, price: 1_000 });
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  for await (const chunk of store.export()) chunks.push(chunk.slice());
  await store.restore(new Blob(chunks), { table: "prices", into: "copies" });
  const copies = cluster.stores[1]!.table("copies", { schema: EUROS });
  await expect(copies.get({ id: "tea" })).rejects.toMatchObject({ newer: true });
});

test("an ordinary `version` that the schema omits does not stop an edit", async () => {
  const [own, key] = [cluster.stores[2]!, await stored({ version: 7, price: 1 })];
  const table = own.table("users", { schema: EUROS });
  await table.update(key, { set: { price: 2 } });
  await table.put({ ...(await table.get(key)).item!, price: 3 });
  expect([await raw(key), own.status.outdated]).toEqual([{ ...key, version: 7, price: 3 }, undefined]);
});

test("an application may count revisions in a `version` that its schema omits", async () => {
  const [table, key] = [store.table("users", { schema: EUROS }) as Table<Item>, { id: "revised" }];
  await table.put({ ...key, price: 1, version: 2 });
  await table.update(key, { set: { price: 2 }, add: { version: 1 } }, { if: { version: 2 } });
  await table.put({ ...key, price: 3, version: 4 }, { if: { version: 3 } });
  expect((await table.get(key)).item).toEqual({ ...key, price: 3, version: 4 });
});

test("another store can retry a conditional put or delete under a schema", async () => {
  const [put, deleted] = [await stored({ credits: 1 }), await stored({ credits: 1 })];
  const options = (digit: string) => ({ if: { credits: 1 }, operation: digit.repeat(32) });
  for (const each of cluster.stores.slice(0, 2)) {
    const table = each.table("users", { schema: CREDITS });
    const results = [await table.put({ ...put, credits: 2 }, options("b")), await table.delete(deleted, options("c"))];
    expect(results).toMatchObject([{ written: true }, { written: true }]);
  }
});
