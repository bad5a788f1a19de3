/** What a page has read through a converting schema can be written back. */

import { createCollection } from "@tanstack/db";
import * as v from "valibot";
import { afterAll, beforeAll, describe, expect, expectTypeOf, onTestFinished, test } from "vitest";
import { z } from "zod";
import type { Schema, Store } from "../api.ts";
import { conflictsOf, edited, record, resolving } from "../../crdt.ts";
import { tabringCollectionOptions } from "../../tanstack-db.ts";
import { testCluster } from "../../testing.ts";
import { newSealKey } from "./access/secret.ts";
import { json } from "./json.ts";

type Fields = Record<string, unknown>;

let cluster: Awaited<ReturnType<typeof testCluster>>;
let ada: Store;
let bob: Store;
let guest: Store;
let names = 0;
beforeAll(async () => {
  cluster = await testCluster(2);
  [ada, bob] = [cluster.stores[0]!, cluster.stores[1]!];
  await ada.setTable("items", { partition: "id" });
  await ada.setRole("clerk", { tables: { read: ["items"], write: ["items"] } });
  guest = await cluster.add({ grant: await ada.grant({ role: "clerk", expiresMs: 3_600_000 }) });
}, 120_000);
afterAll(() => cluster.close());

const cents = z.number().transform((euros) => euros * 100);
const DAY = new Date("2026-01-02");
const zod = (field: z.ZodType) => z.object({ id: z.string(), title: z.string(), field }) as Schema<Fields>;
const valibot = (field: v.GenericSchema) => v.object({ id: v.string(), title: v.string(), field }) as Schema<Fields>;
const open = (store: Store, name: string, schema: unknown, more: object = {}) =>
  store.bucket<Fields>(name, { ...more, schema: schema as Schema<Fields> });

/** A schema, an input of its `field`, and the output for that. */
const CONVERSIONS: [string, Schema<Fields>, unknown, unknown][] = [
  ["a number to a number", zod(cents), 3, 300],
  [
    "a number to a number in Valibot",
    valibot(
      v.pipe(
        v.number(),
        v.transform((euros) => euros * 100),
      ),
    ),
    3,
    300,
  ],
  ["a string to a Date", zod(z.string().transform((text) => new Date(text))), "2026-01-02", DAY],
  ["a coerced Date", zod(z.coerce.date()), "2026-01-02", DAY],
  ["a Date as it is", zod(z.date()), DAY, DAY],
  [
    "a Date to a string",
    valibot(
      v.pipe(
        v.date(),
        v.transform((day) => day.toISOString()),
      ),
    ),
    DAY,
    DAY.toISOString(),
  ],
  ["a codec to a BigInt", zod(z.codec(z.string(), z.bigint(), { decode: BigInt, encode: String })), "12", 12n],
  ["a BigInt to a BigInt", zod(z.bigint().transform((count) => count * 2n)), 2n, 4n],
  ["an array to a Set", zod(z.array(cents).transform((all) => new Set(all))), [1, 2], new Set([100, 200])],
  ["a Map of Dates", zod(z.map(z.string(), z.date())), new Map([["a", DAY]]), new Map([["a", DAY]])],
  [
    "a string to an object",
    zod(z.string().transform((text) => ({ url: new URL(text).host }))),
    "http://a.test",
    { url: "a.test" },
  ],
];

