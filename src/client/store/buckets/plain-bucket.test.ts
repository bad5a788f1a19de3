/** Buckets without a codec behave as a new user expects. Runs on real nodes in memory. */

import { afterEach, expect, test } from "vitest";
import { utf8Encode } from "../../../base/bytes.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { json } from "../json.ts";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";
import type { TabringStore } from "../store.ts";

let cluster: MemoryCluster;
afterEach(() => cluster.close());

/** Without `dormantAfterMs`, a member that is left alone soon goes on without those that have closed. */
const WAITING = { dormantAfterMs: 45_000 };

async function open(size: number, config = {}): Promise<readonly [TabringStore, TabringStore, TabringStore]> {
  cluster = await MemoryCluster.of(size, "test", {}, config);
  return cluster.stores as unknown as readonly [TabringStore, TabringStore, TabringStore];
}
const during = <Result>(result: Promise<Result>): Promise<Result> => cluster.clock.during(result);

async function cutOffFirst(): Promise<void> {
  for (const other of [2, 3]) cluster.hub.cut(nodeId(1), nodeId(other));
  await cluster.clock.pass(20_000);
}

async function heal(): Promise<void> {
  cluster.hub.heal();
  await cluster.clock.pass(40_000);
}

test("saving twice leaves the second value, even without waiting for the first save", async () => {
  const [store] = await open(3);
  const notes = store.bucket<string>("notes");
  await during(Promise.all([notes.put("today", "tea"), notes.put("today", "milk")]));
  expect(await during(notes.get("today"))).toMatchObject({ value: "milk", values: ["milk"], reached: true });
  // Another object for the same bucket knows what was written.
  await during(store.bucket<string>("notes").put("today", "bread"));
  expect(await during(notes.get("today"))).toMatchObject({ value: "bread", values: ["bread"] });
});

test("of two concurrent writes the later is read, and the other is kept until the next write", async () => {
  const [ada, bob] = await open(3);
  const [hers, his] = [ada.bucket<string>("notes"), bob.bucket<string>("notes")];
  await during(hers.put("today", "tea"));
  await during(his.get("today"));
  await during(hers.put("today", "milk"));
  await cluster.clock.pass(10);
  await during(his.put("today", "bread"));
  const { value, values } = await during(hers.get("today"));
  expect([value, [...values].sort()]).toEqual(["bread", ["bread", "milk"]]);
  await during(hers.put("today", "all of it"));
  expect(await during(his.get("today"))).toMatchObject({ value: "all of it", values: ["all of it"] });
});

test("a deleted key is gone, even if another tab wrote it after this tab last read it", async () => {
  const [ada, bob] = await open(3);
  const [hers, his] = [ada.bucket<string>("notes"), bob.bucket<string>("notes")];
  await during(hers.put("today", "tea"));
  await during(hers.delete("today"));
  expect(await during(his.get("today"))).toMatchObject({ value: undefined, values: [] });
  await during(hers.put("today", "tea"));
  await during(his.put("today", "milk"));
  await cluster.clock.pass(10);
  await during(hers.delete("today"));
  expect((await during(his.get("today"))).value).toBeUndefined();
  // A delete of a key that this store has never read starts with a read.
  await during(his.put("tomorrow", "bread"));
  await during(hers.delete("tomorrow"));
  expect(await during(his.get("tomorrow"))).toMatchObject({ value: undefined, values: [] });
});

test("concurrent updates are all applied, in one store and across six devices on a slow network", async () => {
  const [ada, bob] = await open(5);
  await cluster.open(9, true);
  const add = (count = 0) => count + 1;
  const thrice = (store: TabringStore) => [1, 2, 3].map(() => store.bucket<number>("counts").update("a", add));
  await during(Promise.all(thrice(ada)));
  expect((await during(bob.bucket("counts").get("a"))).values).toEqual([3]);
  for (const [i, store] of cluster.stores.entries()) store.faults.addLatency(5 * i);
  await during(Promise.all(cluster.stores.flatMap(thrice)));
  expect((await during(bob.bucket("counts").get("a"))).values).toEqual([21]);
});

