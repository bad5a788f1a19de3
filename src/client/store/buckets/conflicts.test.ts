/** Tests when the event `conflict` fires, and that its context ends the conflict. */

import { describe, expect, onTestFinished, test } from "vitest";
import type { ConflictEvent, Store } from "../../api.ts";
import { add, counter, edited, record, resolving } from "../../../crdt.ts";
import { append, lists } from "../../offline/testing/shared-list.ts";
import { testCluster } from "../../../testing.ts";

type Role = "member" | "light client" | "guest";

function listen(store: Store): ConflictEvent[] {
  const events: ConflictEvent[] = [];
  store.on("conflict", (event) => void events.push(event));
  return events;
}

const follow = (store: Store) =>
  lists(store)
    .live()
    .subscribe(() => undefined);

/** A server, Ada (1) and Bob (2), who have both read the list ["start"]. */
async function setup(role: Role) {
  const cluster = await testCluster(1, { servers: 1 });
  onTestFinished(() => cluster.close());
  const server = cluster.stores[0]!;
  await server.setRole("user", { write: ["lists/", "other/"] });
  const open = async (user: string, options = {}) =>
    cluster.add({
      ...options,
      ...(role === "light client" && { light: true, cache: true }),
      ...(role === "guest" && {
        grant: await server.grant({ role: "user", user, expiresMs: 86_400_000 }),
        cache: true,
      }),
    });
  const [ada, bob] = [await open("ada"), await open("bob")];
  await lists(server).put("a", ["start"]);
  for (const store of [ada, bob]) await lists(store).get("a");
  /** Runs the steps while Ada's tabs are offline. */
  async function apart(...steps: (() => Promise<unknown>)[]) {
    cluster.cut([0, 2]);
    await cluster.pass(20_000);
    for (const step of steps) await step().then(() => cluster.pass(1_000));
    cluster.heal();
    await cluster.pass(60_000);
  }
  const puts = [() => lists(ada).put("a", ["ada"]), () => lists(bob).put("a", ["bob"])] as const;
  return { cluster, server, ada, bob, apart, puts, openSister: () => open("ada", { sameBrowserAs: 1 }) };
}

describe.each<Role>(["member", "light client", "guest"])("for a %s", (role) => {
  test("a hidden put is announced once to a follower and in all tabs of its writer", async () => {
    const { ada, bob, apart, puts, openSister } = await setup(role);
    const [hers, sisters, his] = [ada, await openSister(), bob].map(listen);
    follow(bob);
    await apart(...puts);
    const event = { key: "lists/a", bucket: "lists", name: "a", value: ["bob"], hidden: [["ada"]] };
    expect([hers, sisters, his]).toMatchObject([true, true, false].map((own) => [{ ...event, own }]));
    await lists(ada).get("a");
    await append(bob, "more");
    expect([hers!.length, his!.length]).toEqual([1, 1]);
  });

  test("an update that a reload has made a conflict is announced, and the listener can merge it", async () => {
    const { cluster, server, ada, bob, apart } = await setup(role);
    let events: ConflictEvent[] = [];
    const reload = async () => {
      const store = await cluster.restart(1);
      events = listen(store);
      store.on("conflict", ({ name, hidden, context }) => {
        const merge = (items: string[] = []) => [...new Set([...items, ...(hidden as string[][]).flat()])];
        void lists(store).update(name, merge, { context });
      });
    };
    await apart(
      () => lists(bob).update("a", () => ["bob"]),
      () => lists(ada).update("a", () => ["ada"]),
      reload,
    );
    expect(events).toMatchObject([{ value: ["bob"], hidden: [["ada"]], own: true }]);
    expect((await lists(server).get("a")).values).toEqual([["bob", "ada"]]);
  });

  test("updates that run again, equal values, a lost initial value and counters are not announced", async () => {
    const { server, ada, bob, apart, openSister } = await setup(role);
    const stores = [ada, bob, await openSister()];
    const events = stores.map(listen);
    stores.forEach(follow);
    const write = async (store: Store) => {
      await append(store, store === ada ? "ada" : "bob");
      await lists(store).put("equal", ["same"]);
      await (store === ada ? lists(ada).create("new", []) : lists(bob).put("new", ["real"]));
      await store.bucket("other", counter()).update("votes", add(1));
    };
    await apart(
      () => write(bob),
      () => write(ada),
    );
    await Promise.all(stores.map((store, at) => append(store, `${at}`)));
    expect(events.flat()).toEqual([]);
    expect((await lists(server).get("a")).value).toHaveLength(6);
  });

  test("a writer whose acknowledged put is hidden later is told at its next read, also after a reload", async () => {
    const { cluster, apart, puts } = await setup(role);
    await apart(puts[1], puts[0]);
    const bob = await cluster.restart(2);
    const events = listen(bob);
    await lists(bob).get("a");
    expect(events).toMatchObject([{ value: ["ada"], hidden: [["bob"]], own: true }]);
  });
});

