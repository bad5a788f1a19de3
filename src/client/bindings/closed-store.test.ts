/** Tests that no binding calls an edit saved, or keeps showing it, if its store has closed or has refused it. */

import { Keyv } from "keyv";
import { createStorage } from "unstorage";
import { expect, test } from "vitest";
import type { Store } from "../api.ts";
import { add, counter, record } from "../../crdt.ts";
import { files } from "../../files.ts";
import { keyvTabring } from "../../keyv.ts";
import { denied, guestRoom, notes, subscribed } from "../store/buckets/testing/guest-room.ts";
import tabring from "../../unstorage.ts";
import { EditedValue } from "./edited-value.ts";
import { expense, loaded, saved } from "./tanstack/testing/expense-collections.ts";

const ROLE = { write: ["notes/", "photos/", "expenses/", "keyv/", "unstorage/"] };
type Room = Awaited<ReturnType<typeof guestRoom>>;

async function signedIn({ cluster, issue }: Room, cache = true) {
  let grant: Awaited<ReturnType<Room["issue"]>> | null = await issue({ user: "bob" });
  const store = await cluster.add({ grant: () => grant, cache });
  const close = async () => {
    grant = null;
    await store.renewGrant().catch(() => undefined);
  };
  return { store, close };
}

const CLOSINGS = {
  "the login returns null": signedIn,
  "another tab signs out": async (room: Room) => {
    const { store } = await signedIn(room);
    const sameBrowserAs = room.cluster.stores.indexOf(store);
    const tab = await room.cluster.add({ grant: () => room.issue({ user: "bob" }), sameBrowserAs });
    return { store, close: () => tab.signOut({ discardUnsent: true }) };
  },
};

/** Opens every binding. `write` makes one edit through each, and resolves with the code of each one's error. */
async function bindingsOf(store: Store) {
  const edited = new EditedValue<string>(store, "notes", "a", new Set());
  subscribed(edited.shown);
  const [expenses, photos] = [await loaded(store), files(store, "photos")];
  const keyv = new Keyv({ store: keyvTabring(store), throwOnErrors: true });
  const storage = createStorage({ driver: tabring({ store }) });
  const write = async () => {
    const outcomes = await Promise.allSettled([
      edited.edit("new"),
      saved(expenses.insert(expense("a/1"))),
      photos.put("cat", new Blob(["cat"])),
      photos.delete("dog"),
      keyv.set("a", 1),
      keyv.delete("b"),
      storage.setItem("a", 1),
      storage.removeItem("b"),
      store.bucket("notes", record()).put("record", { a: 1 }),
      store.bucket("notes", counter()).update("counter", add(1)),
    ]);
    return outcomes.map((each) => (each.status === "rejected" ? (each.reason as { code: string }).code : "saved"));
  };
  return { edited, expenses, photos: subscribed(photos.live()), storage, write };
}

test.each(Object.entries(CLOSINGS))("when %s, edits in flight and later edits reject", async (_, open) => {
  const room = await guestRoom(ROLE);
  const { store, close } = await open(room);
  const { edited, expenses, photos, write } = await bindingsOf(store);
  store.faults.addLatency(60_000);
  const inFlight = write();
  await room.cluster.pass(200);
  await close();
  await room.cluster.pass(100);
  expect(new Set([...(await inFlight), ...(await write())])).toEqual(new Set(["not-ready"]));
  expect([edited.shown.current, expenses.size, photos.current]).toEqual([undefined, 0, []]);
  expect(expenses.utils.status.current).toMatchObject({ state: "offline", errors: [{ code: "not-ready" }] });
  expect(store.unspread.state).toBe("offline");
});

test("a removed member's bindings reject edits and a new watch, and say why", async () => {
  const { cluster, member } = await guestRoom(ROLE, 3);
  const store = cluster.stores[2]!;
  await notes(member).put("a", "old");
  const { edited, expenses, storage, write } = await bindingsOf(store);
  cluster.cut([2]);
  await cluster.pass(30_000);
  await member.remove(store.status.node);
  cluster.heal();
  await cluster.pass(30_000);
  expect(new Set(await write())).toEqual(new Set(["departed"]));
  expect([edited.shown.current, expenses.size, store.unspread.state]).toEqual(["old", 0, "offline"]);
  expect(expenses.utils.status.current.errors).toMatchObject([{ code: "departed" }]);
  await expect(storage.watch(() => undefined)).rejects.toMatchObject({ code: "departed" });
});

test("a file's delete that is interrupted by closing the store does not blame the disk", async () => {
  const { ada, cluster } = await guestRoom(ROLE);
  ada.faults.addLatency(60_000);
  const deleting = files(ada, "photos")
    .delete("dog")
    .catch((error: unknown) => error);
  await cluster.pass(200);
  await ada.close();
  expect(await deleting).toMatchObject({ code: "not-ready" });
});

