import { createStorage } from "unstorage";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { adaptedBucket, allEntries, watchAll } from "./adapted-bucket.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { type TestCluster, testCluster } from "../../testing.ts";
import tabring from "../../unstorage.ts";

let cluster: TestCluster;
beforeAll(async () => void (cluster = await testCluster()));
afterAll(() => cluster.close());

function devices(bucket: string) {
  const at = (index: number) => createStorage({ driver: tabring({ store: cluster.stores[index]!, bucket }) });
  return [at(0), at(1)] as const;
}

test("values and bytes reach another device unchanged", async () => {
  const [hers, his] = devices("values");
  for (const value of ["", 0, null, { list: [1, "é"] }]) {
    await hers.setItem("item", value);
    expect([await his.hasItem("item"), await his.getItem("item")]).toEqual([true, value]);
  }
  await hers.setItemRaw("photo", Uint8Array.of(0, 255));
  expect([...(await his.getItemRaw<Uint8Array>("photo"))!]).toEqual([0, 255]);
  expect(Number((await his.getMeta("photo")).mtime)).toBeGreaterThan(Number((await his.getMeta("item")).mtime));
});

test("keys are listed by their base, and clear leaves other buckets alone", async () => {
  const [[hers, his], [other]] = [devices("keys"), devices("keys-2")];
  for (const key of ["menu:cafe\u0301", "menu:tea", "menus"]) await hers.setItem(key, 1);
  await other.setItem("kept", 1);
  expect(await his.getKeys("menu")).toEqual(["menu:cafe\u0301", "menu:tea"]);
  await his.clear();
  expect([await hers.getKeys(), await other.getKeys()]).toEqual([[], ["kept"]]);
});

test("watch reports each change of any device once, expiry too, until the storage is disposed", async () => {
  const [hers, his] = devices("watched");
  const events: string[] = [];
  await hers.setItem("old", 1);
  await his.watch((event, key) => events.push(`${event} ${key}`));
  for (const call of [
    () => his.setItem("own", 1),
    () => hers.removeItem("old"),
    () => hers.setItem("brief", 1, { ttl: 1 }),
    () => his.dispose(),
    () => hers.setItem("late", 1),
  ]) {
    await call();
    await cluster.pass(2_000);
  }
  expect(events).toEqual(["update own", "remove old", "update brief", "remove brief"]);
  expect(await his.getKeys()).toEqual(["late", "own"]);
});

test("a bucket of several pages is listed and watched in full", async () => {
  const bucket = await adaptedBucket<string>(cluster.stores[0]!, "pages");
  for (const key of "bcde") await bucket.put(key, key);
  expect((await allEntries(bucket, "", "reject", 2)).map(({ key }) => key)).toEqual([..."bcde"]);
  const events: string[] = [];
  const { loaded, stop } = watchAll(bucket, (event, key) => events.push(`${event} ${key}`), 2);
  await loaded;
  await bucket.put("a", "a");
  await bucket.put("e", "new");
  await bucket.delete("b");
  stop();
  expect(events).toEqual(["update a", "update e", "remove b"]);
});

test("a mounted driver lists, limits the depth, clears and batches below its mount point", async () => {
  const storage = createStorage().mount("shared", tabring({ store: cluster.stores[0]!, bucket: "mounted" }));
  await storage.setItem("local", 0);
  await storage.setItems(["shared:a", "shared:deep:b"].map((key) => ({ key, value: key })));
  await storage.setItems([{ key: "shared:brief", value: 1, options: { ttl: 1 } }]);
  await storage.setMeta("shared:a", { by: "ada" });
  await cluster.pass(2_000);
  expect(await storage.getKeys("shared", { maxDepth: 1 })).toEqual(["shared:a"]);
  expect(await storage.getKeys("shared:deep")).toEqual(["shared:deep:b"]);
  expect(await storage.getItems(["shared:a", "shared:brief"])).toMatchObject([{ value: "shared:a" }, { value: null }]);
  expect(await storage.getMeta("shared:a", { nativeOnly: false })).toMatchObject({ by: "ada" });
  await storage.removeItem("shared:a", { removeMeta: true });
  expect(await storage.getMeta("shared:a")).toEqual({});
  // As the manual warns, unstorage does not pass a base below the mount point to the driver.
  await storage.clear("shared:deep");
  expect(await storage.getKeys("shared")).toEqual(["shared:deep:b"]);
  await storage.clear("shared");
  expect(await storage.getKeys()).toEqual(["local"]);
});

test("a misspelt option or an unknown expiry is refused, and any other unknown option gets a warning", async () => {
  const [storage] = devices("unknown");
  await storage.setItem("key", "kept");
  for (const name of ["expiresMs", "TTL", "maxAge", "ex"]) {
    const options = { [name]: 1 };
    await expect(storage.setItem("key", "new", options)).rejects.toThrow(`has no option \`${name}\``);
    await expect(storage.setItems([{ key: "key", value: "new", options }])).rejects.toThrow(InvalidArgumentError);
  }
  expect(await storage.getItem("key")).toBe("kept");

  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  const options = { region: "east" };
  await storage.setItem("key", "new", options);
  await storage.getItem("key", options);
  await storage.hasItem("key", options);
  await storage.getMeta("key", options);
  await storage.removeItem("key", options);
  for (const call of ["getKeys", "clear"] as const) await storage[call]("", options);
  expect(warn.mock.calls.map(([text]) => /(\w+) ignores the option `region`/.exec(String(text))?.[1])).toEqual([
    "setItem",
    "getItem",
    "hasItem",
    "getMeta",
    "removeItem",
    "getKeys",
    "clear",
  ]);
});

test("invalid options throw InvalidArgumentError", async () => {
  for (const options of [undefined, {}, { store: "my-app" }, { store: cluster.stores[0], bucket: 1 }])
    expect(() => tabring(options as never)).toThrow(InvalidArgumentError);
  await expect(devices("wrong")[0].setItem("key", 1, { ttl: "soon" })).rejects.toThrow(InvalidArgumentError);
});

test("offline, clear deletes what it finds and rejects, and getKeys rejects, unless told otherwise", async () => {
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  warn.mockClear();
  const [bucket, store] = ["partial", cluster.stores[0]!];
  const open = (options = {}) => createStorage({ driver: tabring({ store, bucket, ...options }) });
  await open().setItem("known", 1);
  cluster.cut([0]);
  await cluster.pass(20_000);
  expect([await open({ incomplete: "accept" }).getKeys(), warn.mock.calls]).toEqual([["known"], []]);
  await expect(open().getKeys()).rejects.toMatchObject({ code: "incomplete-list" });
  await expect(open({ incomplete: "reject" }).getKeys()).rejects.toMatchObject({ code: "incomplete-list" });
  await expect(open().clear()).rejects.toMatchObject({ code: "incomplete-list" });
  expect(await open().getItem("known")).toBeNull();
  await open({ incomplete: "accept" }).clear();
  cluster.heal();
});
