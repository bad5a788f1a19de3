/**
 * The adapter under both major versions of Keyv, which divide the work on namespaces and expiry differently.
 *
 * Keyv's test suite needs Keyv 5, so the repository depends on that version. Only `projects/package.json` has both,
 * and this file is type-checked and run there, against the installed package.
 */

import { Keyv as Keyv5 } from "keyv";
import { Keyv as Keyv6 } from "keyv-6";
import { NotReadyError, type Store } from "tabring";
import { keyvTabring } from "tabring/keyv";
import { type TestCluster, testCluster } from "tabring/testing";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";

let cluster: TestCluster;
beforeAll(async () => void (cluster = await testCluster()));
afterAll(() => cluster.close());

/** Each test has its own bucket. */
let bucket = "";
let tests = 0;
beforeEach(() => void (bucket = `keyv-${tests++}`));

type Cache = Pick<
  Keyv6,
  "get" | "getMany" | "has" | "hasMany" | "set" | "setMany" | "delete" | "clear" | "iterator"
> & {
  deleteMany(keys: string[]): Promise<unknown>;
};
interface Options {
  readonly namespace?: string;
  readonly ttl?: number;
  readonly throwOnErrors?: boolean;
}

async function entriesOf(cache: Cache): Promise<unknown> {
  const entries: [string, unknown][] = [];
  for await (const entry of cache.iterator()) entries.push(entry as [string, unknown]);
  return Object.fromEntries(entries);
}

const adapterAt = (store: Store) => keyvTabring(store, { bucket });
const with5 = (options: Options = {}, store = cluster.stores[0]!) =>
  new Keyv5({ store: adapterAt(store), throwOnErrors: true, ...options }) as unknown as Cache;
const with6 = (options: Options = {}, store = cluster.stores[0]!) => new Keyv6({ store: adapterAt(store), ...options });

describe.each([
  ["5", with5],
  ["6", with6],
])("Keyv %s", (_, open: (options?: Options, store?: Store) => Cache) => {
  test("a clear that cannot find all keys of its namespace is an error", async () => {
    const own = await testCluster(3);
    onTestFinished(() => own.close());
    const cache = open({ namespace: "weather", throwOnErrors: true }, own.stores[0]);
    await cache.set("paris", 1);
    own.cut([0]);
    await own.pass(20_000);
    await expect(cache.clear()).rejects.toThrow("Too few nodes replied");
  });

  test.each([{}, { namespace: "weather" }, { namespace: "a/b é" }])(
    "another device iterates over all entries and clears them, with the options %j",
    async (options) => {
      const [hers, his] = [open(options), open(options, cluster.stores[1])];
      const entries = { paris: { sunny: true }, "a:b::c/d": 0, "cafe\u0301": null };
      for (const [key, value] of Object.entries(entries)) expect(await hers.set(key, value)).toBe(true);
      expect(await entriesOf(his)).toEqual(entries);
      await his.clear();
      expect(await entriesOf(hers)).toEqual({});
      expect(await hers.get("paris")).toBeUndefined();
    },
  );

  test("iterator and clear affect only their own namespace, even if another shares its prefix", async () => {
    const all = [{ namespace: "a" }, { namespace: "ab" }, { namespace: "a/b" }, {}].map((options) => open(options));
    for (const [i, cache] of all.entries()) await cache.set("key", i);
    expect(await entriesOf(all[0]!)).toEqual({ key: 0 });
    await all[0]!.clear();
    expect(await Promise.all(all.map((cache) => cache.get("key")))).toEqual([undefined, 1, 2, 3]);
  });

  test("bulk calls return a result for each key, in order", async () => {
    const cache = open({ namespace: "bulk" });
    const keys = ["b", "missing", "a"];
    expect(await cache.setMany(["a", "b", "c"].map((key) => ({ key, value: key })))).toEqual([true, true, true]);
    expect(await cache.getMany(keys)).toEqual(["b", undefined, "a"]);
    expect(await cache.hasMany(keys)).toEqual([true, false, true]);
    expect(await cache.deleteMany(keys)).toEqual(open === with5 ? false : [true, false, true]);
    expect(await entriesOf(cache)).toEqual({ c: "c" });
    expect([await cache.delete("c"), await cache.delete("c"), await cache.has("c")]).toEqual([true, false, false]);
  });

  // The cluster's clock advances while Keyv's barely moves, so any expiry here is enforced by the store.
  test("the store enforces a ttl set on a call, on a bulk entry or on the Keyv instance", async () => {
    const [MINUTE, YEAR] = [60_000, 365 * 86_400_000];
    const cache = open({ namespace: "ttl" });
    await cache.set("call", 1, MINUTE + 0.5);
    await cache.setMany([{ key: "bulk", value: 1, ttl: MINUTE }]);
    await open({ namespace: "ttl", ttl: MINUTE }).set("default", 1);
    await cache.set("renewed", 1, MINUTE);
    const lasting = { renewed: undefined, zero: 0, year: YEAR, never: Infinity };
    for (const [key, ttl] of Object.entries(lasting)) await cache.set(key, 1, ttl);
    expect(await cache.hasMany(["call", "bulk", "default"])).toEqual([true, true, true]);
    await cluster.pass(MINUTE + 1_000);
    expect(await cache.getMany(["call", "bulk", "default"])).toEqual([undefined, undefined, undefined]);
    // A ttl of 0 is unlimited in Keyv 5, and has already ended in Keyv 6.
    expect(await entriesOf(cache)).toEqual({ renewed: 1, year: 1, never: 1, ...(open === with5 && { zero: 1 }) });
    expect(await cache.delete("call")).toBe(false);
  });

  test("a call on a closed store rejects instead of reporting a cache miss", async () => {
    const store = await cluster.add({ light: true });
    const cache = open({ namespace: "closed" }, store);
    await cache.set("key", 1);
    await store.close();
    for (const call of [
      () => cache.get("key"),
      () => cache.getMany(["key"]),
      () => cache.hasMany(["key"]),
      () => cache.set("key", 2),
      () => cache.clear(),
      () => entriesOf(cache),
    ])
      await expect(call()).rejects.toThrow(NotReadyError);
  });
});

test("Keyv 6 without serialization stores plain values", async () => {
  const cache = new Keyv6({ store: adapterAt(cluster.stores[0]!), serialization: false, namespace: "plain" });
  await cache.set("lasting", { list: [1] });
  await cache.set("brief", 2, 60_000);
  expect(await entriesOf(cache)).toEqual({ lasting: { list: [1] }, brief: 2 });
});

test("entries are stored under the same keys as in the released adapter", async () => {
  await with5({ namespace: "weather" }).set("paris", 5);
  await with6({ namespace: "weather" }).set("paris", 6);
  await with6().set("paris", 6);
  const entries = await cluster.stores[0]!.bucket(bucket).list();
  expect(entries.map(({ key }) => key)).toEqual(["/paris", "/weather::paris", "weather/weather:paris"]);
});
