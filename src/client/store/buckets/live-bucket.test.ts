/** Lists and live values of a bucket, on real nodes in memory. */

import * as fc from "fast-check";
import { afterEach, expect, test, vi } from "vitest";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { json } from "../json.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";
import type { Entry, Live } from "../../api.ts";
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
const keysOf = (entries: readonly Entry<unknown>[]): string[] => entries.map(({ key }) => key);

/** Collects every value that a live value emits from now on. */
function emitted<Value>(live: Live<Value>): Value[] {
  const values: Value[] = [];
  live.subscribe((value) => values.push(value));
  return values;
}

test("a list has every key once, in order, by prefix and by pages, and no deleted ones", async () => {
  const [ada, bob] = await open(3);
  const todos = ada.bucket<number>("todos");
  await during(Promise.all(Array.from({ length: 30 }, (_, i) => todos.put(`${i % 2 === 0 ? "a" : "b"}/${i + 10}`, i))));
  await during(todos.delete("a/10"));
  await during(ada.bucket<number>("other").put("a/99", 1));
  const his = bob.bucket<number>("todos");
  const all = await during(his.list());
  expect(all).toHaveLength(29);
  expect(keysOf(all)).toEqual([...keysOf(all)].sort());
  expect(all[0]).toMatchObject({ key: "a/12", value: 2, conflict: false });
  const page = await during(his.list({ prefix: "b/", limit: 10 }));
  const next = await during(his.list({ prefix: "b/", after: page.at(-1)!.key }));
  expect([...keysOf(page), ...keysOf(next)]).toEqual(keysOf(all).filter((key) => key.startsWith("b/")));
  await expect(his.list({ limit: 10_001 })).rejects.toBeInstanceOf(InvalidArgumentError);
});

test("a change is pushed to other stores, and is visible immediately in the writer's store", async () => {
  const [ada, bob] = await open(3);
  const [hers, his] = [ada.bucket<string>("notes"), bob.bucket<string>("notes")];
  const texts = emitted(his.live("today"));
  const lists = emitted(his.live());
  const mine = emitted(hers.live("today"));
  await cluster.clock.pass(3_000);
  expect([texts, mine]).toEqual([
    [undefined, undefined],
    [undefined, undefined],
  ]);
  const put = hers.put("today", "tea");
  expect(hers.live("today").current).toBe("tea");
  await during(put);
  await cluster.clock.pass(50);
  expect(texts.at(-1)).toBe("tea");
  expect(lists.at(-1)).toMatchObject([{ key: "today", value: "tea" }]);
  await during(hers.delete("today"));
  await cluster.clock.pass(50);
  expect([texts.at(-1), lists.at(-1)]).toEqual([undefined, []]);
  expect(bob.bucket("notes").live("today")).toBe(his.live("today"));
  expect(bob.bucket("notes").live({ prefix: "t" })).toBe(his.live({ prefix: "t" }));
});

test("after any puts and deletes, a live page equals a freshly listed page", async () => {
  const [ada] = await open(1);
  const todos = ada.bucket<number>("todos");
  const pages = [{}, { limit: 1 }, { limit: 3 }, { prefix: "b" }, { after: "a2", limit: 2 }];
  const shown = pages.map((page) => emitted(todos.live(page)));
  const change = fc.tuple(fc.constantFrom("a", "a1", "a2", "b", "b1", "b2", "c"), fc.nat(2));
  for (const changes of await fc.sample(fc.array(change, { maxLength: 4 }), { numRuns: 80, seed: 1 })) {
    await during(Promise.all(changes.map(([key, value]) => (value === 0 ? todos.delete(key) : todos.put(key, value)))));
    const listed = await during(Promise.all(pages.map((page) => todos.list(page))));
    expect(shown.map((lists) => lists.at(-1))).toEqual(listed);
  }
});

test("a change beyond the end of a live page is not read", async () => {
  const [ada, bob] = await open(2);
  const decode = vi.fn((bytes: Uint8Array) => json<string>().decode(bytes));
  emitted(bob.bucket("notes", { codec: { ...json<string>(), decode } }).live({ limit: 1 }));
  await cluster.clock.pass(3_000);
  for (const key of ["b", "c", "a"]) await during(ada.bucket<string>("notes").put(key, key));
  await cluster.clock.pass(50);
  expect(decode.mock.results).toMatchObject([{ value: "b" }, { value: "a" }]);
});

test("a light client follows changes like a member", async () => {
  const [ada] = await open(3);
  const phone = await cluster.open(9, true);
  const notes = phone.bucket<string>("notes");
  const texts = emitted(notes.live("today"));
  await cluster.clock.pass(3_000);
  await during(ada.bucket<string>("notes").put("today", "tea"));
  await cluster.clock.pass(50);
  expect(texts.at(-1)).toBe("tea");
  expect(keysOf(await during(notes.list()))).toEqual(["today"]);
});

