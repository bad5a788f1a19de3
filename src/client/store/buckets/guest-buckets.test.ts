/** Tests the bucket calls of guests against real members: rights, operation ids, actors and authors. */

import { Keyv } from "keyv";
import { createStorage } from "unstorage";
import { describe, expect, test, vi } from "vitest";
import type { Siblings, Store } from "../../api.ts";
import { OperationReusedError } from "../../../base/errors.ts";
import { add, counter, including, setOf } from "../../../crdt.ts";
import { keyvTabring } from "../../../keyv.ts";
import tabring from "../../../unstorage.ts";
import { json } from "../json.ts";
import { READER, WRITER, denied, guestRoom, notes, subscribed } from "./testing/guest-room.ts";
import { bucketOptions } from "../call-options.ts";
import { VersionReader, mergeOf } from "./versions.ts";

const first = <Value>(values: AsyncIterable<Value>) => values[Symbol.asyncIterator]().next();
const operation = "ab".repeat(16);

describe("calls", () => {
  test.each([undefined, { codec: json<string>() }])("all calls work within the role (options %#)", async (options) => {
    const { ada } = await guestRoom();
    const bucket = ada.bucket<string>("notes", options);
    expect(await bucket.create("a", "tea")).toMatchObject({ created: true });
    expect(await bucket.create("a", "milk")).toMatchObject({ created: false });
    await bucket.update("a", (old) => `${old}!`);
    await bucket.put("b", "gone");
    await bucket.delete("b");
    expect(await bucket.list()).toMatchObject([{ key: "a", value: "tea!", conflict: false }]);
    expect(await first(bucket.watch("a"))).toMatchObject({ value: { value: "tea!" } });
  });

  test.each(["online", "offline"])(
    "%s, calls outside the role fail without showing or queueing anything",
    async (state) => {
      const { ada, member, setRole, disconnect } = await guestRoom();
      await notes(member).put("a", "cached");
      await notes(ada).get("a");
      await setRole({ read: ["class/"] });
      if (state === "offline") await disconnect();
      const [readable, hidden, change, listener] = [
        ada.bucket("class"),
        notes(ada),
        vi.fn<() => number>(),
        vi.fn<() => void>(),
      ];
      readable.live("a").subscribe(listener);
      for (const call of [
        () => readable.put("a", 1),
        () => readable.delete("a"),
        () => readable.create("a", 1),
        () => readable.update("a", change),
      ])
        await expect(call()).rejects.toMatchObject(
          denied("rights", { action: "write", target: "class/a", role: "pupil" }),
        );
      for (const call of [() => hidden.get("a"), () => first(hidden.watch("a")), () => first(hidden.live("a"))])
        await expect(call()).rejects.toMatchObject(denied("rights", { action: "read" }));
      await expect(hidden.list()).rejects.toMatchObject(denied("rights", { action: "list", allowed: ["class/"] }));
      expect(change).not.toHaveBeenCalled();
      expect(listener).not.toHaveBeenCalledWith(1);
      expect(ada.unspread.current).toBe(0);
    },
  );

  test.each(["NFC", "NFD"])("a pattern in %s allows a key however its accent is typed", async (form) => {
    const { ada, cluster } = await guestRoom({ write: ["notes/café/".normalize(form)] });
    const live = subscribed(notes(ada).live("café/a"));
    await notes(ada).put("café/a", "tea");
    await notes(ada).update("café/a".normalize("NFD"), (old) => `${old}!`);
    await cluster.pass(500);
    expect([live.current, live.state, live.error]).toEqual(["tea!", "live", undefined]);
    expect(await notes(ada).list({ prefix: "café/" })).toMatchObject([{ value: "tea!" }]);
  });

  test("calls made before the guest knows its role have the same results", async () => {
    const { cluster, issue, disconnect, reconnect } = await guestRoom({ write: ["notes/café"] });
    let visits = 0;
    await cluster.add({ grant: () => issue({ user: `user-${visits++}` }) });
    await disconnect();
    const guest = await cluster.restart(2);
    expect(guest.can("write", "notes/café")).toBe(false);
    const calls = Promise.allSettled([
      notes(guest).put("café", "tea"),
      notes(guest).put("other", "tea"),
      notes(guest).list(),
    ]);
    await reconnect();
    expect(await calls).toMatchObject([
      { value: { reached: true } },
      { reason: denied("rights", { action: "write" }) },
      { reason: denied("rights", { action: "list" }) },
    ]);
  });

  test("only a guest that may write a key deletes its expired value, and the key can be created again", async () => {
    const { ada, member, cluster } = await guestRoom();
    const traced: string[] = [];
    member.on("trace", ({ note }) => void traced.push(note.what));
    for (const name of ["class", "notes"]) await member.bucket(name).put("a", "old", { expiresMs: 100 });
    await cluster.pass(500);
    for (const name of ["class", "notes"]) expect((await ada.bucket(name).get("a")).value).toBeUndefined();
    await cluster.pass(500);
    expect(traced).not.toContain("guest-denied");
    expect((await member.get("notes/a")).siblings).toMatchObject([{ value: null, author: ada.status.person }]);
    expect(await notes(member).create("a", "new")).toMatchObject({ created: true });
  });

  test("counters and sets merge the offline changes of guests", async () => {
    const { ada, member, cluster, grant, disconnect, reconnect } = await guestRoom();
    const stores = [member, ada, await cluster.add({ grant })];
    await disconnect();
    for (const [i, store] of stores.entries()) {
      await store.bucket("notes", counter()).update("count", add(1));
      await store.bucket("notes", setOf<number>()).update("set", including(i));
    }
    await reconnect();
    expect((await ada.bucket("notes", counter()).get("count")).value?.total).toBe(3);
    expect((await ada.bucket("notes", setOf()).get("set")).value).toEqual(new Set([0, 1, 2]));
  });

  test("Keyv and unstorage work within the role, and a lost right is not reported as removals", async () => {
    const role = { write: ["keyv/{self}/", "unstorage/"] };
    const { ada, member, setRole } = await guestRoom(role);
    const keyv = new Keyv({ store: keyvTabring(ada, { bucket: `keyv/${ada.status.person}` }) });
    await keyv.set("a", 1);
    expect(await keyv.get("a")).toBe(1);
    await ada.put(`keyv/${ada.status.person}/keyv/bad`, Uint8Array.of(123));
    await keyv.clear();
    expect((await member.bucket("keyv").list()).unreadable).toEqual([]);
    expect(await keyv.get("a")).toBeUndefined();
    await expect(keyvTabring(ada).set("a", 1)).rejects.toMatchObject(denied("rights"));

    const open = (store: Store) => createStorage({ driver: tabring({ store }) });
    const changed = vi.fn<() => void>();
    await open(ada).setItem("a", 1);
    await open(ada).watch(changed);
    await setRole({});
    await expect(open(ada).watch(changed)).rejects.toMatchObject(denied("rights"));
    await open(member).setItem("b", 2);
    await setRole(role);
    expect(changed.mock.calls).toEqual([["update", "b"]]);
  });
});

