/** Records on real in-memory nodes. `reconcile/field-record.test.ts` checks the laws of their merge. */

import * as fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { SchemaError } from "../../../base/errors.ts";
import { WrongKindError, conflictsOf, edited, record, resolving } from "../../../crdt.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { newSealKey } from "../../store/access/secret.ts";
import { testCluster } from "../../../testing.ts";

type Card = Record<string, unknown>;
const TENT: Card = { title: "Tent", column: "todo" };
const set = (fields: Card) => (card: Card | undefined) => ({ ...card, ...fields });

async function open(options = {}) {
  const cluster = await testCluster(3);
  onTestFinished(() => cluster.close());
  const cards = (index: number) => cluster.stores[index]!.bucket("cards", { ...record<Card>(), ...options });
  const heal = () => (cluster.heal(), cluster.pass(30_000));
  return {
    cluster,
    cards,
    heal,
    plain: (index: number) => cluster.stores[index]!.bucket<unknown>("cards"),
    card: async (index = 2) => (await cards(index).get("tent")).value!,
    apart: async (first: () => Promise<unknown>, second: () => Promise<unknown>) => {
      await cluster.pass(1_000);
      cluster.cut([0]);
      await first();
      await second();
      await heal();
    },
  };
}

test.each([
  ["put", {}],
  ["create", {}],
  ["plain", {}],
  ["put", { seal: newSealKey() }],
] as const)("an offline rename and a move both survive on a card made by %s", async (how, options) => {
  const { cards, plain, card, apart } = await open(options);
  await (how === "plain" ? plain(0).put("tent", TENT) : cards(0)[how]("tent", TENT));
  await apart(
    () => cards(0).update("tent", (card) => ({ ...structuredClone(card), title: "Big tent" })),
    () => cards(1).update("tent", set({ column: "done" })),
  );
  expect(await card()).toStrictEqual({ title: "Big tent", column: "done" });
  expect(conflictsOf(await card())).toEqual({});
});

test("a conflict is the same everywhere, outlasts other edits, and ends when the shown value is chosen", async () => {
  const { cards, card, apart } = await open();
  await cards(0).put("tent", TENT);
  await apart(
    () => cards(0).update("tent", set({ title: "A", column: "done" })),
    () => cards(1).update("tent", set({ title: "B", column: "done" })),
  );
  await cards(1).update("tent", set({ note: "" }));
  const shown = await card(0);
  const other = shown["title"] === "A" ? "B" : "A";
  for (const value of [new Proxy(shown, {}), await card(1), await card(2)])
    expect(conflictsOf(value)).toEqual({ title: [shown["title"], other] });
  expect(() => conflictsOf({ ...shown })).toThrow(InvalidArgumentError);
  await cards(0).update("tent", resolving(shown, { title: shown["title"] }));
  expect([await card(), conflictsOf(await card())]).toEqual([shown, {}]);
});

test("a later write replaces an earlier one although its clock is behind, and a removal stays", async () => {
  const { cards, card, apart } = await open();
  await cards(0).put("tent", { ...TENT, note: "old" });
  vi.spyOn(Date, "now").mockReturnValue(5);
  await apart(
    () => cards(0).update("tent", set({ title: "New", note: undefined })),
    () => cards(1).update("tent", set({ column: "done" })),
  );
  expect([await card(), conflictsOf(await card())]).toStrictEqual([{ title: "New", column: "done" }, {}]);
});

test("an edit that is concurrent with a delete keeps the whole record", async () => {
  const { cards, card, apart } = await open();
  await cards(0).put("tent", TENT);
  await apart(
    () => cards(0).update("tent", set({ title: "New" })),
    () => cards(1).delete("tent"),
  );
  const shown = await card();
  expect(shown).toEqual({ ...TENT, title: "New" });
  await cards(1).delete("tent");
  expect(await card()).toBeUndefined();
  await cards(1).update("tent", edited(shown, { ...shown, column: "done" }));
  expect(await card()).toEqual({ title: "New", column: "done" });
});