test("with the other nodes down, a list shows local data, and catches up when they return", async () => {
  const [ada, bob, eve] = await open(3, WAITING);
  await during(ada.bucket<string>("notes").put("one", "tea"));
  await during(Promise.all([bob.close(), eve.close()]));
  await cluster.clock.pass(20_000);
  const notes = ada.bucket<string>("notes");
  const live = notes.live();
  const lists = emitted(live);
  expect(keysOf(await during(notes.list()))).toEqual(["one"]);
  expect(live.state).toBe("offline");
  const again = await cluster.open(2);
  await during(again.bucket<string>("notes").put("two", "milk"));
  await cluster.clock.pass(5_000);
  expect([live.state, keysOf(lists.at(-1)!)]).toEqual(["live", ["one", "two"]]);
});

test("`for await` loops get each change without polling, and end when the store closes", async () => {
  const [ada, bob] = await open(3);
  const notes = ada.bucket<string>("notes");
  await during(notes.put("today", "tea"));
  const collect = async <Value>(changes: AsyncIterable<Value>): Promise<Value[]> => {
    const all: Value[] = [];
    for await (const value of changes) all.push(value);
    return all;
  };
  const loops = Promise.all([collect(notes.live("today")), collect(notes.live()), collect(notes.watch("today"))]);
  await cluster.clock.pass(3_000);
  const reads = vi.spyOn(ada, "get");
  await cluster.clock.pass(20_000);
  expect(reads).not.toHaveBeenCalled();
  await during(bob.bucket<string>("notes").put("today", "milk"));
  await during(ada.close());
  const [values, lists, watched] = await loops;
  expect(values).toEqual(["tea", "milk"]);
  expect(lists).toMatchObject([[{ value: "tea" }], [{ value: "milk", local: true }], [{ value: "milk" }]]);
  expect(lists.at(-1)![0]!.local).toBeUndefined();
  expect(watched).toMatchObject([{ value: "tea" }, { value: "milk" }]);
  await expect(notes.list()).rejects.toMatchObject({ code: "not-ready" });
});

test("a write replaces what a live value has shown", async () => {
  const [ada, bob] = await open(3);
  const [hers, his] = [ada.bucket<string>("notes"), bob.bucket<string>("notes")];
  emitted(hers.live("today"));
  emitted(his.live());
  for (const [i, notes] of [hers, his, hers, his].entries()) await during(notes.put("today", `${i}`));
  expect((await during(hers.get("today"))).values).toEqual(["3"]);
});

test("a write that fails disappears from live values again", async () => {
  const [ada] = await open(1);
  const notes = ada.bucket<string>("notes");
  await during(notes.put("today", "tea"));
  const texts = emitted(notes.live("today"));
  await cluster.clock.pass(100);
  ada.faults.fillDisk(true);
  await expect(during(notes.put("today", "milk"))).rejects.toThrow(/disk/);
  expect(texts).toEqual(["tea", "tea", "milk", "tea"]);
});

test("modifying a returned list affects no later list, and consecutive writes emit one update", async () => {
  const [ada] = await open(1);
  const todos = ada.bucket<{ done: boolean }>("todos");
  const lists = emitted(todos.live());
  const puts = Promise.all(["a", "b", "c"].map((key) => todos.put(key, { done: false })));
  await Promise.resolve();
  expect(lists.map(keysOf)).toEqual([[], ["a", "b", "c"]]);
  await during(puts);
  (await during(todos.list()))[0]!.value.done = true;
  expect((await during(todos.list()))[0]!.value).toEqual({ done: false });
});

test("a list that cannot be read fails instead of appearing empty", async () => {
  const [ada, bob, eve] = await open(3, WAITING);
  const phone = await cluster.open(9, true);
  await during(Promise.all([bob.close(), eve.close()]));
  await cluster.clock.pass(20_000);
  const refused = { code: "incomplete-list" };
  await expect(during(ada.bucket("notes", { codec: json() }).list())).rejects.toMatchObject(refused);
  await during(ada.close());
  await expect(during(phone.bucket("notes").list())).rejects.toMatchObject(refused);
});

test("invalid arguments are rejected immediately", async () => {
  const [ada] = await open(1);
  const notes = ada.bucket<string>("notes");
  expect(() => notes.live("x".repeat(2_000))).toThrow(/over the limit/);
  expect(() => notes.live({ prefix: "\ud83d" })).toThrow(/surrogate/);
  expect(() => notes.live().subscribe("draw" as never)).toThrow(InvalidArgumentError);
  await expect(notes.watch("a", { r: 9 })[Symbol.asyncIterator]().next()).rejects.toThrow(/r is 9/);
});