test("updates on two sides of a partition are both kept", async () => {
  const [ada, bob] = await open(3);
  await cutOffFirst();
  await during(ada.bucket<string>("notes").update("a", () => "tea"));
  await during(bob.bucket<string>("notes").update("a", () => "milk"));
  await heal();
  expect(await during(ada.bucket("notes").list())).toMatchObject([{ value: "milk", conflict: true }]);
});

test("concurrent updates are all applied in a bucket with a codec too", async () => {
  const [ada] = await open(3);
  const counts = ada.bucket("counts", { codec: json<number>() });
  const add = (count = 0) => count + 1;
  await during(Promise.all([counts.update("a", add), counts.update("a", add), counts.update("a", add)]));
  expect((await during(counts.get("a"))).value).toBe(3);
});

test.each<readonly [string, unknown, RegExp]>([
  ["a Map", new Map([["a", 1]]), /The value is of type Map/],
  ["a Set in a field", { tags: new Set(["a"]) }, /`tags` in the value is of type Set/],
  ["a date", { at: new Date(0) }, /`at` in the value is of type Date/],
  ["NaN", [1, NaN], /`1` in the value is NaN/],
  ["an infinite number", Infinity, /Infinity/],
  ["a large integer", { id: 1n }, /`id` in the value is a BigInt/],
  ["undefined", undefined, /The value is undefined/],
  ["undefined in an array", [undefined], /`0` in the value is undefined/],
  ["a function", { run: () => 1 }, /`run` in the value is a function/],
  ["bytes", { photo: new Uint8Array(2) }, /Uint8Array/],
  ["a class instance", new (class Person {})(), /an instance of the class Person/],
])("%s is rejected with a descriptive error, and nothing is stored", async (_, value, text) => {
  const [store] = await open(1);
  const bucket = store.bucket<unknown>("things");
  await expect(during(bucket.put("one", value))).rejects.toThrow(text);
  await expect(during(bucket.put("one", value))).rejects.toBeInstanceOf(InvalidArgumentError);
  expect((await during(bucket.get("one"))).siblings).toEqual([]);
});

test("every JSON value survives a round trip, and a missing field stays missing", async () => {
  const [store] = await open(1);
  const value = { text: "é\u0000\ud83d\ude00", list: [1.5, -2, null, true, []], note: undefined };
  const bucket = store.bucket<typeof value>("things");
  await during(bucket.put("one", value));
  expect((await during(bucket.get("one"))).value).toEqual(value);
});

test("a key is found in either Unicode form, and an existing key keeps its form", async () => {
  const [store, other] = await open(3);
  const [composed, decomposed] = ["caf\u00e9", "cafe\u0301"];
  const places = store.bucket<string>("places");
  await during(places.put(decomposed, "open"));
  expect((await during(other.bucket<string>("places").get(composed))).value).toBe("open");
  // Written by an older program, which stored each spelling as it was typed.
  await during(store.put(`old/${decomposed}`, utf8Encode('"closed"')));
  const old = other.bucket<string>("old");
  expect((await during(old.get(composed))).value).toBe("closed");
  await during(old.put(composed, "open"));
  expect((await during(store.bucket("old", { codec: json<string>() }).get(decomposed))).value).toBe("open");
});

test("with the other nodes down, reads and writes work, and the writes replicate when they return", async () => {
  const [store, second, third] = await open(3, WAITING);
  const notes = store.bucket<string>("notes");
  await during(notes.put("today", "tea"));
  await cluster.clock.pass(1_000);
  await during(Promise.all([second.close(), third.close()]));
  await cluster.clock.pass(20_000);
  expect(await during(notes.get("today"))).toMatchObject({ value: "tea", reached: false });
  expect(await during(notes.put("today", "milk"))).toMatchObject({ reached: false });
  expect(store.unspread.current).toBe(1);
  const told: number[] = [];
  const stop = store.unspread.subscribe((count) => told.push(count));
  const again = await cluster.open(2);
  await cluster.clock.pass(20_000);
  expect(told).toEqual([1, 0]);
  stop();
  await during(store.close());
  expect((await during(again.bucket<string>("notes").get("today"))).value).toBe("milk");
});

