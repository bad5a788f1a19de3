/** An unchanged live value calls no listener, and no listener can disturb another. */

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import type { Live, Store } from "../api.ts";
import { add, conflictsOf, counter, edited, including, record, setOf } from "../../crdt.ts";
import { files } from "../../files.ts";
import { presence } from "../../presence.ts";
import { testCluster } from "../../testing.ts";
import { liveQuery } from "../bindings/live-query.ts";
import { liveStatus } from "../bindings/live-status.ts";

type Fields = Record<string, unknown>;

let cluster: Awaited<ReturnType<typeof testCluster>>;
let ada: Store;
let bob: Store;
let names = 0;
beforeAll(async () => {
  cluster = await testCluster(2);
  [ada, bob] = [await cluster.add({ light: true }), cluster.stores[1]!];
}, 120_000);
afterAll(() => cluster.close());

/** The values that a listener gets, starting with the one that is live. */
async function heard<Value>(live: Live<Value>): Promise<Value[]> {
  const values: Value[] = [];
  onTestFinished(live.subscribe((value) => values.push(value)));
  await cluster.pass(2_000);
  values.splice(0, values.length - 1);
  return values;
}

let ids = 0;
describe.each<[string, object, (value: never) => unknown]>([
  ["a plain value", {}, () => ({ text: "milk", tags: ["a"] })],
  ["a record", record(), () => ({ text: "milk" })],
  ["a counter", counter(), add(1)],
  ["a set", setOf(), including("a")],
  [
    "a value with a Date",
    { schema: z.object({ at: z.coerce.date(), id: z.number().default(() => ++ids) }) },
    () => ({ at: 0, id: 1 }),
  ],
])("%s", (_, options, change) => {
  test("calls its listener once for one write, and not for a write of the same value", async () => {
    const name = `once-${++names}`;
    const [hers, his] = [ada, bob].map((store) => store.bucket<unknown>(name, options));
    const [values, lists] = [await heard(hers!.live("a")), await heard(hers!.live())];
    await hers!.update("a", change as () => unknown);
    await cluster.pass(2_000);
    await his!.update("a", (value) => value);
    await hers!.put("a", values.at(-1));
    await cluster.pass(2_000);
    expect(values).toEqual([undefined, (await his!.get("a")).value]);
    expect(new Set(lists.slice(1).map(([entry]) => entry!.value)).size).toBe(1);
    const entry = lists.at(-1)![0];
    await his!.update("b", change as () => unknown);
    await cluster.pass(2_000);
    expect([lists.at(-1)!.length, lists.at(-1)![0] === entry]).toEqual([2, true]);
  });
});

test("a form that copies its live value keeps the letters that are typed during its own save", async () => {
  const notes = ada.bucket<{ text: string }>("form");
  let form = { text: "" };
  onTestFinished(notes.live("a").subscribe((note) => (form = { text: "", ...note })));
  await cluster.pass(2_000);
  form.text = "buy";
  const saving = notes.put("a", form);
  await Promise.resolve();
  form.text += " milk";
  await saving;
  await cluster.pass(2_000);
  expect(form.text).toBe("buy milk");
});

test("a record calls its listener when a conflict arises or ends, although it shows the same fields", async () => {
  const cards = ada.bucket("cards", record<{ title: string }>());
  await cards.put("a", { title: "Tent" });
  const values = await heard(cards.live("a"));
  await cards.update("a", () => ({ title: "Tarp" }));
  const { value } = await cards.update("a", edited(values[0]!, { title: "Hut" }));
  await cards.update("a", (card) => card!);
  await cluster.pass(2_000);
  expect(conflictsOf(values.at(-1))).toEqual(conflictsOf(value));
  expect(conflictsOf(value)).toEqual({ title: ["Hut", "Tarp"] });
});

/** Changes every array, set and object within a value. */
function spoil(value: unknown): void {
  if (typeof value !== "object" || value === null) return;
  Object.values(value).forEach(spoil);
  if (Array.isArray(value)) value.reverse().push("spoilt");
  else if (value instanceof Set) value.clear();
  else Object.assign(value, { spoilt: true });
}

test.each<[string, () => Promise<Live<unknown>>]>([
  ["a key", async () => (await ada.bucket("own").put("a", { tags: [1, 2] }), ada.bucket("own").live("a"))],
  ["a list", async () => (await ada.bucket("own").put("b", { tags: [1, 2] }), ada.bucket("own").live())],
  [
    "a set",
    async () => (await ada.bucket("tags", setOf()).update("a", including(1)), ada.bucket("tags", setOf()).live("a")),
  ],
  [
    "a counter",
    async () => (await ada.bucket("votes", counter()).update("a", add(1)), ada.bucket("votes", counter()).live("a")),
  ],
  [
    "records",
    async () => (await ada.bucket("rows", record()).put("a", { tags: [1] }), ada.bucket("rows", record()).live()),
  ],
  ["files", async () => (await files(ada, "photos").put("a", new Blob(["a"])), files(ada, "photos").live())],
  ["presence", async () => (presence(bob, { at: [1, 2] }), Promise.resolve(presence(ada, {}).others))],
  ["the status", async () => Promise.resolve(liveStatus(ada))],
  [
    "a table's query",
    async () => {
      await bob.setTable("seats", { partition: "show" });
      await bob.table("seats").put({ show: "hamlet", rows: [1, 2] });
      return liveQuery(ada, "seats", "hamlet");
    },
  ],
])("a listener of %s that changes its value disturbs neither another listener nor `current`", async (_, open) => {
  const live = await open();
  const [first, second] = [await heard(live), await heard(live)];
  const before = structuredClone(live.current);
  expect(JSON.stringify(before)).toMatch(/{/);
  spoil(first.at(-1));
  expect(structuredClone([second.at(-1), live.current])).toEqual([before, before]);
  spoil(live.current);
  expect(structuredClone([second.at(-1), (await heard(live)).at(-1)])).toEqual([before, before]);
});

test("the metadata of a file keeps its identity when another file is added", async () => {
  const photos = files(ada, "albums");
  await photos.put("a", new Blob(["a"]));
  const lists = await heard(photos.live());
  await files(bob, "albums").put("b", new Blob(["b"]));
  await cluster.pass(2_000);
  expect([lists.length, lists[1]![0] === lists[0]![0]]).toEqual([2, true]);
});

test("a listener that reverses its list gets it in order again when only the state changes", async () => {
  const store = await cluster.add({ light: true });
  const notes = store.bucket<Fields>("reversed");
  await notes.putMany(["a", "b"].map((key) => [key, {}] as const));
  const orders = new Set<string>();
  notes.live().subscribe((entries) =>
    orders.add(
      (entries as Fields[] & typeof entries)
        .reverse()
        .map(({ key }) => key)
        .join(""),
    ),
  );
  await cluster.pass(2_000);
  await store.close();
  expect([...orders].filter(Boolean)).toEqual(["ba"]);
});
