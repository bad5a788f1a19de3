/** Records that several releases of an application write, each with its own version of the schema. */

import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import type { Bucket, Store } from "../../api.ts";
import { conflictsOf, edited, record } from "../../../crdt.ts";
import { newSealKey } from "../../store/access/secret.ts";
import { testCluster } from "../../../testing.ts";

type Item = Record<string, unknown>;
type Items = Bucket<Item>;
const set = (fields: Item) => (item: Item | undefined) => ({ ...item, ...fields });
const NEWER = { name: "SchemaError", during: "read", newer: true };

const TEA = { title: "Tea", price: 10 };
const EUROS = { schema: z.object({ title: z.string(), price: z.number() }) };
const CENTS = {
  schema: EUROS.schema.extend({ version: z.literal(2) }),
  upgrade: (old: Item) => ({ ...old, version: 2, price: Number(old["price"]) * 100 }),
};
const MILLS = {
  schema: EUROS.schema.extend({ version: z.literal(3) }),
  upgrade: (old: Item) => ({ ...old, version: 3, price: Number(old["price"]) * (old["version"] === 2 ? 10 : 1_000) }),
};

async function open(shared = {}) {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  const cluster = await testCluster(3);
  onTestFinished(() => cluster.close().then(() => warn.mockRestore()));
  const at = (store: number | Store, options: object): Items =>
    (typeof store === "number" ? cluster.stores[store]! : store).bucket("items", {
      ...record(),
      ...shared,
      ...options,
    });
  return {
    cluster,
    at,
    read: async (options: object) => {
      const { value } = await at(2, options).get("tea");
      return [value, conflictsOf(value)];
    },
    /** The first two stores write without seeing each other. */
    apart: async (...writes: (() => Promise<unknown>)[]) => {
      await cluster.pass(1_000);
      cluster.cut([0]);
      for (const write of writes) await write().then(() => cluster.pass(10));
      cluster.heal();
      await cluster.pass(30_000);
    },
  };
}

const WRITES: Record<string, (items: Items, shown: Item, fields: Item) => Promise<unknown>> = {
  update: (items, _, fields) => items.update("tea", set(fields)),
  put: (items, shown, fields) => items.put("tea", { ...shown, ...fields }),
  putMany: (items, shown, fields) => items.putMany([["tea", { ...shown, ...fields }]]),
  edited: (items, shown, fields) => items.update("tea", edited(shown, { ...shown, ...fields })),
};

test.each([
  ["update", EUROS, {}],
  ["put", EUROS, {}],
  ["putMany", {}, {}],
  ["edited", EUROS, { seal: newSealKey() }],
])("an old tab's %s of a price is converted when it meets a new tab's edit", async (call, older, shared) => {
  const { at, read, apart } = await open(shared);
  const [old, next] = [at(0, older), at(1, CENTS)];
  await old.put("tea", TEA);
  const shown = [(await old.get("tea")).value!, (await next.get("tea")).value!] as const;
  await apart(
    () => WRITES[call]!(old, shown[0], { price: 12 }),
    () => WRITES[call]!(next, shown[1], { title: "Green tea" }),
  );
  const merged = { version: 2, title: "Green tea", price: 1_200 };
  expect(await read(CENTS)).toEqual([merged, {}]);
  await expect(old.update("tea", set({ price: 13 }))).rejects.toMatchObject(NEWER);
  await next.update("tea", set({ note: "" }));
  expect(await read(CENTS)).toEqual([{ ...merged, note: "" }, {}]);
});

test.each([
  [{ title: "Black tea" }, { price: 950 }, { title: "Black tea", price: 950 }, {}],
  [{ price: 0 }, { title: "Free tea" }, { title: "Free tea", price: 0 }, {}],
  [{ price: 12 }, { price: 950 }, { title: "Tea" }, { price: expect.arrayContaining([1_200, 950]) as unknown }],
])("the old tab's %o and the new tab's %o merge in the new shape", async (old, next, merged, conflicts) => {
  const { at, read, apart } = await open();
  await at(0, EUROS).create("tea", TEA);
  await apart(
    () => at(0, EUROS).update("tea", set(old)),
    () => at(1, CENTS).update("tea", set(next)),
  );
  const [value, found] = await read(CENTS);
  expect(value).toMatchObject(merged);
  expect(found).toEqual(conflicts);
});

const converted = (old: Item) => ({ cents: Number(old["price"]) * 100 });
const RENAMED = z.object({ title: z.string(), cents: z.number() });

test.each([
  ["renamed", { schema: RENAMED, upgrade: (old: Item) => ({ title: old["title"], ...converted(old) }) }, {}],
  ["kept beside its successor", { schema: RENAMED, upgrade: (old: Item) => ({ ...old, ...converted(old) }) }, {}],
  [
    "converted by a transform",
    { schema: z.union([RENAMED.extend({ version: z.literal(2) }), EUROS.schema.transform(withCents)]) },
    { version: 2 },
  ],
])("an old tab's edit of a field that is %s is not lost", async (_, newer, more) => {
  const { at, read, apart } = await open();
  await at(0, EUROS).put("tea", TEA);
  await apart(
    () => at(0, EUROS).update("tea", set({ price: 12 })),
    () => at(1, newer).update("tea", set({ title: "Green tea" })),
  );
  const [value, conflicts] = await read(newer);
  expect(value).toMatchObject({ title: "Green tea", cents: 1_200, ...more });
  expect(conflicts).toEqual({});
});

