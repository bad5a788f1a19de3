/** Tests `signOut` with several people and several tabs in one browser. */

import { expect, test } from "vitest";
import type { Store } from "../../api.ts";
import { liveQuery } from "../../bindings/live-query.ts";
import { files } from "../../../files.ts";
import { presence } from "../../../presence.ts";
import { READER, guestRoom, notes, subscribed } from "../buckets/testing/guest-room.ts";

const ROLE = { write: ["notes/", "photos/"], tables: { read: ["books"] }, presence: ["room"] };
const unsentWrites = (unsent: number, refused = 0) => ({ name: "UnsentWritesError", unsent, refused });

/** Store 1 is a shared link. Ada has stores 2 and 3 in the same browser, and Bob has store 4. */
async function sharedBrowser() {
  const room = await guestRoom(ROLE);
  const login = { isDown: false };
  const signIn = (user: string, cache = true) => {
    const grant = () => (login.isDown ? Promise.reject(new Error("offline")) : room.issue({ user }));
    return room.cluster.add({ grant, sameBrowserAs: 1, cache });
  };
  const [ada, second, bob] = [await signIn("ada"), await signIn("ada"), await signIn("bob")];
  return { ...room, link: room.ada, ada, second, bob, signIn, login };
}

test("signOut empties every kind of live value in all of the person's tabs, and in no other", async () => {
  const { ada, second, bob, member, cluster } = await sharedBrowser();
  await member.setTable("books", { partition: "shelf" });
  await member.table("books").put({ shelf: "a" });
  await notes(member).put("a", "tea");
  await files(member, "photos").put("cat", new Blob(["cat"]));
  presence(member, {}, "room");
  const livesOf = (store: Store) => [
    notes(store).live("a"),
    notes(store).live(),
    liveQuery(store, "books", "a"),
    files(store, "photos").live(),
    files(store, "photos").live("cat"),
    presence(store, {}, "room").others,
  ];
  const [heard, others] = [[] as unknown[], livesOf(bob).map(subscribed)];
  const lives = [ada, second].flatMap(livesOf);
  for (const [i, live] of lives.entries()) live.subscribe((value: unknown) => (heard[i] = value));
  const idle = notes(second).live({ limit: 1 });
  const stop = idle.subscribe(() => undefined);
  await cluster.pass(2_000);
  stop();
  const isEmpty = (value: unknown) => value === undefined || (value as []).length === 0;
  expect([...heard, idle.current].filter(isEmpty)).toEqual([]);

  await ada.signOut();
  await cluster.pass(100);
  const shown = [
    ...heard,
    ...[...lives, idle, subscribed(notes(ada).live({ prefix: "a" }))].map((live) => live.current),
  ];
  expect(shown.filter((value) => !isEmpty(value))).toEqual([]);
  expect(others.filter(({ current }) => isEmpty(current))).toEqual([]);
  expect([ada, second, bob].map(({ status }) => status.signedOut)).toEqual([true, true, undefined]);
  await expect(notes(second).get("a")).rejects.toThrow("signed out");
  await second.signOut();
});

test("signOut refuses while another tab's write is unsent, and waits for it when online", async () => {
  const { ada, second, member, cluster, disconnect, reconnect } = await sharedBrowser();
  await disconnect();
  await notes(second).put("a", "mine");
  await expect(ada.signOut()).rejects.toMatchObject(unsentWrites(1));
  expect((await notes(ada).get("a")).value).toBe("mine");
  await reconnect(0);
  while (ada.status.reachable === 0) await cluster.pass(10);
  await ada.signOut();
  expect((await notes(member).get("a")).value).toBe("mine");
});

test("signOut refuses while a write is refused, and discardUnsent removes it from every tab", async () => {
  const { ada, second, cluster, setRole, disconnect, reconnect } = await sharedBrowser();
  await disconnect();
  await notes(ada).put("a", "mine");
  await setRole(READER);
  await reconnect();
  await expect(ada.signOut()).rejects.toMatchObject(unsentWrites(0, 1));
  await expect(ada.signOut()).rejects.toThrow("Retry or discard each of `refusedWrites`, or pass");
  let heard = -1;
  second.refusedWrites.subscribe(({ length }) => (heard = length));
  await ada.signOut({ discardUnsent: true });
  await cluster.pass(100);
  expect([heard, ada.refusedWrites.current, (await cluster.restart(2)).refusedWrites.current]).toEqual([0, [], []]);
});