test("put changes only what differs from the value that its store last saw", async () => {
  const { cards, card } = await open();
  await cards(1).put("tent", { ...TENT, note: "old" });
  await cards(0).put("tent", TENT);
  expect(await card(1)).toEqual(TENT);
  await cards(1).update("tent", set({ column: "done", title: "B" }));
  for (const title of ["A", "AA"]) await cards(0).put("tent", { ...TENT, title });
  expect([await card(), conflictsOf(await card())]).toEqual([{ title: "AA", column: "done" }, { title: ["AA", "B"] }]);
  await card(0);
  await cards(0).put("tent", TENT);
  expect([await card(), conflictsOf(await card())]).toEqual([TENT, {}]);
});

test.each([
  ["value", (card: Card) => card],
  ["copy", structuredClone<Card>],
])("a form that showed an earlier %s saves only its own changes, and keeps a rival edit", async (_, copy) => {
  const { cards, card } = await open();
  await cards(0).put("tent", { ...TENT, note: "old" });
  const shown = copy(await card(0));
  await cards(1).update("tent", set({ column: "done", title: "B" }));
  await card(0);
  await cards(0).update("tent", edited(shown, { ...shown, title: "A", note: "new" }));
  expect(await card()).toEqual({ title: "A", column: "done", note: "new" });
  expect(conflictsOf(await card())).toEqual({ title: ["A", "B"] });
});

test("putMany merges by field like put, and writes nothing if one record is invalid", async () => {
  const { cards, plain, card, apart } = await open();
  await cards(0).putMany(Object.entries({ tent: TENT, stove: TENT }));
  await apart(
    () => cards(0).putMany([["tent", { ...TENT, title: "Big tent" }]], { expiresMs: 86_400_000, timeoutMs: 20_000 }),
    () => cards(1).update("tent", set({ column: "done" })),
  );
  await cards(0).putMany([["tent", TENT]]);
  expect([await card(), conflictsOf(await card())]).toEqual([{ ...TENT, column: "done" }, {}]);
  await plain(0).put("text", "no record");
  await expect(cards(0).putMany(Object.entries({ new: TENT, text: TENT }))).rejects.toThrow(WrongKindError);
  await expect(cards(0).putMany(Object.entries({ new: TENT, bad: [] as never }))).rejects.toThrow(InvalidArgumentError);
  expect((await cards(0).get("new")).value).toBeUndefined();
});

test("what a store saw of one record does not affect a put of another with the same origin", async () => {
  const { cards, card } = await open();
  for (const key of ["tent", "stove"]) await cards(1).create(key, TENT);
  await cards(1).update("tent", set({ column: "done" }));
  await cards(0).get("stove");
  await cards(0).put("tent", TENT);
  expect(await card()).toEqual(TENT);
});

test.each([{}, { schema: z.object({ tags: z.array(z.string()), column: z.string().default("todo") }) }])(
  "a form saves an array that its shallow copy shares with the shown value (%#)",
  async (options) => {
    const { cards, plain, card } = await open(options);
    await plain(0).put("tent", { tags: ["camp"] });
    const shown = await card(0);
    const draft = { ...shown };
    (draft["tags"] as string[]).push("shop");
    await cards(1).update("tent", set({ column: "done" }));
    await cards(0).update("tent", edited(shown, draft));
    expect([await card(), conflictsOf(await card())]).toEqual([{ tags: ["camp", "shop"], column: "done" }, {}]);
  },
);

test("a page that still uses a plain bucket reads a record, and its edit merges by field", async () => {
  const { cards, plain, card, apart } = await open();
  await cards(0).put("tent", { ...TENT, note: "old" });
  await apart(
    () => plain(0).update("tent", (old) => ({ ...(old as Card), column: "done", note: undefined })),
    () => cards(1).update("tent", set({ title: "New" })),
  );
  expect([await card(), conflictsOf(await card())]).toEqual([{ title: "New", column: "done" }, {}]);
});

