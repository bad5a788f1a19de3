/** `exportJson` and `importJson` on in-memory clusters. */

import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { add, conflictsOf, counter, including, record, setOf } from "../../crdt.ts";
import { files } from "../../files.ts";
import { exportJson, importJson, newSealKey } from "../../index.ts";
import { testCluster } from "../../testing.ts";

async function open(size = 1) {
  const cluster = await testCluster(size);
  onTestFinished(() => cluster.close());
  return { cluster, store: cluster.stores[0]! };
}

const fileOf = (buckets: object) => `${JSON.stringify({ format: "tabring-json/1", buckets }, undefined, 2)}\n`;
const bucketsOf = (text: string) => (JSON.parse(text) as { buckets: Record<string, unknown> }).buckets;

const BOARD = fileOf({
  cards: { records: { rope: { title: "Rope" }, tent: { column: "todo", title: "Tent ⛺" } } },
  mixed: { values: { nothing: null, title: "Trip" }, counters: { votes: -3 }, sets: { tags: [7, "beach"] } },
});

test("every kind of value is exported in plain form, and an import of that file exports the same", async () => {
  const { store } = await open();
  await store.bucket("cards", record()).put("tent", { title: "Tent ⛺", column: "todo" });
  await store.bucket("cards", record()).create("rope", { title: "Rope" });
  await store.bucket("mixed").putMany(Object.entries({ title: "Trip", nothing: null, gone: 1 }));
  await store.bucket("mixed").delete("gone");
  await store.bucket("mixed", counter()).update("votes", add(-3));
  await store.bucket("mixed", setOf()).update("tags", including<string | number>("beach", 7));
  await store.bucket("$cluster").put("name", "internal");
  expect(await exportJson(store)).toBe(BOARD);

  const { store: copy } = await open();
  expect(await importJson(copy, BOARD)).toMatchObject({ written: 6, unchanged: 0, kept: [] });
  expect(await importJson(copy, BOARD)).toMatchObject({ written: 0, unchanged: 6, kept: [] });
  expect(await exportJson(copy, { buckets: { cards: record() } })).toBe(BOARD);
  expect((await copy.bucket("mixed", counter()).update("votes", add(5))).value.total).toBe(2);
});

test("the manual's example is a valid file", async () => {
  const { store } = await open();
  await importJson(store, readFileSync(new URL("testing/board.json", import.meta.url)));
  expect((await store.bucket("votes", counter()).get("flyers")).value?.total).toBe(3);
});

test("an import keeps changed and deleted keys, unless it is told to replace them", async () => {
  const { store } = await open();
  await importJson(store, BOARD);
  await store.bucket("cards", record()).update("tent", () => ({ title: "Tarp", owner: "Ada" }));
  await store.bucket("cards").delete("rope");
  await store.bucket("mixed").put("title", "Hike");
  await store.bucket("mixed", counter()).update("votes", add(10));
  await store.bucket("mixed", setOf()).update("tags", including("city"));
  const changed = await exportJson(store);
  const { kept } = await importJson(store, BOARD);
  expect(kept).toEqual(["cards/rope", "cards/tent", "mixed/tags", "mixed/title", "mixed/votes"]);
  expect(await exportJson(store)).toBe(changed);
  expect(await importJson(store, BOARD, { existing: "replace" })).toMatchObject({ written: 5, unchanged: 1 });
  expect(await exportJson(store)).toBe(BOARD);
});

test("imports on both sides of a partition count once, and hide no real write", async () => {
  const { cluster, store } = await open(3);
  cluster.cut([0]);
  await cluster.stores[1]!.bucket("mixed").put("title", "Hike");
  await cluster.stores[1]!.bucket("cards", record()).put("rope", { title: "Long rope" });
  await cluster.pass(5_000);
  await Promise.all([importJson(store, BOARD), importJson(cluster.stores[1]!, BOARD)]);
  cluster.heal();
  await cluster.pass(30_000);
  expect(bucketsOf(await exportJson(store))).toMatchObject({
    cards: { records: { rope: { title: "Long rope" } } },
    mixed: { values: { title: "Hike" }, counters: { votes: -3 }, sets: { tags: [7, "beach"] } },
  });
});

test("a counter that two devices have each stored from the file merges to the file's total", async () => {
  const imported = async () => {
    const { store } = await open();
    await importJson(store, BOARD);
    return (await store.bucket("mixed", counter()).get("votes")).value!;
  };
  expect(counter().reconcile!([await imported(), await imported()]).total).toBe(-3);
});

