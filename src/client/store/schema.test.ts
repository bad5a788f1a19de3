/** Buckets and tables with schemas from Zod and Valibot. */

import * as v from "valibot";
import { afterAll, beforeAll, describe, expect, expectTypeOf, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import type { Bucket, Schema, Store, Table } from "../api.ts";
import { add, counter, including, record, setOf } from "../../crdt.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import { newSealKey } from "./access/secret.ts";
import { VersionReader, mergeOf } from "./buckets/versions.ts";
import { bucketOptions } from "./call-options.ts";
import { json } from "./json.ts";

let cluster: MemoryCluster;
let store: Store;
let other: Store;
let nodes = 2;
beforeAll(async () => {
  cluster = await MemoryCluster.of(2);
  [store, other] = [cluster.stores[0]!, cluster.stores[1]!];
}, 120_000);
afterAll(() => cluster.close());
const run = <Result>(result: Promise<Result>): Promise<Result> => cluster.clock.during(result);
const failure = (call: Promise<unknown>) => run(call.catch((error: unknown) => error));
const invalid = (during: string) => ({ name: "SchemaError", code: "schema", during });

const ZOD = z.object({ title: z.string(), votes: z.number().min(0).default(0) });
const VALIBOT = v.object({ title: v.string(), votes: v.optional(v.pipe(v.number(), v.minValue(0)), 0) });
const upgrade = (old: unknown) => ({ title: (old as { name: string }).name });

test("types are inferred from the schema", () => {
  type Card = { title: string; votes: number };
  type Input = { title: string; votes?: number | undefined };
  expectTypeOf(store.bucket("a", { schema: ZOD, upgrade })).toEqualTypeOf<Bucket<Card, Input>>();
  expectTypeOf(store.bucket("a", { schema: VALIBOT, codec: json<Card>() })).toEqualTypeOf<Bucket<Card, Input>>();
  expectTypeOf(store.bucket("a", { schema: ZOD, codec: json() })).toEqualTypeOf<Bucket<Card, Input>>();
  expectTypeOf(store.bucket("a", { ...record(), schema: ZOD })).toEqualTypeOf<Bucket<Card, Input>>();
  expectTypeOf(
    store.bucket("a", { codec: json(), schema: ZOD, reconcile: ([first]) => ({ title: first!.title, votes: 0 }) }),
  ).toEqualTypeOf<Bucket<Card, Input>>();
  expectTypeOf(store.bucket("a", { codec: json() })).toEqualTypeOf<Bucket<unknown>>();
  expectTypeOf(store.bucket("a", { reconcile: (all: readonly number[]) => Math.max(...all) })).toEqualTypeOf<
    Bucket<number>
  >();
  expectTypeOf(store.bucket("a", { codec: json<string>(), reconcile: (all) => all.join() })).toEqualTypeOf<
    Bucket<string>
  >();
  expectTypeOf(store.table("a", { schema: ZOD })).toEqualTypeOf<Table<Card, Input>>();
  expectTypeOf(store.table("a", { schema: VALIBOT })).toEqualTypeOf<Table<Card, Input>>();
  expectTypeOf(store.bucket<string>("a", { keys: "exact" })).toEqualTypeOf<Bucket<string>>();
  expectTypeOf(store.table("a")).toEqualTypeOf<Table>();
});

describe.each([
  ["zod", ZOD],
  ["valibot", VALIBOT],
] as const)("%s", (name, schema) => {
  test.each([{}, { codec: json<never>() }, { seal: newSealKey() }])(
    "invalid writes store nothing (%#)",
    async (more) => {
      const cards = store.bucket(`${name}-${Object.keys(more).join()}`, { ...(more as object), schema });
      const bad = { title: "x", votes: -1 };
      for (const call of [
        () => cards.put("a", bad),
        () => cards.create("a", bad),
        () => cards.update("a", () => bad),
        () => cards.putMany(Object.entries({ b: { title: "ok" }, a: bad })),
      ]) {
        const error = await failure(call());
        expect(error).toMatchObject({ ...invalid("write"), issues: [{}] });
        expect(String(error)).toMatch(/new value of .*\/a does not match the schema \(votes: /);
        expect(error).toHaveProperty("userMessage", expect.stringMatching(/^votes: [^/]*$/));
      }
      expect(await run(cards.list())).toEqual([]);
      expect((await run(cards.update("a", () => ({ title: "x" })))).value).toEqual({ title: "x", votes: 0 });
    },
  );

  test("old values are upgraded, and an invalid one is reported until it is overwritten", async () => {
    const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
    onTestFinished(() => warn.mockRestore());
    const cards = store.bucket(name, { schema, upgrade });
    await run(cards.put("bad", { title: "at first valid" }));
    await run(other.bucket(name).putMany(Object.entries({ bad: null, old: { name: "tea" } })));
    const listing = await run(cards.list());
    expect(listing).toMatchObject([{ key: "old", value: { title: "tea", votes: 0 } }]);
    expect(listing.unreadable).toMatchObject([{ key: "bad", error: invalid("read") }]);
    const live = cards.live();
    onTestFinished(live.subscribe(() => undefined));
    await cluster.clock.pass(1_000);
    expect([live.current.length, live.unreadable]).toMatchObject([1, [{ key: "bad" }]]);
    await run(cards.put("bad", { title: "repaired" }));
    expect((await run(cards.get("bad"))).values).toEqual([{ title: "repaired", votes: 0 }]);
    await run(other.bucket(name).put("worse", 7));
    expect(await failure(cards.get("worse"))).toMatchObject({ ...invalid("read"), value: 7 });
    expect((await run(cards.getMany(["worse", "old"]))).unreadable).toMatchObject([{ key: "worse" }]);
  });

  test("a table validates puts, updates and transactions, and reports invalid items", async () => {
    await run(store.setTable(name, { partition: "title" }));
    const [cards, raw] = [store.table(name, { schema }), store.table(name)];
    const [key, less] = [{ title: "a" }, { add: { votes: -1 } }];
    expect((await run(cards.put(key))).item).toEqual({ title: "a", votes: 0 });
    for (const call of [
      () => cards.put({ title: "a", votes: -1 }),
      () => cards.update(key, less),
      () => store.transact([{ table: cards, put: { title: "b", votes: -1 } }]),
      () => store.transact([{ table: cards, update: key, change: less }]),
    ])
      expect(await failure(call())).toMatchObject(invalid("write"));
    expect((await run(cards.update(key, less, { if: { votes: { atLeast: 1 } } }))).written).toBe(false);
    await run(Promise.all([cards.update(key, { set: { votes: 1 } }), raw.put({ title: "a", votes: 2 })]));
    const { items, cursor: since } = await run(cards.query("a"));
    expect(items).toEqual([{ title: "a", votes: 2 }]);

    await run(raw.put({ title: "a", votes: "many" }));
    expect(await run(cards.query("a"))).toMatchObject({ items: [], unreadable: [{ value: { votes: "many" } }] });
    expect(await failure(cards.get(key))).toMatchObject(invalid("read"));
    expect(await failure(store.together([{ table: cards, get: key }]))).toMatchObject(invalid("read"));
    expect((await run(cards.changes({ since })[Symbol.asyncIterator]().next())).value).toMatchObject({
      error: invalid("read"),
    });
    expect(await run(cards.put(key, { if: "absent" }))).toMatchObject({ written: false, error: invalid("read") });
    const lenient = store.table(name, { schema, upgrade: (old) => ({ ...(old as object), votes: 9 }) });
    expect((await run(lenient.get(key))).item).toEqual({ title: "a", votes: 9 });
    expect((await run(cards.delete(key))).written).toBe(true);
  });
});

test("an older schema keeps the fields that a newer version added, at any depth", async () => {
  const schema = z.object({ title: z.string(), tasks: z.array(z.object({ text: z.string() })) });
  const newer = { title: "a", colour: "red", tasks: [{ text: "t", done: true }] };
  await run(other.bucket("fields").put("a", newer));
  await run(store.bucket("fields", { schema }).update("a", (card) => ({ ...card!, title: "b" })));
  expect((await run(other.bucket("fields").get("a"))).value).toEqual({ ...newer, title: "b" });
});

test("a generated default is stored, and a transform is applied once", async () => {
  let next = 0;
  const ids = store.bucket("ids", { schema: z.object({ id: z.number().default(() => ++next) }) });
  await run(ids.put("a", {}));
  expect((await run(ids.getMany(["a", "a"]))).map(({ value }) => value)).toEqual([{ id: 1 }, { id: 1 }]);
  const cents = store.bucket("cents", { schema: z.number().transform((euros) => euros * 100) });
  await run(cents.put("a", 2));
  expect((await run(cents.get("a"))).value).toBe(200);
  const dates = store.bucket("dates", { schema: z.string().transform((text) => new Date(text)) });
  expect((await run(dates.update("a", () => "2026-01-01"))).value).toEqual(new Date("2026-01-01"));
});

test("a transform that sorts does not mix the fields of elements", async () => {
  const row = z.object({ n: z.number(), note: z.string().optional() });
  const sorted = store.bucket("sorted", { schema: z.array(row).transform((rows) => rows.sort((a, b) => a.n - b.n)) });
  await run(sorted.put("a", [{ n: 2, note: "two" }, { n: 1 }]));
  expect((await run(sorted.get("a"))).value).toEqual([{ n: 1 }, { n: 2, note: "two" }]);
});

test("a reconciler receives siblings of different ages in the current shape", async () => {
  const raw = other.bucket("ages", { codec: json() });
  await run(Promise.all([raw.put("a", { name: "old" }), raw.put("a", { title: "new", votes: 2 })]));
  const cards = store.bucket("ages", {
    schema: ZOD,
    upgrade,
    reconcile: (all) => ({
      title: all
        .map(({ title }) => title)
        .sort()
        .join(),
      votes: 0,
    }),
  });
  expect((await run(cards.get("a"))).value?.title).toBe("new,old");
});

test("counters and sets keep their history under a schema", async () => {
  const seats = store.bucket("seats", { ...counter(), schema: z.object({ total: z.number().max(2) }) });
  for (const _ of [1, 2]) await run(seats.update("a", add(1)));
  expect(await failure(seats.update("a", add(1)))).toMatchObject(invalid("write"));
  const tags = store.bucket<ReadonlySet<string>>("tags", { ...setOf<string>(), schema: z.set(z.string()) });
  for (const tag of ["a", "b"]) await run(tags.update("a", including(tag)));
  expect((await run(tags.get("a"))).value).toEqual(new Set(["a", "b"]));
});

test("asynchronous validators, other objects, and `upgrade` without a schema are rejected", async () => {
  const slow = store.bucket("slow", { schema: z.string().refine(() => Promise.resolve(true)) });
  expect(String(await failure(slow.put("a", "x")))).toMatch(/^InvalidArgumentError: .* asynchronous/);
  expect(() => store.bucket("a", { schema: {} as never })).toThrow("must be a Standard Schema");
  expect(() => store.bucket("a", { upgrade })).toThrow("The `schema` for `upgrade` is undefined");
  expect(() => store.table("a", { shema: ZOD } as never)).toThrow("Did you mean `schema`?");
});

const THIRD = z.object({ version: z.literal(3), price: z.number() });
const toThird = (old: unknown) => ({ ...(old as object), version: 3, price: (old as { price: number }).price * 100 });

describe.each([
  ["no version", z.object({ price: z.number() })],
  ["no version, in Valibot", v.object({ price: v.number() })],
  ["no version, strictly", z.strictObject({ price: z.number() })],
  ["no version, strictly in Valibot", v.strictObject({ price: v.number() })],
  ["version 1", z.object({ version: z.literal(1), price: z.number() })],
  ["version 2", v.object({ version: v.literal(2), price: v.number() })],
] as const)("a schema with %s", (name, given) => {
  const schema = given as Schema<object>;

  test("neither shows, upgrades nor updates a value of version 3, and the store reports it", async () => {
    const old = await cluster.open(++nodes, true);
    const prices = old.bucket(name, { schema, upgrade: (stored) => ({ ...(stored as object), version: 2 }) });
    await run(other.bucket(name).put("bad", { price: "" }));
    await run(other.bucket(name, { schema: THIRD, upgrade: toThird }).put("tea", { version: 3, price: 1_000 }));
    expect([await failure(prices.get("bad")), old.status.outdated]).toMatchObject([{ newer: false }, undefined]);
    for (const call of [() => prices.get("tea"), () => prices.update("tea", (tea) => ({ ...tea, price: 12 }))])
      expect(await failure(call())).toMatchObject({ ...invalid("read"), newer: true });
    expect(old.status.outdated).toBe(true);
  });
});

test.each([
  ["plain", {}],
  ["json", { codec: json() }],
  ["sealed", { seal: newSealKey() }],
  ["record", record()],
] as const)(
  "an application's own `version` in a %s bucket is data, even if its schema omits it",
  async (name, more) => {
    const own = await cluster.open(++nodes, true);
    const shared: object = more;
    const open = (options: object) => own.bucket<object>(`own-${name}`, { ...shared, ...options });
    const docs = open({ schema: z.object({ title: z.string() }) });
    await run(docs.put("a", { title: "Draft", version: 2 }));
    await run(
      open({ schema: z.object({ title: z.string(), version: z.number() }) }).put("b", { title: "", version: 7 }),
    );
    for (const key of ["a", "b"]) await run(docs.update(key, (doc) => ({ ...doc, title: "Final" })));
    expect((await run(docs.list())).map(({ value }) => value)).toEqual(
      [2, 7].map((version) => ({ title: "Final", version })),
    );
    // An upgrade may drop the field, or change its type.
    for (const version of [{}, { version: z.string().optional() }]) {
      const next = open({
        schema: z.strictObject({ title: z.string(), ...version }),
        upgrade: () => ({ title: "New" }),
      });
      expect((await run(next.get("b"))).value).toEqual({ title: "New" });
    }
    expect(own.status.outdated).toBeUndefined();
  },
);

test.each([
  ["plain", {}],
  ["sealed", { seal: newSealKey() }],
])("a partial schema over a versioned value in a %s bucket may use unconverted fields", async (name, more) => {
  const own = await cluster.open(++nodes, true);
  const open = (options: object) => own.bucket<object>(`partial-${name}`, { ...more, ...options });
  const tea = { version: 3, price: 1_000, title: "Tea" };
  await run(open({ schema: THIRD, upgrade: toThird }).put("upgraded", tea));
  await run(open({ schema: THIRD }).put("fixed", tea));
  const [titles, prices] = [z.object({ title: z.string() }), z.object({ price: z.number() })];
  await run(open({ schema: titles }).update("upgraded", (value) => ({ ...value, title: "Green tea" })));
  expect((await run(open({ schema: titles }).get("upgraded"))).value).toEqual({ ...tea, title: "Green tea" });
  expect((await run(open({ schema: prices }).get("fixed"))).value).toEqual(tea);
  expect(own.status.outdated).toBeUndefined();
  await run(open({ schema: THIRD }).update("upgraded", (value) => ({ ...value, price: 900 })));
  // The updates without the upgrade have kept the mark.
  expect(await failure(open({ schema: prices }).get("upgraded"))).toMatchObject({ newer: true });
});

test("a version that a union converts to is newer for a tab whose schema has none", async () => {
  const euros = z.object({ price: z.number() });
  const schema = z.union([THIRD, euros.transform(({ price }) => ({ version: 3 as const, price: price * 100 }))]);
  for (const [name, more] of Object.entries({ united: {}, "united-record": record() })) {
    const open = (at: Store, options: object) => at.bucket<object>(name, { ...more, ...options });
    await run(open(other, { schema }).put("tea", { price: 10 }));
    expect(await failure(open(store, { schema: euros }).get("tea"))).toMatchObject({ newer: true });
  }
});

test("a `version` that the schema accepts, and a number over its maximum, do not mean a newer release", async () => {
  await run(other.bucket("counted").put("a", { version: 7, votes: 4 }));
  for (const schema of [z.object({ version: z.number() }), z.looseObject({}), z.record(z.string(), z.unknown())])
    expect((await run(store.bucket("counted", { schema }).get("a"))).value).toHaveProperty("version");
  const few = store.bucket("counted", { schema: z.object({ version: z.number(), votes: z.number().min(0).max(3) }) });
  expect(await failure(few.get("a"))).toMatchObject({ newer: false });
});

test("a named merge receives siblings of different ages in the current shape", () => {
  const most = mergeOf(json<{ title: string }>(), (all) => ({ title: all.map(({ title }) => title).join() }));
  const rules = { policyOf: () => "merge:most" as const, mergeNamed: () => most };
  const options = bucketOptions({ schema: ZOD, upgrade } as object);
  const versions = [{ name: "old" }, { title: "new" }].map((card, at) => ({
    value: json().encode(card),
    at,
    operation: `${at}`,
  }));
  const { value } = new VersionReader(rules, "cards", options, undefined).read("cards/a", versions);
  expect(value).toEqual({ title: "old,new", votes: 0 });
});