test("`create` writes once, and never hides a value that other nodes have", async () => {
  const [ada, bob] = await open(3);
  const [hers, his] = [ada.bucket<string>("notes"), bob.bucket<string>("notes")];
  const created = await during(Promise.all([hers.create("welcome", "Hello"), his.create("welcome", "Hello")]));
  expect(created.map((one) => one.created)).toContain(true);
  expect((await during(hers.get("welcome"))).values).toEqual(["Hello"]);
  await during(hers.put("welcome", "Hello, Bob"));
  expect((await during(his.create("welcome", "Hello"))).created).toBe(false);
  expect((await during(his.get("welcome"))).value).toBe("Hello, Bob");
});

test("`create` neither revives a deleted key, nor hides an edit that its tab could not see", async () => {
  const [ada, bob] = await open(3);
  const [hers, his] = [ada.bucket<string>("notes"), bob.bucket<string>("notes")];
  await during(hers.create("gone", "Hello"));
  await during(hers.delete("gone"));
  expect((await during(his.create("gone", "Hello"))).created).toBe(false);
  await cutOffFirst();
  await during(his.put("welcome", "Hello, Bob"));
  expect((await during(hers.create("welcome", "Hello"))).created).toBe(true);
  await heal();
  expect(await during(hers.list())).toMatchObject([{ key: "welcome", value: "Hello, Bob" }]);
});

test("a write that was replaced before it was replicated does not come back", async () => {
  const [ada, bob] = await open(3);
  await cutOffFirst();
  await during(ada.bucket<string>("notes").put("today", "tea"));
  const { context } = await during(ada.get("notes/today", { r: 1 }));
  await during(bob.bucket<string>("notes").put("today", "milk", { context }));
  await heal();
  expect(ada.unspread.current).toBe(0);
  expect((await during(bob.bucket("notes").get("today"))).values).toEqual(["milk"]);
});

test("repeated saves while partitioned replace the store's own value, and keep an unseen value", async () => {
  const [ada, bob] = await open(3);
  const hers = ada.bucket<string>("notes");
  await during(hers.put("today", "tea"));
  await during(bob.bucket<string>("notes").put("today", "milk"));
  await cutOffFirst();
  for (const text of ["b", "br", "bread"]) await during(hers.put("today", text));
  expect((await during(hers.get("today"))).values.toSorted()).toEqual(["bread", "milk"]);
});

test("a read waits for earlier writes, even if they use another Unicode form of the key", async () => {
  const [ada] = await open(3);
  const places = ada.bucket<number>("places");
  for (const [i, key] of ["caf\u00e9", "cafe\u0301", "caf\u00e9"].entries()) void places.put(key, i);
  expect((await during(places.get("cafe\u0301"))).values).toEqual([2]);
});

test("both Unicode forms of a key stay readable if an older program wrote both", async () => {
  const [ada] = await open(1);
  const keys = ["cafe\u0301", "caf\u00e9"];
  for (const [i, key] of keys.entries()) await during(ada.put(`places/${key}`, utf8Encode(`${i}`)));
  const places = ada.bucket<number>("places");
  for (const [i, key] of keys.entries()) {
    expect((await during(places.get(key))).value).toBe(i);
    expect((await during(places.list({ prefix: key }))).map(({ value }) => value)).toEqual([0, 1]);
  }
});

test("an update that is retried with its operation id counts once, and loses no write in between", async () => {
  const [ada, bob] = await open(3);
  const options = { codec: json<string[]>(), reconcile: (lists: readonly string[][]) => lists.flat().sort() };
  const [hers, his] = [ada.bucket("lists", options), bob.bucket("lists", options)];
  const addTea = () => hers.update("a", (list = []) => [...list, "tea"], { r: 1, operation: "7".repeat(32) });
  await cutOffFirst();
  await expect(during(addTea())).rejects.toMatchObject({ code: "quorum", mayTakeEffect: true });
  await during(his.update("a", () => ["milk"]));
  await heal();
  await during(addTea());
  await during(addTea());
  await during(hers.put("a", ["bread"], { context: (await during(addTea())).result.context }));
  expect((await during(his.get("a"))).value).toEqual(["bread", "milk", "tea"]);
});
