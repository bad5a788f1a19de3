/** Tests `tabring/tanstack-db` with the real TanStack DB, against a member and its guests. */

import { createCollection, createLiveQueryCollection, createTransaction, eq, gt, sum } from "@tanstack/db";
import { useLiveQuery } from "@tanstack/react-db";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { describe, expect, expectTypeOf, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import type { Role, Store } from "../../api.ts";
import { conflictsOf, record, resolving } from "../../../crdt.ts";
import { newSealKey } from "../../../index.ts";
import { denied, guestRoom } from "../../store/buckets/testing/guest-room.ts";
import { tabringCollectionOptions } from "../../../tanstack-db.ts";
import {
  type Config,
  type Expense,
  type Expenses,
  ROLE,
  amounts,
  expense,
  expensesOf,
  loaded,
  ofScopes,
  saved,
  statesOf,
} from "./testing/expense-collections.ts";

const KINDS: [string, Config][] = [
  ["plain values", {}],
  ["records", { options: record<Expense>() }],
];
const OPEN: Role = { write: ["expenses/"], read: ["people/"] };
const stored = (store: Store) => store.bucket<unknown>("expenses");
const put = (store: Store, ...keys: string[]) => stored(store).putMany(keys.map((key) => [key, expense(key)] as const));
const manual = (...collections: Expenses[]) =>
  createTransaction({
    autoCommit: false,
    mutationFn: ({ transaction }) => Promise.all(collections.map(({ utils }) => utils.acceptMutations(transaction))),
  });

describe("queries", () => {
  async function report(store: Store) {
    const expenses = expensesOf(store);
    const getKey = (person: { id: string; name: string }) => person.id;
    const people = createCollection(tabringCollectionOptions({ store, bucket: "people", getKey }));
    const large = createLiveQueryCollection((q) =>
      q
        .from({ e: expenses })
        .leftJoin({ p: people }, ({ e, p }) => eq(e.$author, p.id))
        .where(({ e }) => gt(e.amount, 5))
        .orderBy(({ e }) => e.amount, "desc")
        .select(({ e, p }) => ({ amount: e.amount, name: p.name })),
    );
    const totals = createLiveQueryCollection((q) =>
      q
        .from({ e: expenses })
        .groupBy(({ e }) => e.group)
        .orderBy(({ e }) => e.group)
        .select(({ e }) => ({ group: e.group, total: sum(e.amount) })),
    );
    onTestFinished(async () => void (await Promise.all([large.cleanup(), totals.cleanup(), people.cleanup()])));
    const shown = () => [
      ...large.toArray.map(({ amount, name }) => `${name} ${amount}`),
      ...totals.toArray.map(({ group, total }) => `${group} = ${total}`),
    ];
    return { expenses, shown, loading: Promise.all([large.preload(), totals.preload()]) };
  }

  test("a filter, a sort, a join and a total are live across stores, and work offline after a reload", async () => {
    const { ada, member, cluster, disconnect, reconnect } = await guestRoom(OPEN);
    const id = ada.status.person!;
    await member.bucket("people").put(id, { id, name: "Ada" });
    const [here, there] = [await report(ada), await report(member)];
    await Promise.all([here.loading, there.loading]);
    await saved(here.expenses.insert([expense("a/1", 7), expense("a/2", 2), expense("b/1", 9)]));
    await cluster.pass(1_000);
    for (const { shown } of [here, there]) expect(shown()).toEqual(["Ada 9", "Ada 7", "a = 9", "b = 9"]);
    await saved(there.expenses.delete("b/1"));
    await cluster.pass(1_000);
    expect(here.shown()).toEqual(["Ada 7", "a = 9"]);

    await disconnect();
    await saved(here.expenses.update("a/2", (draft) => void (draft.amount = 20)));
    const reloaded = await report(await cluster.restart(1));
    await Promise.all([reloaded.loading, cluster.pass(3_000)]);
    expect(reloaded.shown()).toEqual(["Ada 20", "Ada 7", "a = 27"]);
    expect(reloaded.expenses.utils.status.current.state).toBe("offline");
    expect(reloaded.expenses.get("a/2")?.$local).toBe(true);
    await reconnect();
    expect(there.shown()).toEqual(["Ada 20", "Ada 7", "a = 27"]);
    expect(reloaded.expenses.get("a/2")?.$local).toBe(false);
    expect(reloaded.expenses.utils.status.current.state).toBe("live");
  });

  test("on a slow line, queries show the cached rows before the collection is ready", async () => {
    const { ada, cluster } = await guestRoom(OPEN);
    await put(ada, "a/1");
    cluster.throttle(1, { latencyMs: 1_500 });
    const { expenses, shown, loading } = await report(await cluster.restart(1));
    await cluster.pass(50);
    expect([expenses.status, shown()]).toEqual(["loading", ["a = 1"]]);
    await Promise.all([loading, cluster.pass(20_000)]);
  });
});

describe.each(KINDS)("writes of %s", (_, config) => {
  test.each(["online", "offline"])("%s, a burst of mutations never shows an older state", async (line) => {
    const { ada, member, cluster, disconnect, reconnect } = await guestRoom(OPEN);
    cluster.throttle(1, { latencyMs: 200 });
    const expenses = await loaded(ada, config);
    if (line === "offline") await disconnect();
    const states = statesOf(expenses);
    const calls = [
      () => expenses.insert([expense("a/1"), expense("a/2")]),
      () => expenses.update("a/1", (draft) => void (draft.amount = 2)),
      () => expenses.update(["a/1", "a/2"], (drafts) => drafts.forEach((draft) => (draft.amount += 10))),
      () => expenses.delete("a/2"),
      () => expenses.insert(expense("a/2", 5)),
    ];
    const all = [];
    for (const call of calls) {
      all.push(saved(call()));
      await cluster.pass(line === "online" ? 120 : 0);
    }
    await Promise.all(all);
    await reconnect();
    expect(states.map((state) => Object.values(state).join())).toEqual(["", "1,1", "2,1", "12,11", "12", "12,5"]);
    expect((await member.bucket("expenses", config.options).list()).map(({ value }) => value)).toEqual([
      expense("a/1", 12),
      expense("a/2", 5),
    ]);
    expect(expenses.toArray.map(({ $conflict }) => $conflict)).toEqual([false, false]);
  });

  test("offline inserts, updates and deletes survive a reload, also of a key that was deleted before", async () => {
    const { ada, member, cluster, disconnect, reconnect } = await guestRoom(OPEN);
    await put(member, "a/old");
    await stored(member).delete("a/old");
    await disconnect();
    const expenses = await loaded(ada, config);
    await saved(expenses.insert([expense("a/old", 2), expense("a/new"), expense("a/gone")]));
    await saved(expenses.update("a/new", (draft) => void (draft.amount = 3)));
    await saved(expenses.delete("a/gone"));
    await cluster.restart(1);
    await reconnect();
    const there = await loaded(member, config);
    expect(amounts(there)).toEqual({ "a/new": 3, "a/old": 2 });
    expect(there.toArray.map(({ $conflict }) => $conflict)).toEqual([false, false]);
  });

  test("a manual transaction spans two collections, and moves a row to another key", async () => {
    const { ada, member, cluster } = await guestRoom(OPEN);
    await put(member, "a/1", "a/2", "b/1");
    const [a, b] = [await loaded(ada, { ...config, prefix: "a/" }), await loaded(ada, { ...config, prefix: "b/" })];
    expect(() => a.update("a/1", (draft) => void (draft.id = "3"))).toThrow(/key/);
    const states = statesOf(a);
    const transaction = manual(a, b).mutate(() => {
      a.insert({ ...a.get("a/1")!, id: "3" });
      a.delete("a/1");
      a.update("a/2", (draft) => void (draft.amount = 4));
      b.update("b/1", (draft) => void (draft.amount = 5));
    });
    states.splice(0, states.length - 1);
    // The second transaction must wait for the delete of the first.
    await Promise.all([transaction.commit(), saved(a.insert(expense("a/1", 6)))]);
    await cluster.pass(1_000);
    expect(states).toEqual([
      { "a/2": 4, "a/3": 1 },
      { "a/1": 6, "a/2": 4, "a/3": 1 },
    ]);
    expect(amounts(await loaded(member, config))).toEqual({ "a/1": 6, "a/2": 4, "a/3": 1, "b/1": 5 });
    expect((await member.bucket("expenses", config.options).get("a/3")).value).toEqual(expense("a/3"));
  });

  test("an insert never replaces a value that has not loaded, and then its transaction deletes nothing", async () => {
    const { ada, member } = await guestRoom(OPEN);
    await put(member, "a/1", "a/2");
    const expenses = expensesOf(ada, config);
    await expect(saved(expenses.insert(expense("a/1", 2)))).rejects.toThrow("already has a value");
    await stored(member).put("a/bad", { amount: "much" });
    const move = manual(expenses).mutate(() => void [expenses.delete("a/2"), expenses.insert(expense("a/bad"))]);
    await expect(move.commit()).rejects.toMatchObject({ name: "SchemaError" });
    expect(amounts(expenses)).toEqual({ "a/1": 1, "a/2": 1 });
  });

  test("a write that is refused at once is rolled back, and can be retried", async () => {
    const { ada, member, setRole } = await guestRoom({ write: ["expenses/"], limits: { valueBytes: 600 } });
    await put(member, "a/1");
    const expenses = await loaded(ada, config);
    const long = expenses.update("a/1", (draft) => void Object.assign(draft, { amount: 2, note: "x".repeat(700) }));
    await expect(saved(long)).rejects.toMatchObject({ name: "AccessError" });
    expect(amounts(expenses)).toEqual({ "a/1": 1 });
    await expenses.utils.refusedWrites.current[0]!.discard();
    await setRole({ read: ["expenses/"] });
    const states = statesOf(expenses);
    await expect(saved(expenses.insert(expense("a/2")))).rejects.toMatchObject(denied("rights"));
    expect(states).toEqual([{ "a/1": 1 }, { "a/1": 1, "a/2": 1 }, { "a/1": 1 }]);
    expect(expenses.utils.refusedWrites.current).toMatchObject([{ key: "a/2", row: expense("a/2") }]);
    await setRole(OPEN);
    await expenses.utils.refusedWrites.current[0]!.retry();
    expect([amounts(expenses), expenses.utils.refusedWrites.current]).toEqual([{ "a/1": 1, "a/2": 1 }, []]);
  });

  test.each(["a", "b"])(
    "a write of group %s that is refused from the outbox is rolled back, and kept",
    async (group) => {
      const { ada, member, cluster, setRole, disconnect, reconnect } = await guestRoom(OPEN);
      const [key, both] = [`${group}/1`, { ...config, prefix: ["a/", "b/"], followsMax: 1, refreshMs: Infinity }];
      await put(member, key);
      const expenses = await loaded(ada, both);
      await disconnect();
      await saved(expenses.update(key, (draft) => void (draft.amount = 2)));
      expect(amounts(expenses)).toEqual({ [key]: 2 });
      await setRole({ read: ["expenses/"] });
      await reconnect();
      expect(amounts(expenses)).toEqual({ [key]: 1 });
      expect(ada.refusedWrites.current).toHaveLength(1);
      const reloaded = await loaded(await cluster.restart(1), both);
      await setRole(OPEN);
      const [refused] = reloaded.utils.refusedWrites.current;
      expect([refused?.key, refused?.row, refused?.error.name]).toEqual([key, expense(key, 2), "AccessError"]);
      await refused!.retry();
      await cluster.pass(2_000);
      expect([amounts(reloaded), reloaded.utils.refusedWrites.current]).toEqual([{ [key]: 2 }, []]);
    },
  );

  test("a guest inserts more rows at once than its rate allows", async () => {
    const { ada, member, cluster } = await guestRoom({ ...OPEN, limits: { requestsPerSecond: 10 } });
    const expenses = await loaded(ada, config);
    const inserting = saved(expenses.insert(Array.from({ length: 80 }, (_, i) => expense(`a/${i}`))));
    await cluster.pass(30_000);
    await inserting;
    expect(await stored(member).list()).toHaveLength(80);
  });
});

test("two offline tabs share the rows of a sealed bucket", async () => {
  const { ada, member, cluster, grant, disconnect, reconnect } = await guestRoom(OPEN);
  const config = { options: { ...record<Expense>(), seal: newSealKey() } };
  const tabs = [await loaded(ada, config), await loaded(await cluster.add({ grant, sameBrowserAs: 1 }), config)];
  await disconnect();
  await saved(tabs[0]!.insert([expense("a/1"), expense("a/2")]));
  await cluster.pass(1_000);
  await saved(tabs[1]!.update("a/1", (draft) => void (draft.amount = 2)));
  await reconnect();
  for (const each of [...tabs, await loaded(member, config)]) expect(amounts(each)).toEqual({ "a/1": 2, "a/2": 1 });
});

describe("conflicts", () => {
  async function editApart(config: Config, theirs: Partial<Expense>) {
    const { ada, member, disconnect, reconnect } = await guestRoom(OPEN);
    const there = await loaded(member, config);
    await saved(there.insert({ ...expense("a/1"), note: "old" }));
    const here = await loaded(ada, config);
    await disconnect();
    await saved(here.update("a/1", (draft) => void [(draft.amount = 2), delete draft.note]));
    await saved(there.update("a/1", (draft) => void Object.assign(draft, theirs)));
    await reconnect();
    return here;
  }

  test.each(KINDS)("%s merge edits of different fields", async (_, config) => {
    const expenses = await editApart(config, { title: "milk" });
    expect(expenses.get("a/1")).toMatchObject({ amount: 2, title: "milk", $conflict: false });
    expect(expenses.get("a/1")).not.toHaveProperty("note");
  });

  test.each(["update", "resolving"])("a record's conflict outlasts other edits, until %s ends it", async (how) => {
    const expenses = await editApart({ options: record<Expense>() }, { amount: 3 });
    await saved(expenses.update("a/1", (draft) => void (draft.title = "milk")));
    const { value } = expenses.utils.entry("a/1")!;
    expect([expenses.get("a/1")?.$conflict, conflictsOf(value).amount?.toSorted()]).toEqual([true, [2, 3]]);
    if (how === "update") await saved(expenses.update("a/1", (draft) => void (draft.amount = 4)));
    else await expenses.utils.bucket().update("a/1", resolving(value, { amount: 4 }));
    await expenses.utils.refresh();
    expect(expenses.get("a/1")).toMatchObject({ amount: 4, $conflict: false });
  });

  test("an edit that an open transaction has hidden becomes a conflict", async () => {
    const { ada, member, cluster } = await guestRoom(OPEN);
    const [here, there] = [await loaded(ada, { options: record() }), await loaded(member, { options: record() })];
    await saved(here.insert(expense("a/1")));
    const form = manual(here).mutate(() => void here.update("a/1", (draft) => void (draft.amount = 2)));
    await cluster.pass(1_000);
    await saved(there.update("a/1", (draft) => void Object.assign(draft, { amount: 3, title: "milk" })));
    await cluster.pass(1_000);
    await form.commit();
    expect(here.get("a/1")).toMatchObject({ amount: 2, title: "milk", $conflict: true });
  });
});

describe("rows", () => {
  test("invalid values, and values under another row's key, are reported instead of shown", async () => {
    const { ada, member, cluster } = await guestRoom(OPEN);
    await put(member, "a/1", "a/2");
    const getKey = ({ group, id }: Expense) => `${group}/${id}`;
    const expenses = createCollection(tabringCollectionOptions({ store: member, bucket: "expenses", getKey }));
    onTestFinished(() => expenses.cleanup());
    await expenses.preload();
    await ada.put("expenses/b/bytes", Uint8Array.of(123));
    await stored(ada).putMany([
      ["a/2", "text"],
      ["b/forged", expense("a/9", 99)],
      ["b/1", { ...expense("b/1"), $author: "bob", $key: "a/1" }],
    ]);
    await cluster.pass(1_000);
    expect(expenses.toArray).toMatchObject([{ amount: 1 }, { $key: "b/1", $author: ada.status.person }]);
    const unreadable = () => expenses.utils.status.current.unreadable.map(({ key }) => key);
    expect(unreadable().toSorted()).toEqual(["a/2", "b/bytes", "b/forged"]);
    await stored(member).deleteMany(unreadable());
    await cluster.pass(1_000);
    expect(unreadable()).toEqual([]);
  });

  test("keys may be numbers or decomposed, but must lie within the prefix", async () => {
    const { member } = await guestRoom(OPEN);
    const [group, key] = ["café".normalize("NFD"), "café/1".normalize("NFD")];
    const expenses = await loaded(member, { prefix: [`${group}/`, "café/1"] });
    await saved(expenses.insert(expense(key)));
    await saved(expenses.update(key, (draft) => void (draft.amount = 2)));
    await expect(saved(expenses.insert(expense(key.normalize())))).rejects.toThrow("already has a value");
    await expect(saved(expenses.insert(expense("b/1")))).rejects.toThrow("`prefix`");
    expect(amounts(expenses)).toEqual({ [key]: 2 });
    await member.put(`expenses/${key}`, new TextEncoder().encode(JSON.stringify(expense(key, 3))));
    await expenses.utils.refresh();
    await vi.waitFor(() => expect(expenses.utils.status.current.unreadable).toMatchObject([{ key: key.normalize() }]));
    expect(amounts(expenses)).toEqual({ [key]: 3 });

    const getKey = (row: { id: number }) => row.id;
    const numbered = createCollection(tabringCollectionOptions({ store: member, bucket: "numbered", getKey }));
    onTestFinished(() => numbered.cleanup());
    await saved(numbered.insert({ id: 0 }));
    expect([...numbered.keys()]).toEqual([0]);
  });

  test("the schema gives the types and defaults", async () => {
    const { member } = await guestRoom(OPEN);
    const expenses = await loaded(member);
    await saved(expenses.insert({ group: "a", id: "1", amount: 1 }));
    expectTypeOf(expenses.get("a/1")!.title).toEqualTypeOf<string>();
    expectTypeOf(expenses.utils.entry("a/1")!.value).toEqualTypeOf<Expense>();
    expectTypeOf({ group: "a", id: "1", amount: "1" }).not.toExtend<Parameters<typeof expenses.insert>[0]>();
    expect((await stored(member).get("a/1")).value).toEqual(expense("a/1"));
    expect(() => expenses.insert(expense("a/2", Number.NaN))).toThrow(/validation/i);
  });

  test.each([{ store: undefined }, { prefix: 1 }, { onInsert() {} }, { options: { schema: z.object({}) } }])(
    "invalid options are rejected (%#)",
    (config) => expect(() => expensesOf(() => undefined, config as never)).toThrow("No collection was created."),
  );
});

describe("access", () => {
  test.each([1, 2])(
    "with %i live prefixes, rows go and return with the right, also during a write",
    async (followsMax) => {
      const { ada, member, cluster, setRole } = await guestRoom(OPEN);
      await put(member, "a/1", "b/1");
      const expenses = await loaded(ada, { prefix: ["a/", "b/"], followsMax });
      const query = createLiveQueryCollection((q) => q.from({ e: expenses }).select(({ e }) => ({ group: e.group })));
      onTestFinished(() => query.cleanup());
      await query.preload();
      const { promise, resolve } = withResolvers();
      const slow = createTransaction({ mutationFn: () => promise });
      slow.mutate(() => void expenses.update("a/1", (draft) => void (draft.amount = 2)));
      await setRole({ write: ["expenses/a/"] });
      expect(query.toArray).toMatchObject([{ group: "a" }]);
      expect(expenses.utils.status.current).toMatchObject({ state: "offline", errors: [denied("rights")] });
      resolve();
      await setRole(OPEN);
      await cluster.pass(1_000);
      expect([query.size, expenses.utils.status.current]).toEqual([2, { state: "live", errors: [], unreadable: [] }]);
    },
  );

  test("a user in 200 groups gets all rows within 64 follows, and later changes in turns @long", async () => {
    const { member, cluster, issue, disconnect, reconnect } = await guestRoom(OPEN);
    const groups = Array.from({ length: 200 }, (_, i) => `g${i}`);
    await put(member, ...groups.map((group) => `${group}/1`));
    const config = { prefix: groups.map((group) => `${group}/`) };
    const bob = await cluster.add({ grant: await issue({ user: "bob" }), throttle: { latencyMs: 100 } });
    const expenses = expensesOf(bob, { ...config, startSync: true });
    await cluster.pass(15_000);
    expect([expenses.size, expenses.utils.status.current]).toEqual([
      200,
      { state: "live", errors: [], unreadable: [] },
    ]);
    await put(member, "g0/2", "g199/2");
    await cluster.pass(1_000);
    expect([expenses.has("g0/2"), expenses.has("g199/2")]).toEqual([true, false]);
    await cluster.pass(70_000);
    expect(expenses.size).toBe(202);

    const states = statesOf(expenses);
    await saved(expenses.insert(expense("g150/2")));
    await disconnect();
    await saved(expenses.delete("g100/1"));
    await cluster.pass(70_000);
    expect(states.map((state) => Object.keys(state).length)).toEqual([202, 203, 202]);
    const reloaded = expensesOf(await cluster.restart(2), { ...config, startSync: true });
    await cluster.pass(5_000);
    expect([reloaded.status, reloaded.size]).toEqual(["ready", 202]);
    await put(member, "g198/2");
    await reconnect(30_000);
    expect([reloaded.size, reloaded.utils.status.current.state]).toEqual([203, "live"]);
  });

  test("a function chooses the prefixes again after a change of rights, and the live one after `refresh`", async () => {
    const { ada, member, cluster, setRole } = await guestRoom({ write: ["expenses/a/"] });
    await put(member, "a/1", "b/1");
    const groups = ["a/", "b/"];
    const prefix = (store: Store) => groups.filter((group) => store.can("write", `expenses/${group}1`));
    const expenses = await loaded(ada, { prefix, followsMax: 1 });
    const keysAfter = async (change: Promise<unknown>) => {
      await change.then(() => cluster.pass(500));
      return Object.keys(amounts(expenses));
    };
    expect(await keysAfter(setRole(OPEN))).toEqual(["a/1", "b/1"]);
    groups.reverse();
    await expenses.utils.refresh();
    expect(await keysAfter(put(member, "a/2", "b/2"))).toEqual(["a/1", "b/1", "b/2"]);
    expect(await keysAfter(setRole({ write: ["expenses/a/"] }))).toEqual(["a/1", "a/2"]);
    expect(expenses.utils.status.current).toEqual({ state: "live", errors: [], unreadable: [] });
  });

  test("rows come and go within a second when a server changes the user's scopes", async () => {
    const { member, cluster, issue } = await guestRoom(ROLE);
    await put(member, "a/1", "b/1");
    await member.addScopes("bob", ["a"]);
    const expenses = await loaded(await cluster.add({ grant: await issue({ user: "bob" }) }), { prefix: ofScopes });
    expect(amounts(expenses)).toEqual({ "a/1": 1 });
    await member.setScopes("bob", ["b"]);
    await cluster.pass(1_000);
    expect([amounts(expenses), expenses.utils.status.current.errors]).toEqual([{ "b/1": 1 }, []]);
  });

  test("a row can be inserted into a new group as soon as the grant has been renewed", async () => {
    const { member, cluster, issue } = await guestRoom(ROLE);
    const page = await cluster.add({ grant: () => issue({ user: "bob" }) });
    const expenses = await loaded(page, { prefix: ofScopes });
    await member.addScopes("bob", ["a"]);
    await page.renewGrant();
    await saved(expenses.insert(expense("a/1")));
    expect(amounts(expenses)).toEqual({ "a/1": 1 });
  });

  test("a sign-out empties the collection, and `refresh` loads the next user's rows", async () => {
    const { member, cluster, issue, disconnect, reconnect } = await guestRoom(ROLE);
    await put(member, "a/1", "b/1");
    const open = async (user: string, scope: string[]) => cluster.add({ grant: await issue({ user, scope }) });
    let store = await open("ada", ["empty", "a"]);
    const expenses = expensesOf(() => store, { prefix: ofScopes, followsMax: 1 });
    await expenses.preload();
    await expect(saved(expenses.insert(expense("b/2")))).rejects.toMatchObject(denied("rights"));
    const form = manual(expenses).mutate(() => void expenses.insert(expense("a/draft")));
    expect(expenses.size).toBe(2);
    await disconnect();
    await store.signOut();
    expect([expenses.size, form.state, expenses.utils.refusedWrites.current]).toEqual([0, "failed", []]);
    expect(expenses.utils.entry("a/1")).toBeUndefined();
    await expect(saved(expenses.insert(expense("a/2")))).rejects.toMatchObject({ name: "NotReadyError" });
    await reconnect();
    store = await open("bob", ["b"]);
    await expenses.utils.refresh();
    await cluster.pass(1_000);
    expect([amounts(expenses), expenses.utils.refusedWrites.current]).toEqual([{ "b/1": 1 }, []]);
  });
});

describe("life cycle", () => {
  test("a cleanup frees the guest's follows, and a restart loads what has changed", async () => {
    const { ada, member, cluster } = await guestRoom({ ...OPEN, limits: { follows: 1 } });
    await put(member, "a/1", "b/1");
    const open = vi.fn<() => Promise<Store>>(() => Promise.resolve(ada));
    const a = expensesOf(open, { prefix: "a/" });
    expect(open).not.toHaveBeenCalled();
    await a.preload();
    const writing = saved(a.insert(expense("a/2")));
    await a.cleanup();
    await writing.catch(() => undefined);
    const b = await loaded(ada, { prefix: "b/" });
    expect(amounts(b)).toEqual({ "b/1": 1 });
    await b.cleanup();
    await stored(member).delete("a/1");
    await a.preload();
    await cluster.pass(1_000);
    expect([amounts(a), open.mock.calls.length]).toEqual([{ "a/2": 1 }, 1]);
  });

  test("a store that fails to open is the collection's error, until `refresh` opens one", async () => {
    const { member } = await guestRoom(OPEN);
    await put(member, "a/1");
    const open = vi.fn<() => Promise<Store>>().mockRejectedValueOnce(new Error("No disk")).mockResolvedValue(member);
    const expenses = expensesOf(open);
    await expect(expenses.preload()).rejects.toThrow("No disk");
    await expenses.utils.refresh();
    await vi.waitFor(() => expect([expenses.status, expenses.size]).toEqual(["ready", 1]));
  });

  test("without a store, a server renders the loading state, and a write rejects", async () => {
    // The server's query is never unmounted, so this collection is not cleaned up.
    const getKey = ({ id }: Expense) => id;
    const expenses = createCollection(tabringCollectionOptions({ store: () => undefined, bucket: "expenses", getKey }));
    const Page = () => (useLiveQuery((q) => q.from({ e: expenses })).isReady ? "ready" : "loading");
    expect(renderToString(createElement(Page))).toBe("loading");
    await expect(saved(expenses.insert(expense("a/1")))).rejects.toMatchObject({ name: "NotReadyError" });
  });
});

function withResolvers() {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((done) => (resolve = done));
  return { promise, resolve };
}