describe.each(CONVERSIONS)("a schema that converts %s", (_, schema, input, output) => {
  test.each([
    ["plain values", {}],
    ["sealed values", { seal: newSealKey() }],
    ["records", record()],
  ])("converts once when %s are updated or put back", async (__, more) => {
    const name = `once-${++names}`;
    const [hers, his] = [open(ada, name, schema, more), open(bob, name, schema, more)];
    await hers.put("a", { id: "a", title: "0", field: input });
    for (const title of ["1", "2"]) await hers.update("a", (value) => ({ ...value, title }));
    for (const copy of [(value: Fields) => value, (value: Fields) => ({ ...value }), structuredClone<Fields>])
      await open(bob, name, schema, more).put("a", copy((await his.get("a")).value!));
    await hers.putMany((await hers.list()).map(({ key, value }) => [key, { ...value, title: "3" }] as const));
    await his.put("b", (await his.get("a")).value!);
    for (const key of ["a", "b"])
      expect((await hers.get(key)).values).toEqual([{ id: "a", title: "3", field: output }]);
  });

  test("converts once when a form saves a record, also from a clone", async () => {
    const cards = open(ada, `form-${++names}`, schema, record());
    await cards.put("a", { id: "a", title: "0", field: input });
    const shown = structuredClone((await cards.get("a")).value!);
    await cards.update("a", edited(shown, { ...shown, title: "1" }));
    await cards.delete("a");
    const { value } = await cards.update("a", edited(shown, { ...shown, title: "2" }));
    expect([value, conflictsOf(value)]).toEqual([{ id: "a", title: "2", field: output }, {}]);
  });

  test("converts once when an item of a table is updated or put back, also by a guest", async () => {
    const id = `item-${++names}`;
    const [hers, his] = [ada.table("items", { schema }), guest.table("items", { schema })];
    const { item: written } = await hers.put({ id, title: "0", field: input });
    await hers.put({ ...written, title: "1" });
    await his.put(structuredClone((await his.query(id)).items[0]!));
    const { item } = await hers.get({ id });
    await hers.update({ id }, { set: { title: "2", field: item!["field"] } });
    await ada.transact([{ table: hers, put: { ...item, title: "3" } }]);
    expect((await his.get({ id })).item).toEqual({ id, title: "3", field: output });
  });

  test.each([{}, record()])("converts once in a collection of TanStack DB (%#)", async (options) => {
    const bucket = `rows-${++names}`;
    const getKey = (row: Fields) => String(row["id"]);
    const rows = createCollection(tabringCollectionOptions({ store: ada, bucket, options, schema, getKey }));
    onTestFinished(() => rows.cleanup());
    await rows.preload();
    await rows.insert({ id: "a", title: "0", field: input }).when("settled");
    for (const title of ["1", "2"]) await rows.update("a", (draft) => void (draft["title"] = title)).when("settled");
    await rows.insert({ ...rows.get("a"), id: "b" }).when("settled");
    for (const id of ["a", "b"]) {
      expect(rows.get(id)).toMatchObject({ field: output });
      expect((await open(bob, bucket, schema, options).get(id)).value).toEqual({ id, title: "2", field: output });
    }
  });
});

test("a changed field is input, and an equal number under a key that was not read is too", async () => {
  const prices = open(ada, "changed", z.object({ price: cents }));
  for (const price of [1, 100]) await prices.put("a", { price });
  expect((await prices.get("a")).value).toEqual({ price: 10_000 });
  expect((await prices.update("a", () => ({ price: 4 }))).value).toEqual({ price: 400 });
  await prices.put("b", { price: 400 });
  expect((await prices.get("b")).value).toEqual({ price: 40_000 });
});

test("a form that was read before another device changed the price writes back the price that it shows", async () => {
  const schema = z.object({ title: z.string(), price: cents });
  const prices = open(ada, "stale", schema);
  await prices.put("a", { title: "Tea", price: 3 });
  const form = { ...(await prices.get("a")).value };
  await open(bob, "stale", schema).update("a", (tea) => ({ ...tea, price: 5 }));
  expect((await prices.update("a", () => form)).value).toEqual({ title: "Tea", price: 300 });
});

test.each([false, true])(
  "items that are moved, edited, added and removed convert once (sorted: %s)",
  async (isSorted) => {
    const items = z.array(z.object({ name: z.string(), done: z.boolean().optional(), price: cents }));
    const byName = (all: z.output<typeof items>) => all.toSorted((a, b) => a.name.localeCompare(b.name));
    const carts = ada.bucket(`cart-${isSorted}`, { schema: isSorted ? items.transform(byName) : items });
    await carts.put(
      "a",
      Object.entries({ c: 100, a: 1, b: 2 }).map(([name, price]) => ({ name, price })),
    );
    const { value } = await carts.update("a", (all) => [
      { name: "d", price: 4 },
      ...all!
        .filter(({ name }) => name !== "b")
        .map((item) => ({ ...item, done: true }))
        .reverse(),
    ]);
    expect(byName(value).map(({ name, price }) => name + price)).toEqual(["a100", "c10000", "d400"]);
  },
);

