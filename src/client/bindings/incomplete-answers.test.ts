/** Tests that no binding takes a key for missing because a slow or offline device has not received it. */

import { DbClient, collectionOptions } from "@tanstack/db";
import { Keyv } from "keyv";
import { createStorage } from "unstorage";
import { expect, onTestFinished, test } from "vitest";
import type { Live } from "../api.ts";
import { files } from "../../files.ts";
import { keyvTabring } from "../../keyv.ts";
import { guestRoom, notes, subscribed } from "../store/buckets/testing/guest-room.ts";
import { tabringCollectionOptions } from "../../tanstack-db.ts";
import { testCluster } from "../../testing.ts";
import tabring from "../../unstorage.ts";
import { adaptedBucket, watchAll } from "./adapted-bucket.ts";
import { liveQuery } from "./live-query.ts";
import { type Expense, amounts, expense, expensesOf, loaded, saved } from "./tanstack/testing/expense-collections.ts";

const ROLE = { write: ["notes/", "photos/", "expenses/", "keyv/", "unstorage/"], tables: { read: ["books"] } };
const INCOMPLETE = { code: "incomplete-list" };

async function firstOf<Value>(live: Live<Value>): Promise<[Value, string] | undefined> {
  for await (const value of live) return [value, live.state];
  return undefined;
}

/** A device that has opened a second ago, and has no link yet. Everything was written in its absence. */
async function returning(kind: "member" | "guest") {
  const cluster = await testCluster(kind === "member" ? 2 : 1, { servers: 1 });
  onTestFinished(() => cluster.close());
  const server = cluster.stores[0]!;
  await server.setRole("user", ROLE);
  await server.setTable("books", { partition: "shelf" });
  if (kind === "guest") await cluster.add({ grant: await server.grant({ role: "user", expiresMs: 3_600_000 }) });
  await cluster.stores[1]!.close();
  await cluster.pass(10_000);
  await server.bucket("unstorage").put("a", "1");
  await server.bucket("expenses").put("a/1", expense("a/1"));
  await server.table("books").put({ shelf: "a" });
  await files(server, "photos").put("cat", new Blob(["cat"]));
  cluster.cut([1]);
  return { cluster, store: await cluster.restart(1) };
}

test.each(["member", "guest"] as const)("a %s's bindings wait for a first link that takes 3.5 s", async (kind) => {
  const { cluster, store } = await returning(kind);
  const [storage, photos] = [createStorage({ driver: tabring({ store }) }), files(store, "photos")];
  const expenses = expensesOf(store);
  const answers = Promise.all([
    storage.hasItem("a"),
    storage.getKeys(),
    photos.versions("cat").then(({ length }) => length),
    photos.list().then(({ length }) => length),
    expenses.preload().then(() => expenses.size),
    firstOf(store.bucket("unstorage").live("a")),
    firstOf(liveQuery(store, "books", "a")),
  ]);
  await cluster.pass(2_500);
  cluster.heal();
  await cluster.pass(5_000);
  expect(await answers).toEqual([true, ["a"], 1, 1, 1, ["1", "live"], [[{ shelf: "a" }], "live"]]);
});

test("a member that gets no link stops waiting, and says that its answers are incomplete", async () => {
  const { cluster, store } = await returning("member");
  const live = subscribed(notes(store).live());
  const answers = Promise.all([notes(store).get("a"), files(store, "photos").versions("cat")]);
  await cluster.pass(5_000);
  const [got, versions] = await answers;
  expect([live.state, got.reached, versions, versions.complete]).toEqual(["offline", false, [], false]);
});

test.each(["photos", "f\u00f3tos"])("offline, %s says that a file is missing only if it knows that", async (name) => {
  const { ada, member, disconnect, reconnect } = await guestRoom({ write: [`${name}/`] });
  const photos = files(ada, name);
  await files(member, name).put("unseen", new Blob(["cat"]));
  await files(ada, name.normalize("NFD")).put("own", new Blob(["dog"]));
  await photos.put("deleted", new Blob(["cow"]));
  await photos.delete("deleted");
  await disconnect();
  await expect(photos.get("unseen")).rejects.toMatchObject({ code: "missing-chunk", mayNotExist: true });
  expect([await photos.get("deleted"), (await photos.get("own"))?.size]).toEqual([undefined, 3]);
  expect((await photos.versions("unseen")).complete).toBe(false);
  await reconnect();
  expect([await photos.get("none"), (await photos.versions("none")).complete]).toEqual([undefined, true]);
});