describe("operation ids and actors", () => {
  test("after a reload a retry counts once, and another write with its id is rejected", async () => {
    const { ada, cluster, grant } = await guestRoom();
    const count = (store: Store, by: number) => store.bucket("notes", counter()).update("n", add(by), { operation });
    const writeAll = async (store: Store) => {
      await notes(store).put("put", "tea", { operation });
      expect(await notes(store).create("new", "tea", { operation })).toMatchObject({ created: true, siblings: 1 });
      expect((await count(store, 1)).value.total).toBe(1);
    };
    await writeAll(ada);
    const again = await cluster.restart(1);
    await expect(count(again, 2)).rejects.toThrow(OperationReusedError);
    for (const key of ["put", "new", "n"])
      for (const call of ["put", "create"] as const)
        await expect(notes(again)[call](key, "milk", { operation })).rejects.toThrow(OperationReusedError);
    await writeAll(again);
    // Another person's id is a different operation.
    expect((await count(await cluster.add({ grant }), 1)).value.total).toBe(2);
  });

  test("equal initial values of different people count once, and never hide an earlier edit", async () => {
    const { ada, member, cluster, grant, disconnect, reconnect } = await guestRoom();
    const bob = await cluster.add({ grant });
    await disconnect();
    await notes(member).put("edited", "edit");
    await cluster.pass(100);
    for (const store of [member, ada, bob])
      for (const key of ["edited", "same"]) await notes(store).create(key, "initial");
    await reconnect();
    expect(await notes(member).list()).toMatchObject([{ value: "edit" }, { value: "initial", conflict: false }]);
    expect((await member.bucket("notes", { codec: json() }).get("same")).values).toEqual(["initial"]);
  });

  test.each(["keep", "fail"] as const)(
    "racing updates with offline: %s all count, and add one actor per guest",
    async (offline) => {
      const { ada, member, cluster, grant } = await guestRoom(WRITER, 3);
      const guests = [ada, await cluster.add({ grant }), await cluster.add({ grant, cache: false })];
      const increment = vi.fn<(old?: number) => number>((old = 0) => old + 1);
      for (let round = 0; round < 8; round++)
        await Promise.all(guests.map((guest) => guest.bucket<number>("notes", { offline }).update("n", increment)));
      const { values, clock } = await member.bucket("notes").get("n");
      expect(increment.mock.calls.length).toBeGreaterThan(24);
      expect([values, clock.length]).toEqual([[24], 3]);
    },
  );

  test("puts and deletes keep one actor, online, offline and next to another writer's siblings", async () => {
    const { ada, member, disconnect, reconnect } = await guestRoom();
    for (const next of [disconnect, reconnect, disconnect, reconnect]) {
      await notes(ada).delete("a");
      await notes(member).put("a", "theirs");
      for (const text of "abc") await notes(ada).put("a", text);
      await next();
    }
    expect((await member.get("notes/a")).clock.filter(({ actor }) => member.personOf(actor))).toHaveLength(1);
  });
});

