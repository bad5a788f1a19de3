/** An `operation` id belongs to one write of a key: a retry counts once, and a different write is rejected. */

import { expect, onTestFinished, test } from "vitest";
import type { Store } from "../../api.ts";
import { utf8Encode } from "../../../base/bytes.ts";
import { add, counter, excluding, including, setOf } from "../../../crdt.ts";
import { OperationReusedError, TabringError } from "../../../index.ts";
import { testCluster } from "../../../testing.ts";

const operation = "0123456789abcdef".repeat(2);
const once = { operation };

async function open(size = 3) {
  const cluster = await testCluster(size);
  onTestFinished(() => cluster.close());
  return cluster;
}

test("the error names the id and says that nothing was written", () => {
  const error = new OperationReusedError(operation);
  expect(error).toBeInstanceOf(TabringError);
  expect(error).toMatchObject({ name: "OperationReusedError", code: "operation-reused", operation });
  expect(error.message).toContain(`${operation} was already used for a different write. Nothing was written`);
});

type Write = (store: Store, key: string) => Promise<unknown>;
const rawPut =
  (text: string): Write =>
  (store, key) =>
    store.put(`b/${key}`, utf8Encode(text), once);
const put =
  (value: number, options = {}): Write =>
  (store, key) =>
    store.bucket("b").put(key, value, { ...once, ...options });
const create =
  (value: number): Write =>
  (store, key) =>
    store.bucket("b").create(key, value, once);
const update =
  (change: (value: undefined) => unknown, options = {}): Write =>
  (store, key) =>
    store.bucket("b", options).update(key, change as () => unknown, once);
const rawDelete: Write = (store, key) => store.delete(`b/${key}`, once);
const remove: Write = (store, key) => store.bucket("b").delete(key, once);

/** Each function builds a new, equal write, as a page does after a reload. */
const PAIRS: Readonly<Record<string, readonly [first: () => Write, second: Write]>> = {
  "raw values": [() => rawPut("1"), rawPut("2")],
  "raw put, delete": [() => rawPut("1"), rawDelete],
  "raw delete, empty value": [() => rawDelete, rawPut("")],
  values: [() => put(1), put(2)],
  "put, delete": [() => put(1), remove],
  "delete, put": [() => remove, put(1)],
  "a deadline, none": [() => put(1, { expiresMs: 3_600_000 }), put(1)],
  deadlines: [() => put(1, { expiresMs: 3_600_000 }), put(1, { expiresMs: 7_200_000 })],
  creations: [() => create(1), create(2)],
  "create, put": [() => create(1), put(2)],
  "put, create": [() => put(1), create(2)],
  updates: [() => update((n: number = 0) => n + 1), update((n: number = 0) => n + 2)],
  "update, put": [() => update(() => 1), put(2)],
  "put, update": [() => put(1), update(() => 2)],
  additions: [() => update(add(5), counter()), update(add(1), counter())],
  inclusions: [() => update(including("a"), setOf()), update(including("b"), setOf())],
  "include, exclude": [() => update(including("a"), setOf()), update(excluding("a"), setOf())],
};

test.each(["the same tab", "another tab", "a light client", "a reloaded tab"])(
  "in %s a retry counts once, and a different write is rejected",
  async (where) => {
    const cluster = await open(4);
    const stored = async (key: string) =>
      (await cluster.stores[2]!.get(`b/${key}`, { r: 3 })).siblings.map(({ value }) => value);
    for (const [key, [first]] of Object.entries(PAIRS)) await first()(cluster.stores[0]!, key);
    await cluster.pass(30_000);
    if (where === "a reloaded tab") await cluster.restart(0);
    const store =
      where === "a light client"
        ? await cluster.add({ light: true })
        : cluster.stores[where === "another tab" ? 1 : 0]!;
    for (const [key, [first, second]] of Object.entries(PAIRS)) {
      const before = await stored(key);
      const refusal = { code: "operation-reused", operation };
      await expect(second(store, key), key).rejects.toMatchObject(refusal);
      await first()(store, key);
      await expect(second(store, key), key).rejects.toMatchObject(refusal);
      expect([key, before.length, await stored(key)]).toEqual([key, 1, before]);
    }
  },
);

test("an id may be used for several keys, and each write is stored", async () => {
  const notes = (await open(1)).stores[0]!.bucket<string>("notes");
  for (const key of ["a", "b"]) await notes.put(key, key, once);
  expect((await notes.list()).map(({ value }) => value)).toEqual(["a", "b"]);
});

test("of several concurrent writes with the same id, exactly one succeeds and is stored", async () => {
  const cluster = await open();
  await cluster.add({ light: true });
  const stores = [...cluster.stores, cluster.stores[0]!];
  const results = await Promise.allSettled(stores.map((store, i) => store.put("key", Uint8Array.of(i), once)));
  const winners = results.flatMap(({ status }, i) => (status === "fulfilled" ? [Uint8Array.of(i)] : []));
  expect(winners).toHaveLength(1);
  for (const result of results) if (result.status === "rejected") expect(result.reason).toMatchObject(once);
  await cluster.pass(5_000);
  for (const store of cluster.stores) expect((await store.get("key", { r: 1 })).values).toEqual(winners);
});