test("without an outbox, an edit that is in flight when the store closes is no longer shown", async () => {
  const { cluster, member } = await guestRoom(ROLE);
  await notes(member).put("a", "old");
  const store = await cluster.add({ light: true, cache: false });
  const { shown, edit } = new EditedValue<string>(store, "notes", "a", new Set());
  const list = subscribed(notes(store).live());
  subscribed(shown);
  await cluster.pass(500);
  store.faults.addLatency(60_000);
  const saving = edit("new").catch((error: unknown) => error);
  await cluster.pass(100);
  expect([list.current[0]!.value, store.unspread.current]).toEqual(["new", 1]);
  await store.close();
  expect([await saving, shown.current, list.current[0]!.value]).toMatchObject([{ code: "not-ready" }, "old", "old"]);
});

test("a file that is listed but not saved when the store closes leaves the list", async () => {
  const { ada, cluster } = await guestRoom(ROLE);
  const list = subscribed(files(ada, "photos").live());
  const arrayBuffer = () => new Promise(() => undefined);
  const unreadable = { size: 3, type: "", arrayBuffer, slice: () => ({ arrayBuffer }) };
  void files(ada, "photos")
    .put("cat", unreadable as unknown as Blob)
    .catch(() => undefined);
  await cluster.pass(500);
  expect(list.current).toHaveLength(1);
  await ada.close();
  expect(list.current).toEqual([]);
});

test("a refused edit is no longer shown while an earlier one is still being saved", async () => {
  const { ada, cluster } = await guestRoom(ROLE);
  const { shown, edit } = new EditedValue<string>(ada, "notes", "a", new Set());
  subscribed(shown);
  await cluster.pass(500);
  ada.faults.addLatency(500);
  const first = edit("short");
  await expect(edit("long".repeat(300_000))).rejects.toMatchObject({ code: "value-too-large" });
  expect([shown.current, ada.unspread.current]).toEqual(["short", 1]);
  await first;
});

test("retrying a collection's refused row after a sign-out rejects", async () => {
  const room = await guestRoom({ read: ["expenses/"] });
  const { store, close } = await signedIn(room);
  const expenses = await loaded(store);
  await expect(saved(expenses.insert(expense("a/1")))).rejects.toMatchObject(denied("rights"));
  const [refused] = expenses.utils.refusedWrites.current;
  await close();
  await expect(refused!.retry()).rejects.toMatchObject({ code: "not-ready" });
});

test("Keyv reports a failed read as an error event, and a failed write as false", async () => {
  const { ada } = await guestRoom(ROLE);
  const keyv = new Keyv({ store: keyvTabring(ada) });
  const errors: unknown[] = [];
  keyv.on("error", (error) => errors.push(error));
  await ada.close();
  expect([await keyv.get("a"), await keyv.set("a", 1)]).toEqual([undefined, false]);
  expect(errors).toMatchObject([{ code: "not-ready" }, { code: "not-ready" }]);
});

test("writes beyond a guest's rate limit are saved when their calls resolve", async () => {
  const { ada, member, cluster } = await guestRoom({ ...ROLE, limits: { requestsPerSecond: 5 } });
  const [keyv, storage] = [new Keyv({ store: keyvTabring(ada) }), createStorage({ driver: tabring({ store: ada }) })];
  const keys = [..."abcdefghijklmnop"];
  const writing = Promise.all(
    keys.flatMap((key) => [
      keyv.set(key, 1),
      storage.setItem(key, 1).then(() => true),
      new EditedValue(ada, "notes", key, new Set()).edit("tea").then(() => true),
    ]),
  );
  await cluster.pass(60_000);
  expect(new Set(await writing)).toEqual(new Set([true]));
  for (const name of ["keyv", "unstorage", "notes"]) expect(await member.bucket(name).list()).toHaveLength(keys.length);
});

test("over the limit of follows, edits are saved, and the bindings load once there is room", async () => {
  const { ada, member, cluster } = await guestRoom({ ...ROLE, limits: { follows: 1 } });
  const makeRoom = notes(ada)
    .live("other")
    .subscribe(() => undefined);
  const { shown, edit } = new EditedValue<string>(ada, "notes", "a", new Set());
  const stop = shown.subscribe(() => undefined);
  const expenses = await loaded(ada);
  await Promise.all([edit("tea"), saved(expenses.insert(expense("a/1")))]);
  expect([(await notes(member).get("a")).value, shown.state]).toEqual(["tea", "offline"]);
  expect(expenses.utils.status.current).toMatchObject({ state: "offline", errors: [denied("limit")] });
  makeRoom();
  await cluster.pass(1_000);
  expect([shown.current, shown.state]).toEqual(["tea", "live"]);
  stop();
  await cluster.pass(1_000);
  expect([expenses.size, expenses.utils.status.current.state]).toEqual([1, "live"]);
});