describe("live values and lists", () => {
  test("report a lost right, resume when it returns, and report a revocation", async () => {
    const { ada, member, cluster, setRole, warn } = await guestRoom(READER);
    await notes(member).put("a", "tea");
    const [value, list] = [subscribed(notes(ada).live("a")), subscribed(notes(ada).live({ limit: 5 }))];
    const watching = notes(ada).watch("a")[Symbol.asyncIterator]();
    await watching.next();
    const next = watching.next().catch((error: unknown) => error);
    await setRole({});
    expect(await next).toMatchObject(denied("rights"));
    expect([value.current, value.state, list.current, list.state]).toEqual([undefined, "offline", [], "offline"]);
    expect([value.error, list.error]).toMatchObject([denied("rights"), denied("rights")]);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("AccessError"));
    await notes(member).put("a", "milk");
    await setRole(READER);
    expect([value.current, value.state, value.error, list.error]).toEqual(["milk", "live", undefined, undefined]);
    expect(list.current).toMatchObject([{ value: "milk" }]);
    await member.revoke({ person: ada.status.person! });
    await cluster.pass(500);
    expect([value.error, list.error, list.current]).toMatchObject([denied("revoked"), denied("revoked"), []]);
  });

  test("narrower ones continue when the list that served them is no longer allowed", async () => {
    const { ada, member, cluster, setRole } = await guestRoom(READER);
    const all = subscribed(notes(ada).live());
    const [value, part] = [subscribed(notes(ada).live("a")), subscribed(notes(ada).live({ prefix: "x/" }))];
    await notes(member).put("x/1", "before");
    await setRole({ read: ["notes/a", "notes/x/"] });
    for (const key of ["a", "x/2"]) await notes(member).put(key, "after");
    await cluster.pass(500);
    expect([all.error, value.current, part.current]).toMatchObject([
      denied("rights"),
      "after",
      [{ key: "x/1" }, { key: "x/2" }],
    ]);
  });

  test("the follow limit is named, ignores finished lists, and lifts when another subscriber leaves", async () => {
    const { ada, cluster } = await guestRoom({ ...READER, limits: { follows: 1 } });
    for (const prefix of "abcde") expect((await notes(ada).list({ prefix })).complete).toBe(true);
    const stop = notes(ada)
      .live("a")
      .subscribe(() => undefined);
    const second = subscribed(notes(ada).live("b"));
    expect(second.error).toMatchObject(denied("limit"));
    await expect(notes(ada).list()).rejects.toThrow("limits.follows");
    stop();
    await cluster.pass(500);
    expect([second.state, second.error]).toEqual(["live", undefined]);
  });

  test("a guest's undecodable value is omitted without an uncaught error, but a member's fails the list", async () => {
    const { ada, member, cluster } = await guestRoom();
    const [list, value] = [subscribed(notes(member).live()), subscribed(notes(member).live("bad"))];
    await ada.put("notes/bad", Uint8Array.of(123));
    const watched = first(notes(member).watch("bad"));
    await notes(ada).put("good", "tea");
    await cluster.pass(500);
    const listing = await notes(member).list({ limit: 1 });
    expect([listing, list.current]).toMatchObject([[{ key: "good" }], [{ key: "good" }]]);
    for (const { unreadable } of [listing, list]) expect(unreadable).toMatchObject([{ key: "bad" }]);
    expect([value.error?.name, list.error]).toEqual(["SyntaxError", undefined]);
    await notes(member).put("bad", "repaired");
    expect(await watched).toMatchObject({ value: { value: "repaired" } });
    expect([list.unreadable, value.error]).toEqual([[], undefined]);
    await member.put("class/bad", Uint8Array.of(123));
    await expect(member.bucket("class").list()).rejects.toThrow(SyntaxError);
  });
});

