import keyvTestSuite, { keyvIteratorTests } from "@keyv/test-suite";
import { Keyv } from "keyv";
import * as vitest from "vitest";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { keyvTabring } from "../../keyv.ts";
import { type TestCluster, testCluster } from "../../testing.ts";

const { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } = vitest;

let cluster: TestCluster;
beforeAll(async () => void (cluster = await testCluster()));
afterAll(() => cluster.close());

// Time passes for Keyv only when a test asks for it, so that no value expires because the machine is slow.
beforeEach(() => {
  const now = vi.spyOn(Date, "now").mockReturnValue(Date.now());
  vi.stubGlobal("setTimeout", (callback: () => void, ms = 0) => {
    now.mockReturnValue(Date.now() + ms);
    void cluster.pass(ms).then(callback);
  });
});
afterEach(async () => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
  // Some tests of the suite do not wait for their calls.
  await cluster.pass(100);
});

const adapter = (index = 0) => keyvTabring(Promise.resolve(cluster.stores[index]!));

describe("Keyv's own suite", () => keyvTestSuite(vitest, Keyv, adapter));
describe("Keyv's own suite for iterators", () => keyvIteratorTests(vitest, Keyv, adapter));

test("another device reads an entry until the store lets it expire", async () => {
  const [hers, his] = [new Keyv(adapter(0)), new Keyv(adapter(1))];
  await hers.set("weather", { sunny: true }, 5_000);
  expect(await his.get("weather")).toEqual({ sunny: true });
  await cluster.pass(5_000);
  expect(await his.get("weather")).toBeUndefined();
});

test("clear empties one namespace, even if keys have no namespace prefix", async () => {
  const all = ["a", "a/b", "a:b"].map((namespace) => new Keyv({ store: adapter(), namespace, useKeyPrefix: false }));
  for (const keyv of all) await keyv.set("key", keyv.namespace);
  await all[0]!.clear();
  expect(await Promise.all(all.map((keyv) => keyv.get<string>("key")))).toEqual([undefined, "a/b", "a:b"]);
});

test("calls for one key keep their order without waiting for each other", async () => {
  const store = adapter();
  await store.set("order", "old");
  const results = await Promise.all<unknown>([store.delete("order"), store.get("order"), store.set("order", "new")]);
  expect([results[0], results[1] === "old", await store.get("order")]).toEqual([true, false, "new"]);
});

test("a store that cannot open fails the calls, and invalid arguments throw immediately", async () => {
  const keyv = new Keyv({ store: keyvTabring(Promise.reject(new Error("no disk"))), throwOnErrors: true });
  await cluster.pass(1);
  await expect(keyv.get("key")).rejects.toThrow("no disk");
  expect(() => keyvTabring({ store: cluster.stores[0] } as never)).toThrow(InvalidArgumentError);
  expect(() => keyvTabring(cluster.stores[0]!, { name: "cache" } as never)).toThrow(InvalidArgumentError);
});

test.each([true, false])("a delete of a missing key leaves no tombstone (cache: %s)", async (cache) => {
  await using own = await testCluster(2);
  const phone = await own.add({ light: true, cache });
  expect(await keyvTabring(phone).delete("missing")).toBe(false);
  await own.pass(1_000);
  expect([phone.unspread.current, (await phone.get("keyv//missing")).siblings]).toEqual([0, []]);
});

test("calls on a silent link are on the device at once, and survive a reload in their order", async () => {
  await using own = await testCluster(2);
  const phone = await own.add({ light: true, cache: true });
  const store = keyvTabring(phone);
  await Promise.all([store.set("gone", "old"), store.set("again", "old")]);
  own.cut([2]);
  const calls = Promise.allSettled([store.delete("gone"), store.delete("again"), store.set("again", "new")]);
  await Promise.resolve();
  expect(phone.unspread.current).toBe(3);
  await Promise.all([own.restart(2), calls]);
  own.heal();
  await own.pass(20_000);
  expect(await keyvTabring(own.stores[0]!).getMany!(["gone", "again"])).toEqual([undefined, "new"]);
});
