/** Buckets without a codec: what a newcomer expects of a value, on real nodes in memory. */

import { afterEach, expect, test } from "vitest";
import { utf8Encode } from "../base/bytes.ts";
import { InvalidArgumentError } from "../driver/arguments.ts";
import { json } from "../json.ts";
import { MemoryCluster } from "../memory-cluster.ts";
import type { TabringStore } from "../store.ts";

let cluster: MemoryCluster;
afterEach(() => cluster.close());

async function open(size: number): Promise<readonly [TabringStore, TabringStore, TabringStore]> {
  cluster = await MemoryCluster.of(size);
  return cluster.stores as unknown as readonly [TabringStore, TabringStore, TabringStore];
}
const during = <Result>(result: Promise<Result>): Promise<Result> => cluster.clock.during(result);

test("saving twice leaves the second value, also without waiting for the first", async () => {
  const [store] = await open(3);
  const notes = store.bucket<string>("notes");
  await during(Promise.all([notes.put("today", "tea"), notes.put("today", "milk")]));
  expect(await during(notes.get("today"))).toMatchObject({ value: "milk", values: ["milk"], reached: true });
  // Another object for the same bucket knows what was written.
  await during(store.bucket<string>("notes").put("today", "bread"));
  expect(await during(notes.get("today"))).toMatchObject({ value: "bread", values: ["bread"] });
});

test("of two tabs that write at once the last one is read, and the other value stays until somebody writes", async () => {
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

test("a deleted key is gone, also if another tab wrote it since this one looked", async () => {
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
  // A delete that has read nothing before reads first.
  await during(his.put("tomorrow", "bread"));
  await during(hers.delete("tomorrow"));
  expect(await during(his.get("tomorrow"))).toMatchObject({ value: undefined, values: [] });
});

test("updates at the same moment all count, in one store and in two", async () => {
  const [ada, bob] = await open(3);
  const add = (count = 0) => count + 1;
  const [hers, his] = [ada.bucket<number>("counts"), bob.bucket<number>("counts")];
  await during(Promise.all([hers.update("a", add), hers.update("a", add), hers.update("a", add)]));
  expect((await during(his.get("a"))).value).toBe(3);
  await during(Promise.all([hers.update("a", add), his.update("a", add)]));
  expect((await during(hers.get("a"))).value).toBe(5);
});

test("updates at the same moment also count with a codec", async () => {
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
  ["no number", [1, NaN], /`1` in the value is NaN/],
  ["an infinite number", Infinity, /Infinity/],
  ["a large integer", { id: 1n }, /`id` in the value is a BigInt/],
  ["nothing", undefined, /The value is undefined/],
  ["a hole in a list", [undefined], /`0` in the value is undefined/],
  ["a function", { run: () => 1 }, /`run` in the value is a function/],
  ["bytes", { photo: new Uint8Array(2) }, /Uint8Array/],
  ["an object of a class", new (class Person {})(), /of a class/],
])("%s is refused by name, and nothing is stored", async (_, value, text) => {
  const [store] = await open(1);
  const bucket = store.bucket<unknown>("things");
  await expect(during(bucket.put("one", value))).rejects.toThrow(text);
  await expect(during(bucket.put("one", value))).rejects.toBeInstanceOf(InvalidArgumentError);
  expect((await during(bucket.get("one"))).siblings).toEqual([]);
});

test("everything that JSON keeps comes back as it was, and a missing field stays missing", async () => {
  const [store] = await open(1);
  const value = { text: "é\u0000\ud83d\ude00", list: [1.5, -2, null, true, []], note: undefined };
  const bucket = store.bucket<typeof value>("things");
  await during(bucket.put("one", value));
  expect((await during(bucket.get("one"))).value).toEqual(value);
});

test("a key is found however its accent was typed, and an old one keeps its spelling", async () => {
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

test("with the others away values can be read and saved, and spread when they are back", async () => {
  const [store, second, third] = await open(3);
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

test("a first value is written once, and never hides one that others have", async () => {
  const [ada, bob] = await open(3);
  const [hers, his] = [ada.bucket<string>("notes"), bob.bucket<string>("notes")];
  const created = await during(Promise.all([hers.create("welcome", "Hello"), his.create("welcome", "Hello")]));
  expect(created.map((one) => one.created)).toContain(true);
  expect((await during(hers.get("welcome"))).values).toEqual(["Hello"]);
  await during(hers.put("welcome", "Hello, Bob"));
  expect((await during(his.create("welcome", "Hello"))).created).toBe(false);
  expect((await during(his.get("welcome"))).value).toBe("Hello, Bob");
});
