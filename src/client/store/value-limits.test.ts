/** Values that are circular, too deep or too large get an error that says so, whichever call takes them. */

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import type { Store } from "../api.ts";
import { edited, excluding, including, record, setOf } from "../../crdt.ts";
import { presence } from "../../presence.ts";
import { testCluster } from "../../testing.ts";
import { newSealKey } from "./access/secret.ts";
import { json } from "./json.ts";

type Fields = Record<string, unknown>;

const nested = (levels: number): Fields =>
  Array.from({ length: levels - 1 }).reduce<Fields>((inner) => ({ inner }), {});

describe("a value that cannot be stored", () => {
  let cluster: Awaited<ReturnType<typeof testCluster>>;
  let store: Store;
  beforeAll(async () => {
    cluster = await testCluster(1);
    store = cluster.stores[0]!;
    await store.setTable("items", { partition: "id" });
  }, 120_000);
  afterAll(() => cluster.close());

  const circular: Fields = { id: "a" };
  circular["owner"] = Object.fromEntries(Array.from({ length: 100 }, (_, n) => [n, circular]));
  const Tree: z.ZodType = z.lazy(() =>
    z.looseObject({ inner: Tree.optional(), owner: z.record(z.string(), Tree).optional() }),
  );
  const BUCKETS = { plain: {}, json: { codec: json() }, schema: { schema: Tree }, record: record() };
  const bucket = (name: keyof typeof BUCKETS) => store.bucket<Fields>(name, BUCKETS[name] as never);
  const CALLS: Record<string, (value: Fields) => unknown> = {
    edited: (value) => bucket("record").update("a", edited({}, value)),
    "a table's put": (value) => store.table("items").put(value),
    "a table's update": (value) => store.table("items").update({ id: "a" }, { set: { value } }),
    "a table with a schema": (value) => store.table("items", { schema: Tree as z.ZodType<Fields, Fields> }).put(value),
    "a channel": (value) => store.channel("news").send(value),
    presence: (value) => presence(store, value),
  };
  for (const name of Object.keys(BUCKETS) as (keyof typeof BUCKETS)[])
    Object.assign(CALLS, {
      [`put (${name})`]: (value: Fields) => bucket(name).put("a", value),
      [`create (${name})`]: (value: Fields) => bucket(name).create("a", value),
      [`update (${name})`]: (value: Fields) => bucket(name).update("a", () => value),
      [`putMany (${name})`]: (value: Fields) => bucket(name).putMany([["a", value]]),
    });

  test.each(Object.entries(CALLS))("%s refuses a circular value and a very deep one by name", async (_, call) => {
    for (const [value, message] of [
      [circular, /circular reference/],
      [{ id: "a", inner: nested(50_000) }, /more than \d+ levels/],
    ] as const)
      await expect(Promise.resolve(value).then(call)).rejects.toMatchObject({
        name: "InvalidArgumentError",
        message: expect.stringMatching(message) as string,
      });
  });

  test("a value of 512 levels is stored, and one of 513 is refused", async () => {
    for (const name of ["plain", "schema", "record"] as const) {
      await bucket(name).put("deep", nested(512));
      const { value } = await bucket(name).update("deep", (before) => ({ ...before }));
      expect(JSON.stringify(value)).toBe(JSON.stringify(nested(512)));
      await expect(bucket(name).put("deep", nested(513))).rejects.toThrow("more than 512 levels");
    }
  });

  test("shared references that would expand beyond any memory are refused", async () => {
    const wide = Array.from({ length: 60 }).reduce<Fields>((inner) => ({ left: inner, right: inner }), {});
    await expect(bucket("plain").put("a", wide)).rejects.toThrow(/more than \d+ parts/);
  });

  test("a record names the class of a refused instance", async () => {
    class Card {
      title = "Tent";
    }
    await expect(bucket("record").put("a", new Card() as never)).rejects.toThrow(
      "The record is an instance of the class Card, but must be a plain object.",
    );
  });
});

describe("a value that has merged to over 1 MiB", () => {
  async function merged(write: (store: Store, side: string) => Promise<unknown>): Promise<Store[]> {
    const cluster = await testCluster(2);
    onTestFinished(() => cluster.close());
    cluster.cut([0], [1]);
    for (const [at, side] of ["a", "b"].entries()) await write(cluster.stores[at]!, side);
    cluster.heal();
    await cluster.pass(30_000);
    return [cluster.stores[0]!, cluster.stores[1]!, await cluster.add({ light: true })];
  }
  const TOO_LARGE = { name: "ValueTooLargeError" };

  test.each([{}, { seal: newSealKey() }])("a set can lose items one by one, but not gain any (%#)", async (more) => {
    const tagsOf = (store: Store) => store.bucket("tags", { ...setOf<string>(), ...more });
    const item = (side: string, n: number) => `${side}${n}`.padEnd(7_000, ".");
    const items = (side: string) => Array.from({ length: 100 }, (_, n) => item(side, n));
    const stores = await merged((store, side) => tagsOf(store).update("k", including(...items(side))));
    await expect(tagsOf(stores[0]!).update("k", including("more"))).rejects.toMatchObject(TOO_LARGE);
    for (const [n, store] of stores.entries())
      await tagsOf(store).update("k", excluding(item("a", n)), n === 1 ? { expiresMs: 3_600_000 } : {});
    await expect(tagsOf(stores[0]!).update("k", including("more"))).rejects.toMatchObject(TOO_LARGE);
    expect((await tagsOf(stores[1]!).get("k")).value?.size).toBe(197);
    await tagsOf(stores[1]!).update("k", excluding(...items("a")));
    expect((await tagsOf(stores[0]!).update("k", including("more"))).value.size).toBe(101);
  });

  test("a record can be shortened by a letter, with update and with put", async () => {
    const notesOf = (store: Store) => store.bucket("notes", record<Record<string, string>>());
    const [ada, bob, light] = await merged((store, side) => notesOf(store).put("k", { [side]: "x".repeat(700_000) }));
    for (const store of [ada!, light!])
      await notesOf(store).update("k", (note) => ({ ...note, a: note!["a"]!.slice(1) }));
    const { value } = await notesOf(bob!).get("k");
    await expect(notesOf(bob!).put("k", { ...value, c: "more" })).rejects.toMatchObject(TOO_LARGE);
    await notesOf(bob!).put("k", { ...value, b: value!["b"]!.slice(1) });
    const lengths = Object.values((await notesOf(ada!).get("k")).value!).map(({ length }) => length);
    expect(lengths).toEqual([699_998, 699_999]);
  });
});