test("a schema validates and upgrades records, and its upgrade never hides a concurrent edit", async () => {
  const schema = z.object({ title: z.string(), column: z.string().default("todo") });
  const upgrade = ({ name, ...rest }: Card) => ({ title: name, ...rest });
  const { cluster, cards, plain, card, apart } = await open({ schema, upgrade });
  await plain(0).put("tent", { name: "Tent", later: 1 });
  await apart(
    () => cards(0).update("tent", set({ title: "New" })),
    () => cards(1).update("tent", set({ column: "done" })),
  );
  expect(await card()).toEqual({ title: "New", column: "done", later: 1 });
  expect(conflictsOf(await card())).toEqual({ column: ["done", "todo"] });
  await expect(cards(0).update("tent", set({ title: 1 }))).rejects.toThrow(SchemaError);
  await expect(cards(0).put("tent", { title: 1 })).rejects.toThrow(SchemaError);
  await expect(cards(0).putMany([["tent", { title: 1 }]])).rejects.toThrow(SchemaError);
  await plain(0).put("bad", { title: 1 });
  await expect(cards(0).get("bad")).rejects.toThrow("stored value of cards/bad");
  const typed = cluster.stores[0]!.bucket("cards", { ...record(), schema });
  const list = await typed.list();
  expect([list.map(({ value }) => value.title), list.unreadable?.map(({ key }) => key)]).toEqual([["New"], ["bad"]]);
  await typed.put("bad", { title: "Repaired", column: "todo" });
  expect((await typed.get("bad")).value?.title).toBe("Repaired");
});

test("fields with the names of Object's properties are ordinary fields", async () => {
  const { cards, card } = await open();
  const text = '{"":0,"__proto__":{"__proto__":1},"constructor":2,"toJSON":3}';
  await cards(0).put("tent", JSON.parse(text) as Card);
  await cards(1).update("tent", set({}));
  expect(JSON.stringify(await card())).toBe(text);
  expect(Object.getPrototypeOf(await card())).toBe(Object.prototype);
});

test("invalid values and options are rejected, and a stored value of another kind is left unchanged", async () => {
  const { cluster, cards, plain, card } = await open();
  for (const value of [null, [], "text", { at: new Date() }, { $tabring: 1 }, Promise.resolve({})] as never[]) {
    await expect(cards(0).put("tent", value)).rejects.toThrow(InvalidArgumentError);
    await expect(cards(0).create("tent", value)).rejects.toThrow(InvalidArgumentError);
    await expect(cards(0).update("tent", () => value)).rejects.toThrow(InvalidArgumentError);
  }
  const { context } = await cards(0).get("tent");
  await expect(cards(0).put("tent", TENT, { context })).rejects.toThrow("edited");
  expect(() => edited(TENT, TENT)).toThrow("same object");
  expect(() => cluster.stores[0]!.bucket("cards", { ...record(), policy: "last-write-wins" })).toThrow("policy");
  expect(await card()).toBeUndefined();
  for (const value of ["text", { $tabring: ["record/1", [], [["a", [[0, 1, 1, ""]]]]] }]) {
    await plain(0).put("tent", value);
    await expect(cards(0).update("tent", set({}))).rejects.toThrow(WrongKindError);
  }
});

test("edits and removed fields do not enlarge the history, and a retry with an id takes effect once", async () => {
  const { cards, plain, card } = await open();
  const sizes = new Set<number>();
  for (let i = 100; i < 140; i++) {
    await cards(0).update("tent", () => ({ [`field ${i}`]: i, count: 0 }));
    if (i >= 110) sizes.add(JSON.stringify((await plain(0).get("tent")).value).length);
  }
  expect(sizes.size).toBe(1);
  const count = (old: Card | undefined) => ({ count: Number(old!["count"]) + 1 });
  for (const index of [0, 0, 1]) await cards(index).update("tent", count, { operation: "a".repeat(32) });
  expect(await card()).toEqual({ count: 1 });
});