function withCents(old: Item) {
  return { ...old, ...converted(old), version: 2 };
}

test("siblings of two older versions merge in the third, and the second does not upgrade the third", async () => {
  const { at, read, apart } = await open();
  await at(0, EUROS).put("tea", TEA);
  await apart(
    () => at(0, EUROS).update("tea", set({ price: 12 })),
    () => at(1, CENTS).update("tea", set({ title: "Green tea" })),
  );
  expect((await read(MILLS))[0]).toEqual({ version: 3, title: "Green tea", price: 12_000 });
  await at(2, MILLS).update("tea", set({}));
  await expect(at(1, CENTS).get("tea")).rejects.toMatchObject(NEWER);
});

test("the values of a conflict between old tabs are all converted", async () => {
  const { at, read, apart } = await open();
  await at(0, EUROS).put("tea", TEA);
  await apart(...[0, 1].map((n) => () => at(n, EUROS).update("tea", set({ price: 11 + n }))));
  await at(0, EUROS).update("tea", set({ title: "Black tea" }));
  await at(1, CENTS).update("tea", set({ title: "Green tea" }));
  expect((await read(CENTS))[1]).toEqual({ price: expect.arrayContaining([1_100, 1_200]) as unknown });
});

test.each([
  ["EUR", "JPY"],
  ["JPY", "EUR"],
  ["EUR", "KWD"],
])("a price whose conversion changes from %s to %s keeps the right value", async (from, to) => {
  const { at, read, apart } = await open();
  const factorOf = (currency: unknown) => (currency === "JPY" ? 1 : currency === "KWD" ? 1_000 : 100);
  const upgrade = (old: Item) => ({ ...old, version: 2, price: Number(old["price"]) * factorOf(old["currency"]) });
  await at(0, EUROS).put("tea", { ...TEA, currency: from });
  await apart(
    () => at(0, EUROS).update("tea", set({ currency: to })),
    () => at(1, { ...CENTS, upgrade }).update("tea", set({ title: "Green tea" })),
  );
  const [value, conflicts] = await read({ ...CENTS, upgrade });
  expect(conflicts!["price"] ?? [value!["price"]]).toContain(10 * factorOf(to));
});

const named = (name: string) => ({
  schema: EUROS.schema.extend({ [name]: z.literal(2) }),
  upgrade: (old: Item) => ({ ...old, [name]: 2, price: Number(old["price"]) * 100 }),
});

test.each([
  ["does not name the version", EUROS, CENTS],
  ["names version 1", { schema: EUROS.schema.extend({ version: z.literal(1).default(1) }) }, CENTS],
  ["does not check the price", { schema: EUROS.schema.extend({ price: z.unknown().optional() }) }, CENTS],
  ["is strict", { schema: EUROS.schema.strict() }, CENTS],
  ["is loose", { schema: EUROS.schema.loose() }, CENTS],
  ["does not name the field `v`", EUROS, named("v")],
  ["is missing", {}, CENTS],
])("an old tab whose schema %s is told of a newer record, and cannot change it", async (_, older, newer) => {
  const { cluster, at, read } = await open();
  const [old, next] = [at(0, older), at(1, newer)];
  await old.put("tea", TEA);
  const shown = (await old.get("tea")).value!;
  const { value } = await next.update("tea", set({ title: "Green tea" }));
  await next.create("new", { ...value });
  expect(cluster.stores[0]!.status.outdated).toBeUndefined();
  for (const write of Object.values(WRITES))
    await expect(write(old, shown, { price: 12 })).rejects.toMatchObject(NEWER);
  await expect(old.update("new", set({ price: 12 }))).rejects.toThrow(/newer version.*Reload/);
  if ("schema" in older) expect((await old.list()).unreadable).toMatchObject([{ error: NEWER }, { error: NEWER }]);
  await cluster.pass(5_000);
  expect(cluster.stores.map(({ status }) => status.outdated)).toEqual([true, undefined, undefined]);
  expect([await read(newer), cluster.stores[0]!.unspread.current]).toEqual([[value, {}], 0]);
});

test("a store that has the current schema can also write its records without one", async () => {
  const { at, read, apart } = await open();
  await at(0, EUROS).put("tea", TEA);
  await apart(
    () => at(0, EUROS).update("tea", set({ price: 12 })),
    () => at(1, CENTS).update("tea", set({ title: "Green tea" })),
  );
  // Only the bucket with the schema can convert the older sibling.
  await expect(at(1, {}).update("tea", set({ note: "" }))).rejects.toMatchObject(NEWER);
  await at(1, CENTS).update("tea", set({ title: "Black tea" }));
  await at(1, {}).update("tea", set({ price: 1_300 }));
  expect(await read(CENTS)).toEqual([{ version: 2, title: "Black tea", price: 1_300 }, {}]);
});