test("hidden values are exported, and become conflicts again unless a delete hides them", async () => {
  const { cluster, store } = await open(3);
  const other = cluster.stores[1]!;
  await store.bucket("notes").put("b", "first");
  await store.bucket("cards", record()).put("tent", { title: "Tent", column: "todo" });
  cluster.cut([0]);
  await store.bucket("notes").putMany(Object.entries({ a: "tea", b: "edited" }));
  await store.bucket("cards", record()).update("tent", (card) => ({ ...card, title: "Tarp" }));
  await cluster.pass(5_000);
  await other.bucket("notes").put("a", "milk");
  await other.bucket("notes").delete("b");
  await other.bucket("cards", record()).update("tent", (card) => ({ ...card, title: "Yurt" }));
  cluster.heal();
  await cluster.pass(30_000);
  const text = await exportJson(store);
  const cards = { records: { tent: { column: "todo", title: "Yurt" } }, conflicts: { tent: [{ title: "Tarp" }] } };
  expect(bucketsOf(text)).toEqual({
    cards,
    notes: { values: { a: "milk" }, conflicts: { a: ["tea"], b: ["edited"] } },
  });

  const { store: copy } = await open();
  expect(await importJson(copy, text)).toMatchObject({ written: 2, conflictsLeft: ["notes/b"] });
  const notes = { values: { a: "milk" }, conflicts: { a: ["tea"] } };
  expect(bucketsOf(await exportJson(copy))).toEqual({ cards, notes });
  const { value } = await copy.bucket("cards", record()).get("tent");
  expect(conflictsOf(value)).toEqual({ title: ["Yurt", "Tarp"] });
});

test("a field that was removed from the file does not return through its conflict", async () => {
  const { store } = await open();
  const records = { tent: { column: "todo" } };
  const text = fileOf({ cards: { records, conflicts: { tent: [{ title: "Tarp" }] } } });
  expect(await importJson(store, text)).toMatchObject({ conflictsLeft: ["cards/tent"] });
  expect((await store.bucket("cards", record()).get("tent")).value).toEqual(records.tent);
});

test("an expiry time is kept, and an expired key is not imported", async () => {
  const { store } = await open();
  await store.bucket("locks").put("door", true, { expiresMs: 60_000 });
  const text = await exportJson(store);
  const { cluster, store: copy } = await open();
  await importJson(copy, text);
  expect((await copy.bucket("locks").get("door")).expiresAt).toBeDefined();
  await cluster.pass(120_000);
  expect(await importJson(copy, text)).toMatchObject({ written: 0, expired: 1 });
});

test("a sealed bucket needs its key for both calls, and is sealed again", async () => {
  const { store } = await open();
  const buckets = { diary: { seal: newSealKey() } };
  await store.bucket("diary", buckets.diary).put("monday", "rain");
  await expect(exportJson(store)).rejects.toThrow('"diary" has values that need their `seal`');
  await expect(exportJson(store, { buckets: { diary: { seal: newSealKey() } } })).rejects.toMatchObject({
    code: "seal",
  });
  const text = await exportJson(store, { buckets });
  expect(text).toBe(fileOf({ diary: { sealed: true, values: { monday: "rain" } } }));
  await expect(importJson(store, fileOf({ diary: { values: { tuesday: "sun" } } }))).rejects.toThrow("is sealed");

  const { store: copy } = await open();
  await expect(importJson(copy, text)).rejects.toThrow('at line 4, the bucket "diary" is sealed');
  await importJson(copy, text, { buckets });
  expect((await copy.bucket("diary", buckets.diary).get("monday")).value).toBe("rain");
});

test("a schema's dates survive, an old value is upgraded, and an invalid one names its line", async () => {
  const { store } = await open();
  const schema = z.object({ title: z.string(), due: z.date().optional() });
  const upgrade = (old: unknown) => (typeof old === "string" ? { title: old } : old);
  const buckets = { tasks: { schema, upgrade }, cards: { ...record(), schema } };
  const due = new Date(2_000_000_000_000);
  await store.bucket("tasks", { schema }).put("new", { title: "Pack", due });
  await store.bucket("tasks").put("old", "Plan");
  await store.bucket("cards", buckets.cards).put("tent", { title: "Tent", due });
  const text = await exportJson(store);

  const { store: copy } = await open();
  const line = text.split("\n").findIndex((each) => each.includes('"Pack"')) + 1;
  await expect(importJson(copy, text.replace('"Pack"', "5"), { buckets })).rejects.toMatchObject({ line });
  expect(await copy.listBuckets()).toEqual([]);
  await importJson(copy, text, { buckets });
  const tasks = await copy.bucket("tasks", { schema }).list();
  expect(tasks.map(({ value }) => value)).toEqual([{ title: "Pack", due }, { title: "Plan" }]);
  expect((await copy.bucket("cards", buckets.cards).get("tent")).value).toEqual({ title: "Tent", due });
});