test("with partitions, restarts and the outbox, a field holds exactly the writes that no writer replaced", async () => {
  const step = fc.record({
    fault: fc.constantFrom("none", "cut", "heal", "restart"),
    at: fc.nat(3),
    writes: fc.array(fc.tuple(fc.nat(3), fc.constantFrom("a", "b", "c"), fc.nat(4)), { minLength: 1, maxLength: 3 }),
  });
  const met = new Set<string>();
  const property = fc.property(fc.array(step, { minLength: 6, maxLength: 6 }), async (steps) => {
    const { cluster, cards, card, heal } = await open();
    await cluster.add({ light: true, cache: true });
    const valuesOf = (card: Card | undefined, name: string) =>
      conflictsOf(card)[name] ?? (card?.[name] === undefined ? [] : [card[name]]);
    const [made, replaced] = [new Map<number, string>(), new Set<unknown>()];
    let id = 0;
    for (const { fault, at, writes } of steps) {
      if (fault === "cut") cluster.cut([at]);
      if (fault === "heal") cluster.heal();
      if (fault === "restart") await cluster.restart(at);
      const updates = writes.map(async ([index, name, kind]) => {
        const value = kind === 0 ? undefined : ++id;
        const { result } = await cards(index).update("tent", (old) => {
          for (const each of valuesOf(old, name)) replaced.add(each);
          return { ...old, [name]: value };
        });
        if (value !== undefined) made.set(value, name);
        if (result.local) met.add("outbox");
      });
      await Promise.all(updates);
    }
    await heal();
    await heal();
    for (const index of [0, 1, 2, 3]) {
      const found = await card(index);
      expect(found).toEqual(await card(0));
      if (Object.keys(conflictsOf(found)).length > 0) met.add("conflict");
      for (const name of ["a", "b", "c"]) {
        const kept = [...made].filter(([value, field]) => field === name && !replaced.has(value));
        expect(new Set(valuesOf(found, name))).toEqual(new Set(kept.map(([value]) => value)));
      }
    }
    await cluster.close();
  });
  await fc.assert(property, { numRuns: 15 });
  expect(met).toEqual(new Set(["outbox", "conflict"]));
});

test.for(["put", "putMany"])("%s keeps a change that the store is shown while the call reads", async (call) => {
  const { cluster, cards, card } = await open({ offline: "fail" });
  await cards(0).put("tent", TENT);
  await cards(1).update("tent", set({ title: "Big tent" }));
  await cluster.pass(1_000);
  const moved = { ...TENT, column: "done" };
  await Promise.all([card(0), call === "put" ? cards(0).put("tent", moved) : cards(0).putMany([["tent", moved]])]);
  expect(await card()).toEqual({ title: "Big tent", column: "done" });
  // By now the store has seen both changes, so it can undo them.
  await cards(0).put("tent", TENT);
  expect([await card(), conflictsOf(await card())]).toEqual([TENT, {}]);
});

test.each([0, 1])("a record that outlives a delete is marked in lists until its next write (editor %i)", async (i) => {
  const { cluster, cards, apart } = await open();
  const live = cards(2).live();
  onTestFinished(live.subscribe(() => undefined));
  const marks = async () => [live.current[0]?.revived, (await cards(1).list())[0]?.revived];
  await cards(0).put("tent", TENT);
  await cards(1).get("tent");
  await apart(
    () => cards(i).update("tent", set({ column: "done" })),
    () => cards(1 - i).delete("tent"),
  );
  expect(await marks()).toEqual([true, true]);
  await cards(1).update("tent", (same) => same!);
  await cluster.pass(1_000);
  expect(await marks()).toEqual([undefined, undefined]);

  // A key that is written again after its delete has outlived nothing.
  await cards(0).delete("tent");
  await cards(1).put("tent", TENT);
  await cluster.pass(1_000);
  expect([live.current.length, ...(await marks())]).toEqual([1, undefined, undefined]);
});