const TITLES = { schema: z.object({ title: z.string() }) };
const PARSING = { ...CENTS, upgrade: (old: Item) => CENTS.upgrade(EUROS.schema.parse(old)) };
const RENAMING = {
  schema: RENAMED.extend({ version: z.literal(2) }),
  upgrade: (old: Item) => ({ title: old["title"], version: 2, ...converted(EUROS.schema.parse(old)) }),
};

test.each([
  ["converts the price", CENTS, { price: 0 }],
  ["parses and converts the price", PARSING, { price: 1_000 }],
  ["renames the price", RENAMING, { cents: 1_000 }],
])("if an upgrade %s, a script without a schema, or with a part, edits other fields", async (_, newer, price) => {
  const { cluster, at, read } = await open();
  await at(1, newer).put("tea", { version: 2, title: "Tea", ...price });
  const scripts = [at(0, {}), at(0, TITLES)];
  let fields = {};
  for (const [i, script] of scripts.entries())
    for (const [call, write] of Object.entries(WRITES)) {
      await write(script, (await script.get("tea")).value!, (fields = { title: `${call} ${i}`, note: call }));
      expect((await read(newer))[0]).toEqual({ version: 2, ...price, ...fields });
    }
  expect(cluster.stores[0]!.status.outdated).toBeUndefined();
  for (const script of scripts) await expect(script.update("tea", set({ price: 12 }))).rejects.toMatchObject(NEWER);
  await scripts[0]!.update("tea", set({ version: 3, price: 12_000 }));
});

test("any field of a version that no upgrade converts can be edited without its schema", async () => {
  const { at, read } = await open();
  const newer = { schema: CENTS.schema };
  await at(1, newer).put("tea", { ...TEA, version: 2 });
  await at(0, {}).update("tea", set({ price: 11 }));
  await at(0, EUROS).update("tea", (tea) => ({ ...tea, price: Number(tea!["price"]) + 1 }));
  expect((await read(newer))[0]).toEqual({ version: 2, title: "Tea", price: 12 });
});

test("a partial schema does not merge siblings of different versions", async () => {
  const { at, read, apart } = await open();
  await at(0, EUROS).put("tea", TEA);
  await apart(
    () => at(0, EUROS).update("tea", set({ price: 12 })),
    () => at(1, CENTS).update("tea", set({ title: "Green tea" })),
  );
  expect((await read(TITLES))[0]).toEqual({ version: 2, title: "Green tea", price: 1_000 });
  await expect(at(2, TITLES).update("tea", set({ title: "" }))).rejects.toMatchObject(NEWER);
  expect((await read(CENTS))[0]).toEqual({ version: 2, title: "Green tea", price: 1_200 });
});

test("a put does not leave an old field beside its unseen successor", async () => {
  const { at, read } = await open();
  const newer = { schema: RENAMED, upgrade: (old: Item) => ({ title: old["title"], ...converted(old) }) };
  await at(0, EUROS).put("tea", TEA);
  await at(1, newer).update("tea", set({ title: "Green tea" }));
  await expect(at(0, EUROS).put("tea", { ...TEA, price: 12 })).rejects.toMatchObject({ name: "SchemaError" });
  expect(await read(newer)).toEqual([{ title: "Green tea", cents: 1_000 }, {}]);
});

test.each([true, false])("an old guest's offline edit arrives converted (record is cached: %s)", async (isCached) => {
  const { cluster, at, read } = await open();
  await cluster.stores[0]!.setRole("clerk", { write: ["items/"] });
  const guest = await cluster.add({ grant: await cluster.stores[0]!.grant({ role: "clerk", expiresMs: 3_600_000 }) });
  await at(0, EUROS).put("tea", TEA);
  await at(guest, EUROS).get(isCached ? "tea" : "other");
  await cluster.pass(1_000);
  cluster.cut([3]);
  await at(guest, EUROS).update("tea", (item = TEA) => ({ ...item, price: 12 }));
  await at(1, CENTS).update("tea", set({ title: "Green tea" }));
  cluster.heal();
  await cluster.pass(30_000);
  const [value, conflicts] = await read(CENTS);
  expect(value).toEqual({ version: 2, title: "Green tea", price: isCached ? 1_200 : 1_000 });
  expect(conflicts).toEqual(isCached ? {} : { title: ["Green tea", "Tea"], price: [1_000, 1_200] });
});

test("a put that carries a schema's default does not hide a concurrent edit of that field", async () => {
  const { at, read, apart } = await open();
  const newer = { schema: EUROS.schema.extend({ stock: z.number().default(0) }) };
  await at(0, EUROS).put("tea", TEA);
  const shown = (await at(1, newer).get("tea")).value!;
  await apart(
    () => at(0, newer).update("tea", set({ stock: 5 })),
    () => at(1, newer).put("tea", { ...shown, title: "Green tea" }),
  );
  expect((await read(newer))[0]).toEqual({ ...TEA, title: "Green tea", stock: 5 });
});