test("offline, the adapters reject a miss that nobody has confirmed, unless told to accept it", async () => {
  const { ada: store, warn, disconnect } = await guestRoom(ROLE);
  const open = (options = {}) => ({
    storage: createStorage({ driver: tabring({ store, ...options }) }),
    keyv: new Keyv({ store: keyvTabring(store, options), throwOnErrors: true }),
  });
  const [strict, lenient] = [open(), open({ incomplete: "accept" })];
  expect([await strict.storage.hasItem("none"), await strict.keyv.has("none")]).toEqual([false, false]);
  await strict.storage.setItem("removed", 1);
  await disconnect();
  await strict.storage.removeItem("removed");
  expect(await strict.storage.hasItem("removed")).toBe(false);
  await expect(strict.storage.hasItem("a")).rejects.toMatchObject(INCOMPLETE);
  await expect(strict.storage.getItem("a")).rejects.toMatchObject(INCOMPLETE);
  await expect(strict.storage.getMeta("a")).rejects.toMatchObject(INCOMPLETE);
  await expect(strict.keyv.has("a")).rejects.toMatchObject(INCOMPLETE);
  await expect(strict.keyv.hasMany(["a"])).rejects.toMatchObject(INCOMPLETE);
  warn.mockClear();
  expect([await lenient.storage.hasItem("a"), await lenient.keyv.has("a"), warn.mock.calls]).toEqual([
    false,
    false,
    [],
  ]);
});

test("a watch reports an offline removal, but no removals when the user signs out", async () => {
  const { ada, cluster, disconnect } = await guestRoom(ROLE);
  const storage = createStorage({ driver: tabring({ store: ada }) });
  for (const key of "ab") await storage.setItem(key, 1);
  const events: string[] = [];
  await storage.watch((event, key) => events.push(`${event} ${key}`));
  await disconnect();
  await storage.removeItem("a");
  await ada.signOut({ discardUnsent: true });
  await cluster.pass(100);
  expect(events).toEqual(["remove a"]);
});

test("a watch reports no removals for a page that cannot be loaded", async () => {
  const { cluster, member } = await guestRoom(ROLE);
  await notes(member).putMany([..."bcdefghijklm"].map((key) => [key, key] as const));
  const bucket = await adaptedBucket<string>(await cluster.add({ light: true, cache: false }), "notes");
  const events: string[] = [];
  const { loaded: isLoaded, stop } = watchAll(bucket, (event, key) => events.push(`${event} ${key}`), 2);
  onTestFinished(stop);
  await Promise.all([isLoaded, cluster.pass(1_000)]);
  cluster.cut([2]);
  await cluster.pass(20_000);
  // The pending write moves the end of the first page, so that all later pages have to be followed anew.
  void bucket.put("a", "a", { timeoutMs: 60_000 }).catch(() => undefined);
  await cluster.pass(20_000);
  expect(events.filter((event) => event !== "update a" && event !== "remove a")).toEqual([]);
});

test("a collection keeps the rows of a prefix that it reads offline, until a complete list lacks them", async () => {
  const { cluster, member, grant, disconnect, reconnect } = await guestRoom(ROLE);
  await member.bucket("expenses").putMany(["a/1", "b/1", "b/2"].map((key) => [key, expense(key)] as const));
  const expenses = await loaded(await cluster.add({ grant, cache: false }), { prefix: ["a/", "b/"], followsMax: 1 });
  await disconnect();
  await member.bucket("expenses").delete("b/2");
  await Promise.all([expenses.utils.refresh(), cluster.pass(20_000)]);
  expect([expenses.size, expenses.utils.status.current.state]).toEqual([3, "offline"]);
  await reconnect();
  expect(amounts(expenses)).toEqual({ "a/1": 1, "b/1": 1 });
});

test("a collection keeps the rows of a server's rendering offline, until they are deleted", async () => {
  const { ada, cluster, member, disconnect, reconnect } = await guestRoom(ROLE);
  await member.bucket("expenses").putMany(["a/1", "a/2"].map((key) => [key, expense(key)] as const));
  await disconnect();
  const client = new DbClient();
  const rows = ["a/1", "a/2", "a/gone"].map((key) => ({ key, value: expense(key) }));
  client.hydrate({ collections: [{ collectionId: "expenses", rows }] });
  const getKey = ({ group, id }: Expense) => `${group}/${id}`;
  const options = () => tabringCollectionOptions({ id: "expenses", store: ada, bucket: "expenses", getKey });
  const expenses = client.collection(collectionOptions("expenses", options));
  onTestFinished(() => expenses.cleanup());
  const keys = () => [...expenses.keys()].toSorted();
  await Promise.all([expenses.preload(), cluster.pass(6_000)]);
  expect([keys(), expenses.utils.status.current.state]).toEqual([["a/1", "a/2", "a/gone"], "offline"]);
  await saved(expenses.delete("a/2"));
  expect(keys()).toEqual(["a/1", "a/gone"]);
  await reconnect();
  expect(keys()).toEqual(["a/1"]);
});