test("a new Date, Set, Map, BigInt or instance is stored as the input that gives it", async () => {
  const schema = z.object({
    day: z.iso.date().transform((text) => new Date(text)),
    times: z.array(z.number().transform((ms) => new Date(ms))),
    tags: z.array(z.string()).transform((all) => new Set(all)),
    stock: z.record(z.string(), z.number()).transform((all) => new Map(Object.entries(all))),
    count: z.string().transform(BigInt),
    link: z.string().transform((text) => new URL(text)),
    hex: z.codec(z.string(), z.number(), { decode: (text) => parseInt(text, 16), encode: (n) => n.toString(16) }),
  });
  const output = { day: DAY, times: [DAY], tags: new Set(["a"]), stock: new Map([["a", 1]]), count: 7n };
  await open(ada, "new", schema).put("a", { ...output, link: new URL("http://a.test/"), hex: "ff" });
  const stored = { day: "2026-01-02", times: [+DAY], tags: ["a"], stock: { a: 1 }, count: "7", link: "http://a.test/" };
  expect((await bob.bucket("new").get("a")).value).toEqual({ ...stored, hex: "ff" });
  await open(bob, "new", schema).update("a", (value) => ({ ...value, tags: (value!["tags"] as Set<string>).add("b") }));
  expect((await bob.bucket("new").get("a")).value).toEqual({ ...stored, tags: ["a", "b"], hex: "ff" });
  const noon = open(ada, "new", schema).update("a", (value) => ({ ...value, day: new Date("2026-01-02T12:00Z") }));
  await expect(noon).rejects.toMatchObject({ name: "SchemaError", during: "write" });
});

test("a Zod codec turns a new output into its input", async () => {
  const hex = z.codec(z.string(), z.number(), { decode: (text) => parseInt(text, 16), encode: (n) => n.toString(16) });
  await open(ada, "hex", z.object({ hex })).put("a", { hex: 255 });
  expect((await bob.bucket("hex").get("a")).value).toEqual({ hex: "ff" });
});

test("a generated default stays the same beside a conversion, and a computed field follows its sources", async () => {
  let ids = 0;
  const line = z.object({ id: z.number().default(() => ++ids), count: z.number(), price: cents });
  const lines = open(
    ada,
    "lines",
    line.transform((each) => ({ ...each, total: each.count * each.price })),
  );
  await lines.put("a", { count: 1, price: 3 });
  const { value } = await lines.update("a", (each) => ({ ...each, count: 2 }));
  expect(value).toEqual({ id: 1, count: 2, price: 300, total: 600 });
  expect((await bob.bucket("lines").get("a")).value).toEqual({ id: 1, count: 2, price: 3 });
});

test("a merged number is stored as its input, or is refused if no input is found", async () => {
  const sum = (all: readonly Fields[]) => ({ n: all.reduce((total, { n }) => total + Number(n), 0) });
  const raw = bob.bucket("merged", { codec: json() });
  for (const key of ["a", "b"]) for (const n of [3, 5]) await raw.put(key, { n });
  const prices = open(ada, "merged", z.object({ n: cents }), { reconcile: sum });
  await prices.update("a", (value) => ({ ...value, title: "Tea" }));
  expect((await prices.get("a")).values).toEqual([{ n: 800, title: "Tea" }]);
  const squares = open(ada, "merged", z.object({ n: z.number().transform((n) => n * n) }), { reconcile: sum });
  await expect(squares.update("b", (value) => value!)).rejects.toThrow(/n: the schema converts in one direction only/);
  expect((await raw.getMany(["b"]))[0]!.siblings).toHaveLength(2);
});

test("numbers that a schema converts and sorts are refused if their inputs cannot be told apart", async () => {
  const prices = ada.bucket("sorted", { schema: z.array(cents).transform((all) => all.toSorted((a, b) => a - b)) });
  await prices.put("a", [3, 1]);
  await expect(prices.update("a", (all) => all!.slice(1))).rejects.toMatchObject({ name: "SchemaError" });
  expect((await prices.update("a", (all) => all!)).value).toEqual([100, 300]);
});