test.each([0, 1, 2])("node %i rejects a reused id although it missed the first write", async (away) => {
  const cluster = await open();
  const writer = cluster.stores[(away + 1) % 3]!;
  cluster.stores[away]!.faults.fillDisk(true);
  await writer.put("key", Uint8Array.of(1), once);
  cluster.stores[away]!.faults.fillDisk(false);
  await expect(cluster.stores[away]!.put("key", Uint8Array.of(2), once)).rejects.toThrow(OperationReusedError);
});

test("a tab remembers its ids after their writes were replaced, and a retry does not undo later writes", async () => {
  const [ada, bob] = (await open()).stores as [Store, Store];
  await put(1)(ada, "put");
  await remove(ada, "deleted");
  for (const key of ["put", "deleted"]) await bob.bucket("b").put(key, 7);
  await update(add(5), counter())(ada, "count");
  await bob.bucket("b", counter()).update("count", add(1));
  await expect(put(2)(ada, "put")).rejects.toThrow(OperationReusedError);
  await expect(update(add(2), counter())(ada, "count")).rejects.toThrow(OperationReusedError);
  await remove(ada, "deleted");
  await update(add(5), counter())(ada, "count");
  expect((await bob.bucket("b").get("deleted")).values).toEqual([7]);
  expect((await bob.bucket("b", counter()).get("count")).value?.total).toBe(6);
});

test.each([
  ["itself", "online", 0],
  ["another tab", "online", 1],
  ["itself", "offline", 0],
])("a retried put changes nothing once %s has replaced it, %s", async (_, state, writer) => {
  const cluster = await open();
  const [ada, later] = [cluster.stores[0]!, cluster.stores[writer]!.bucket("b")];
  if (state === "offline") {
    cluster.cut([0]);
    await cluster.pass(20_000);
  }
  await put(1)(ada, "key");
  await later.get("key");
  await later.put("key", 7);
  await ada.bucket("b").get("key");
  await put(1)(ada, "key");
  await expect(put(2)(ada, "key")).rejects.toThrow(OperationReusedError);
  cluster.heal();
  await cluster.pass(30_000);
  expect((await cluster.stores[2]!.bucket("b").get("key")).values).toEqual([7]);
});

test("the retry of a put with an unknown outcome spares what was written since", async () => {
  const cluster = await open();
  const [ada, bob] = cluster.stores.map((store) => store.bucket("b", { offline: "fail" }));
  cluster.cut([0]);
  await cluster.pass(20_000);
  await expect(ada!.put("key", 1, once)).rejects.toMatchObject({ mayTakeEffect: true });
  cluster.heal();
  await cluster.pass(30_000);
  await bob!.get("key");
  await bob!.put("key", 7);
  await ada!.get("key");
  await ada!.put("key", 1, once);
  expect((await bob!.get("key")).values).toContain(7);
});

test("a tab distinguishes updates that captured different values, and accepts an impure retry", async () => {
  const [store] = (await open(1)).stores as [Store];
  const plus = (by: number) => update((n: number = 0) => n + by);
  await plus(1)(store, "pure");
  await plus(1)(store, "pure");
  await expect(plus(2)(store, "pure")).rejects.toThrow(OperationReusedError);
  let ticks = 0;
  const stamp = () => update(() => ++ticks);
  await stamp()(store, "impure");
  expect(await stamp()(store, "impure")).toMatchObject({ value: 1 });
});

test("a retried `create` says that it created the key", async () => {
  const [ada, bob] = (await open()).stores as [Store, Store];
  for (const store of [ada, ada, bob]) expect(await create(1)(store, "key")).toMatchObject({ created: true });
});

test("an id can be reused if its write definitely failed, but not if the write may take effect", async () => {
  const cluster = await open();
  const store = cluster.stores[0]!;
  cluster.cut([0]);
  await cluster.pass(20_000);
  await expect(store.put("key", Uint8Array.of(1), { ...once, pw: 2 })).rejects.toMatchObject({ mayTakeEffect: false });
  await expect(store.put("key", Uint8Array.of(2), once)).rejects.toMatchObject({ mayTakeEffect: true });
  await expect(store.put("key", Uint8Array.of(3), { ...once, w: 1 })).rejects.toThrow(OperationReusedError);
});

test("puts to one key keep their order while the first put's id is being checked", async () => {
  const [store] = (await open()).stores as [Store];
  const policy = "last-write-wins";
  await Promise.all([
    store.put("key", Uint8Array.of(1), { ...once, policy }),
    store.put("key", Uint8Array.of(2), { policy }),
  ]);
  expect((await store.get("key")).values).toEqual([Uint8Array.of(2)]);
});

test("reusing an id after its write was replaced leaves all replicas with the new value", async () => {
  const cluster = await open();
  await cluster.stores[0]!.bucket("b").put("key", 1, { ...once, w: 3 });
  await cluster.stores[1]!.bucket("b").put("other", 2, { ...once, w: 3 });
  cluster.cut([2]);
  await cluster.pass(20_000);
  // Both orders of the two checksums occur.
  for (const [key, value, store] of [
    ["key", 2, cluster.stores[1]!],
    ["other", 1, cluster.stores[0]!],
  ] as const) {
    await store.bucket("b").update(key, () => 0);
    await store.bucket("b").put(key, value, once);
  }
  cluster.heal();
  await cluster.pass(60_000);
  cluster.cut([0], [1], [2]);
  for (const store of cluster.stores)
    expect([(await store.bucket("b").get("key")).values, (await store.bucket("b").get("other")).values]).toEqual([
      [2],
      [1],
    ]);
});