test("an export is refused if the file would lack data, and otherwise says in the file what it lacks", async () => {
  const { store } = await open();
  await store.bucket("notes").put("a", 1);
  await store.put("images/logo", Uint8Array.of(0xff, 1));
  await store.put('$yjs/"text"/1', Uint8Array.of(0, 0));
  await files(store, "photos").put("x", new Blob(["x"]));
  await store.setTable("orders", { partition: "id" });
  const missing = ["Yjs", "tables", '"images" has values that are not JSON: "logo"', '"photos" has files'].map(
    (part) => expect.stringContaining(part) as unknown,
  );
  await expect(exportJson(store)).rejects.toMatchObject({ name: "IncompleteExportError", missing });
  expect(await exportJson(store, { only: ["notes"] })).toBe(fileOf({ notes: { values: { a: 1 } } }));
  const text = await exportJson(store, { incomplete: "accept" });
  expect(await importJson(store, text)).toMatchObject({ unchanged: 1, missing });
});

test("a store that is cut off does not export as if it had everything", async () => {
  const { cluster, store } = await open(3);
  await store.bucket("notes").put("a", 1);
  cluster.cut([0]);
  await cluster.pass(10_000);
  for (const options of [{}, { only: ["notes"] }])
    await expect(exportJson(store, options)).rejects.toThrow("Devices that are not reachable");
  expect(bucketsOf(await exportJson(store, { incomplete: "accept" }))).toEqual({ notes: { values: { a: 1 } } });
});

const saved = `\uFEFF${BOARD.replaceAll("\n", "\r\n")}`;
test.each([
  ["text", saved],
  ["a UTF-8 file", new File([saved], "board.json")],
  ["UTF-16LE", Buffer.from(saved, "utf16le")],
  ["UTF-16BE", Uint8Array.from(Buffer.from(saved, "utf16le").swap16()).buffer],
])("a file with a BOM and CRLF imports the same as %s", async (_, file) => {
  const { store } = await open();
  await importJson(store, file);
  expect(await exportJson(store, { buckets: { cards: record() } })).toBe(BOARD);
});

test.each([
  ['"title": "Trip"', '"title": "Trip",', 18, "a comma is not allowed"],
  ['"title": "Trip"', '"nothing": 1', 18, "occurs twice"],
  ['"Trip"', "12345678901234567891", 18, "too large"],
  ['"Trip"', "[".repeat(100_000), 18, "nested too deeply"],
  ['"Trip"', `"${"x".repeat(2 ** 20)}"`, 18, "over the limit"],
  ['"title": "Trip"', `"${"k".repeat(5_000)}": 1`, 18, "cannot be stored"],
  ['"title": "Trip"', '"caf\u00e9": 1, "cafe\u0301": 2', 18, "another spelling"],
  ['"votes": -3', '"title": 1', 21, "two sections"],
  ["-3", '"3"', 21, "whole number"],
  ['"counters"', '"counter"', 20, "is not one of"],
  ['"mixed"', '"$tabring-users"', 15, 'start with "$"'],
  ["json/1", "json/2", 2, "newer release"],
])("fault %# names its line, and nothing is written", async (part, faulty, line, message) => {
  const { store } = await open();
  const file = BOARD.replace(part, () => faulty).replaceAll("\n", "\r\n");
  const error = await importJson(store, file).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ name: "InvalidJsonError", line, message: expect.stringContaining(message) as unknown });
  expect(await store.listBuckets()).toEqual([]);
});

test("a file is refused if it is too large, or does not fit the bucket's options or values", async () => {
  const { store } = await open();
  await expect(importJson(store, new Uint8Array(2 ** 26 + 1))).rejects.toThrow("larger than 64 MiB");
  const sets = fileOf({ votes: { sets: { tea: [] } } });
  await expect(importJson(store, sets, { buckets: { votes: counter() } })).rejects.toThrow("does not hold sets");
  await store.bucket("votes").put("tea", "yes");
  await expect(importJson(store, sets, { existing: "replace" })).rejects.toThrow("another kind of value");
});

test("`__proto__` is an ordinary name of a bucket, a key and a field", async () => {
  const { store } = await open();
  const text = fileOf({ X: { values: { X: { X: { polluted: true } } } } }).replaceAll("X", "__proto__");
  await importJson(store, text);
  expect([await exportJson(store), "polluted" in {}]).toEqual([text, false]);
});

test("the file's value is the one shown, whatever the order of its conflicts", async () => {
  const { store } = await open();
  const forKeys = (value: unknown) => Object.fromEntries(Array.from({ length: 20 }, (_, key) => [key, value]));
  const cards = { records: forKeys({ title: "c" }), conflicts: forKeys([{ title: "z" }, { title: "a" }]) };
  const text = fileOf({ cards, notes: { values: forKeys("c"), conflicts: forKeys(["a", "z"]) } });
  await importJson(store, text);
  expect(await exportJson(store)).toBe(text);
});