test("discardUnsent deletes the person's cache, outbox and login, and leaves other people's writes", async () => {
  const { link, ada, second, bob, member, cluster, login, disconnect, reconnect } = await sharedBrowser();
  await notes(member).put("read", "tea");
  await notes(bob).get("read");
  await disconnect();
  for (const [key, store] of Object.entries({ link, ada, second, bob })) await notes(store).put(key, key);
  await bob.signOut({ discardUnsent: true });
  expect([bob, ada, link].map(({ unspread }) => unspread.current)).toEqual([0, 2, 1]);
  login.isDown = true;
  await expect(cluster.restart(4)).rejects.toThrow("offline");
  login.isDown = false;
  await expect(notes(await cluster.restart(4)).get("read")).rejects.toMatchObject({ name: "NotReadyError" });
  await reconnect();
  expect((await notes(member).list()).map(({ key }) => key)).toEqual(["ada", "link", "read", "second"]);
});

test("a write that races with signOut in another tab is refused there or arrives later", async () => {
  for (let turns = 0; turns < 24; turns += 4) {
    const { ada, second, member, cluster, disconnect, reconnect } = await sharedBrowser();
    await disconnect();
    const leaving = ada.signOut().catch(() => undefined);
    for (let turn = 0; turn < turns; turn++) await Promise.resolve();
    const isOpen = second.status.state !== "closed";
    const [written] = await Promise.allSettled([notes(second).put("a", "mine"), leaving]);
    await cluster.restart(3);
    await reconnect(5_000);
    const { value } = await notes(member).get("a");
    expect(written.status === "fulfilled" ? value : "mine").toBe("mine");
    expect(isOpen || value === undefined).toBe(true);
  }
});

test("a tab without a cache checks and signs out the person's other tabs", async () => {
  const { ada, signIn, cluster } = await sharedBrowser();
  const bare = await signIn("ada", false);
  cluster.cut([0]);
  await notes(ada).put("a", "mine");
  await expect(bare.signOut({ timeoutMs: 100 })).rejects.toMatchObject(unsentWrites(1));
  await bare.signOut({ discardUnsent: true });
  expect([ada.status.signedOut, (await cluster.restart(2)).unspread.current]).toEqual([true, 0]);
});

test("a light client signs out like a guest, and a member or a closed store refuses", async () => {
  const { ada: guest, member, cluster, disconnect } = await guestRoom();
  const light = await cluster.add({ light: true, cache: true, sameBrowserAs: 1 });
  await disconnect();
  for (const store of [guest, light]) await notes(store).put("a", "mine");
  await expect(light.signOut()).rejects.toMatchObject(unsentWrites(1));
  await expect(light.signOut({ discard: true } as never)).rejects.toThrow("discard");
  await light.signOut({ discardUnsent: true });
  expect([(await cluster.restart(2)).unspread.current, guest.unspread.current]).toEqual([0, 1]);
  await expect(member.signOut()).rejects.toThrow("forgetCluster");
  await guest.close();
  await expect(guest.signOut({ discardUnsent: true })).rejects.toMatchObject({ name: "NotReadyError" });
});

test.each([null, "bob"])("a store is emptied, and keeps its outbox, when its login reports %s", async (next) => {
  const { cluster, issue, member, disconnect, reconnect } = await guestRoom();
  let user: string | null = "ada";
  const ada = await cluster.add({ grant: () => (user === null ? null : issue({ user, expiresMs: 60_000 })) });
  const live = subscribed(notes(ada).live());
  await disconnect();
  await notes(ada).put("a", "mine");
  user = next;
  await cluster.pass(30_000);
  expect([ada.status.signedOut, live.current]).toEqual([true, []]);
  await expect(ada.signOut()).rejects.toMatchObject(unsentWrites(1));
  await ada.signOut({ confirm: () => false });
  user = "ada";
  await cluster.restart(2);
  await reconnect();
  expect((await notes(member).get("a")).value).toBe("mine");
});