test("the conflicting values of a record's field are converted, and the chosen one is stored once", async () => {
  const schema = z.object({ price: cents });
  const [hers, his] = [open(ada, "rivals", schema, record()), open(bob, "rivals", schema, record())];
  await hers.put("a", { price: 3 });
  const shown = (await hers.get("a")).value!;
  await his.update("a", () => ({ price: 5 }));
  const { value } = await hers.update("a", edited(shown, { price: 4 }));
  expect(conflictsOf(value)).toEqual({ price: [400, 500] });
  const { value: resolved } = await hers.update("a", resolving(value, { price: conflictsOf(value)["price"]![1] }));
  expect([resolved, conflictsOf(resolved)]).toEqual([{ price: 500 }, {}]);
  const clone = structuredClone(resolved);
  expect(conflictsOf((await hers.update("a", edited(clone, { price: 6 }))).value)).toEqual({});
});

test.each([{}, record()])("fields named like inherited properties are kept beside a conversion (%#)", async (more) => {
  const odd = JSON.parse('{"__proto__":{"a":1},"constructor":"c","toString":2}') as Fields;
  const name = `odd-${++names}`;
  const prices = open(ada, name, z.object({ price: cents, rows: z.array(z.object({ price: cents })) }), more);
  await prices.put("a", { ...odd, price: 3, rows: [{ ...odd, price: 1 }] });
  await prices.update("a", (value) => ({ ...value, title: "Tea" }));
  const { value } = await bob.bucket<Fields>(name, more).get("a");
  const entriesOf = (fields: unknown) => JSON.stringify(Object.entries(fields as Fields).sort());
  expect(entriesOf({ ...value, rows: 0 })).toBe(entriesOf({ ...odd, price: 3, rows: 0, title: "Tea" }));
  expect(entriesOf((value!["rows"] as Fields[])[0])).toBe(entriesOf({ ...odd, price: 1 }));
});

test("the types accept a value that was read, also with new input in it", async () => {
  const day = z.iso.date().transform((text) => new Date(text));
  const trips = ada.bucket("typed", { schema: z.object({ title: z.string(), from: day, stops: z.array(day) }) });
  await trips.put("a", { title: "Alps", from: "2026-01-02", stops: ["2026-01-02"] });
  await trips.put("a", (await trips.get("a")).value!);
  const { value } = await trips.update("a", (trip) => ({ ...trip!, stops: [...trip!.stops, "2026-01-02"] }));
  expect(value).toEqual({ title: "Alps", from: DAY, stops: [DAY, DAY] });
  expectTypeOf({ title: "Alps", from: 1, stops: [] }).not.toExtend<Parameters<typeof trips.put>[1]>();
});

test.each([{}, record()])("typing 1, 10 and 100 into a live form stores each as new input (%#)", async (more) => {
  const prices = open(ada, `typed-${++names}`, z.object({ price: cents }), more);
  const live = prices.live("a");
  onTestFinished(live.subscribe(() => undefined));
  await prices.put("a", { price: 1 });
  const first = (await prices.get("a")).value!;
  for (const price of [10, 100, 1_000]) {
    await prices.put("a", { price });
    expect(live.current).toEqual({ price: price * 100 });
  }
  await prices.put("a", first);
  expect(live.current).toEqual({ price: 100 });
});

test.each([{}, record()])("typing 1, 10 and 100 into a row converts each once (%#)", async (options) => {
  const [bucket, schema] = [`keys-${++names}`, z.object({ id: z.string(), price: cents })];
  const rows = createCollection(
    tabringCollectionOptions({ store: ada, bucket, options, schema, getKey: ({ id }) => id }),
  );
  onTestFinished(() => rows.cleanup());
  await rows.preload();
  await rows.insert({ id: "a", price: 5 }).when("settled");
  await Promise.all(
    [1, 10, 100].map((price) => rows.update("a", (draft) => void (draft.price = price)).when("settled")),
  );
  expect((await open(bob, bucket, schema, options).get("a")).values).toEqual([{ id: "a", price: 10_000 }]);
});

test("an update of a table that sets a new output stores its input", async () => {
  const schema = zod(z.iso.date().transform((text) => new Date(text)));
  const items = ada.table("items", { schema });
  await items.put({ id: "dated", title: "", field: "2020-01-01" });
  await items.update({ id: "dated" }, { set: { field: DAY } });
  expect((await bob.table("items").get({ id: "dated" })).item).toEqual({ id: "dated", title: "", field: "2026-01-02" });
});