test.each<[string, (store: Store) => Promise<unknown>]>([
  ["get", (store) => lists(store).get("a")],
  ["list", (store) => lists(store).list()],
  ["update", (store) => append(store, "more")],
  ["put", (store) => lists(store).put("a", [])],
])("a %s announces a conflict before it resolves", async (_, call) => {
  const { cluster, apart, puts } = await setup("guest");
  await apart(...puts);
  for (const cache of [false, true]) {
    const store = await cluster.add({ light: true, cache });
    const events = listen(store);
    await call(store);
    expect(events).toMatchObject(cache && _ === "put" ? [] : [{ hidden: [["ada"]], own: false }]);
  }
});

test("a field of a record is announced only if both sides have changed it", async () => {
  const { cluster, ada, bob, apart } = await setup("guest");
  const cards = (store: Store) => store.bucket("other", record<Record<string, string>>());
  const set = (store: Store, fields: object) => () => cards(store).update("a", (card) => ({ ...card, ...fields }));
  await cards(ada).put("a", { title: "start" });
  const [hers, his] = [listen(ada), listen(bob)];
  await apart(set(ada, { note: "ada" }), set(bob, { column: "bob" }));
  const shown = (await cards(ada).get("a")).value!;
  expect(hers).toEqual([]);
  await set(bob, { title: "bob" })();
  await cards(ada).update("a", edited(shown, { ...shown, title: "ada" }));
  await cluster.pass(1_000);
  await cards(bob).list();
  const event = { value: { title: "ada" }, hidden: [{ ...shown, title: "bob" }] };
  expect([hers, his]).toMatchObject([false, true].map((own) => [{ ...event, own }]));
  await cards(bob).update("a", resolving(his[0]!.value as typeof shown, { title: "bob" }));
  const later = listen(bob);
  await cards(bob).get("a");
  expect(later).toEqual([]);
});

test("members whose puts race are told without reading the key", async () => {
  const { cluster, ada, bob, puts } = await setup("member");
  const events = [ada, bob].map(listen);
  await Promise.all(puts.map((put) => put()));
  await cluster.pass(1_000);
  expect(
    events
      .flat()
      .map(({ own }) => own)
      .sort(),
  ).toEqual([false, true]);
});

test("each later listener hears of a conflict until it has ended", async () => {
  const { cluster, ada, apart, puts } = await setup("guest");
  await apart(...puts);
  const heard = async (events = listen(ada)) => (await cluster.pass(1_000), events);
  const [first, second] = [await heard(), await heard()];
  await lists(ada).put("a", ["both"], { context: first[0]!.context });
  expect([first.length, second.length, await heard()]).toEqual([1, 1, []]);
});

test("a value behind a delete in a sealed bucket is announced once the page has opened the bucket", async () => {
  const { cluster, ada, bob, apart } = await setup("guest");
  const sealed = (store: Store) => store.bucket<string>("other", { seal: "A".repeat(43) });
  await sealed(ada).put("a", "start");
  await apart(
    () => sealed(ada).put("a", "ada"),
    () => sealed(bob).delete("a"),
    () => cluster.restart(1),
  );
  const store = cluster.stores[1]!;
  const event = new Promise((resolve) => store.on("conflict", resolve));
  sealed(store);
  expect(await event).toMatchObject({ value: undefined, hidden: ["ada"], own: true });
});