describe("authors", () => {
  test("reads, lists and live values name the guest until a member rewrites the value", async () => {
    const { ada, member, cluster } = await guestRoom();
    const author = ada.status.person;
    const [live, own] = [notes(member).live("a"), subscribed(notes(ada).live("a"))];
    const heard: unknown[] = [];
    live.subscribe((value) => void (value && heard.push(live.author)));
    const writing = notes(ada).put("a", "tea");
    expect(own.author).toBe(author);
    await writing;
    await cluster.pass(500);
    expect(await notes(member).get("a")).toMatchObject({ author, siblings: [{ author }] });
    expect(await notes(member).list()).toMatchObject([{ author }]);
    await notes(member).put("a", "tea");
    expect(await notes(member).get("a")).not.toHaveProperty("author");
    expect((await notes(member).list())[0]).not.toHaveProperty("author");
    expect([...new Set(heard)]).toEqual([author, undefined]);
  });

  test("the newest sibling keeps its own author, and a merge gets all authors but has none", async () => {
    const { ada, member, cluster, grant } = await guestRoom();
    const writers = { member, ada, bob: await cluster.add({ grant }) };
    for (const [name, store] of Object.entries(writers)) {
      await store.bucket("notes", { overwrites: "nothing" }).put("a", name);
      await cluster.pass(10);
    }
    expect(await notes(member).get("a")).toMatchObject({ value: "bob", author: writers.bob.status.person });
    const reconcile = (values: Siblings<string>) =>
      values
        .map((name, i) => `${name} ${values.authors![i]}`)
        .sort()
        .join();
    const value = `ada ${ada.status.person},bob ${writers.bob.status.person},member undefined`;
    const got = await member.bucket<string>("notes", { reconcile }).get("a");
    expect([got.value, got.author]).toEqual([value, undefined]);
    const rules = { policyOf: () => "merge:all" as const, mergeNamed: () => mergeOf(json<string>(), reconcile) };
    expect(
      new VersionReader(rules, "notes", bucketOptions({ codec: json() }), undefined).read("notes/a", got.siblings)
        .value,
    ).toBe(value);
  });

  test("a member's cached write is not attributed to the guest whose version it replaced unseen", async () => {
    const { ada, member, cluster } = await guestRoom();
    await notes(ada).put("a", "guest");
    await cluster.pass(10);
    await member.bucket("notes", { overwrites: "nothing", policy: "last-write-wins" }).put("a", "member");
    const live = subscribed(notes(member).live("a"));
    expect([live.current, live.author]).toEqual(["member", undefined]);
  });
});
