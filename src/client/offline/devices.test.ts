/** Tests that the tabs of a browser count as one device, with and without a keeping server. */

import { describe, expect, onTestFinished, test } from "vitest";
import * as Y from "yjs";
import type { Store } from "../api.ts";
import { add, counter, including, record, setOf } from "../../crdt.ts";
import { files } from "../../files.ts";
import { testCluster } from "../../testing.ts";
import { TabringProvider } from "../../yjs.ts";
import { LEFT_MS } from "./device-links.ts";
import { lists } from "./testing/shared-list.ts";

/** The keys have different owners, so the laptop is first in the preference lists of some. */
const KEYS = ["a", "b", "c", "d", "e", "f"];
const appendAll = (store: Store, item: string) =>
  Promise.all(KEYS.map((key) => lists(store).update(key, (items = []) => [...items, item])));
const reachedOf = async (updating: ReturnType<typeof appendAll>) => [
  ...new Set((await updating).map(({ result }) => result.reached)),
];
const valuesAt = async (store: Store) => [
  ...new Set(await Promise.all(KEYS.map(async (key) => (await lists(store).get(key)).values.join(" | ")))),
];

/** Ada's laptop has `tabs` tabs. Bob and the others have one each. */
async function room({ servers = 0, tabs = 2, devices = 3 }) {
  const cluster = await testCluster(servers + devices, { servers });
  onTestFinished(() => cluster.close());
  const laptop = [servers];
  while (laptop.length < tabs) laptop.push(cluster.stores.indexOf(await cluster.add({ sameBrowserAs: servers })));
  await cluster.pass(5_000);
  const [ada, bob] = cluster.stores.slice(servers) as [Store, Store];
  await appendAll(ada, "start");
  const heal = () => (cluster.heal(), cluster.pass(30_000));
  return { cluster, laptop, ada, bob, sister: cluster.stores[laptop.at(-1)!]!, heal };
}

describe.each([
  { servers: 0, tabs: 1 },
  { servers: 0, tabs: 2 },
  { servers: 0, tabs: 3, devices: 2 },
  { servers: 1, tabs: 2 },
  { servers: 2, tabs: 2, devices: 2 },
])("with %j", (setup) => {
  test.each([0, 70_000])("an update runs again if it is made %i ms after the links have died", async (ms) => {
    const { cluster, laptop, ada, bob, sister, heal } = await room(setup);
    cluster.cut(laptop);
    await cluster.pass(ms);
    const [his, hers] = await Promise.all([appendAll(bob, "bob"), appendAll(ada, "ada")].map(reachedOf));
    expect([his, hers]).toEqual([[cluster.stores.length - laptop.length > 1], [false]]);
    await appendAll(sister, "sister");
    await cluster.pass(10_000);
    expect([ada.unspread.current, sister.unspread.current]).toEqual([KEYS.length, KEYS.length]);
    expect(ada.status).toMatchObject({ state: "alone", otherDevices: "unreachable" });
    await heal();
    for (const values of await valuesAt(bob)) expect(values.split(",").sort().join()).toBe("ada,bob,sister,start");
    expect(cluster.stores.filter(({ unspread }) => unspread.current > 0)).toEqual([]);
  });

  test("racing updates of all tabs count, and online writes are reached", async () => {
    const { cluster, bob, ada } = await room(setup);
    const tabs = cluster.stores.slice(setup.servers);
    for (const tab of tabs) tab.faults.addLatency(10);
    expect(await Promise.all(tabs.map((tab) => reachedOf(appendAll(tab, "x"))))).toEqual(tabs.map(() => [true]));
    expect(await valuesAt(bob)).toEqual([`start${",x".repeat(tabs.length)}`]);
    bob.faults.addLatency(50);
    for (const key of KEYS) expect((await lists(ada).put(key, [])).reached).toBe(true);
  });
});

describe.each([3_000, 5_000])("an update whose reply is lost for %i ms, beside a put of another tab,", (ms) => {
  /** Another device stores Ada's update. Her own replicas then reject its repetition, because they have the put. */
  async function loseReply(putKnowsBob: boolean) {
    const { cluster, laptop, ada, bob, sister, heal } = await room({});
    const readAll = (store: Store) => Promise.all(KEYS.map((key) => lists(store).get(key)));
    await readAll(sister);
    await appendAll(bob, "bob");
    await cluster.pass(100);
    if (putKnowsBob) await readAll(sister);
    lists(ada)
      .live()
      .subscribe(() => undefined);
    await cluster.pass(1_000);
    const others = cluster.stores.filter((_, index) => !laptop.includes(index));
    for (const { faults } of others) faults.mute([ada.status.node, sister.status.node]);
    const updating = appendAll(ada, "ada");
    await cluster.pass(200);
    cluster.cut(laptop);
    for (const key of KEYS) void lists(sister).put(key, ["put"]);
    await cluster.pass(200);
    const finish = async () => {
      await cluster.pass(ms);
      for (const { faults } of others) faults.heal();
      await Promise.all([heal(), updating]);
      expect(ada.unspread.current).toBe(0);
      return (await readAll(bob)).map(({ values }) => values);
    };
    return { bob, finish };
  }

  test("does not erase the value that the put has hidden", async () => {
    const { finish } = await loseReply(false);
    for (const values of await finish()) expect(values.flat()).toEqual(expect.arrayContaining(["bob", "ada", "put"]));
  });

  test("does not run again on a value that includes it", async () => {
    const { bob, finish } = await loseReply(true);
    const [, all] = await Promise.all([appendAll(bob, "later"), finish()]);
    for (const values of all) {
      expect(values.flat()).toEqual(expect.arrayContaining(["ada", "later", "put"]));
      expect(values).toEqual(values.map((items) => [...new Set(items)]));
    }
  });
});

test.each([0, 1])("the update of a closed page is merged behind the others' edits (%i servers)", async (servers) => {
  const { cluster, laptop, ada, bob, heal } = await room({ servers });
  cluster.cut(laptop);
  await cluster.pass(10_000);
  await appendAll(bob, "bob");
  await appendAll(ada, "ada");
  await ada.close();
  await heal();
  for (const key of KEYS) {
    expect((await lists(bob).get(key)).values).toEqual([["start", "bob", "ada"]]);
  }
});

test.each([0, 1])("no kind of write is saved until it has left the laptop (%i servers)", async (servers) => {
  const { cluster, laptop, ada, bob, heal } = await room({ servers });
  const kinds = (store: Store) => ({
    votes: store.bucket("votes", counter()),
    tags: store.bucket("tags", setOf<string>()),
    cards: store.bucket("cards", record<{ title: string }>()),
    photos: files(store, "photos"),
    provider: new TabringProvider(store, "notes", new Y.Doc()),
  });
  const [hers, his] = [kinds(ada), kinds(bob)];
  await hers.cards.put("a", { title: "old" });
  await cluster.pass(2_000);
  cluster.cut(laptop);
  await cluster.pass(10_000);
  const results = [
    await lists(ada).put("new", ["ada"]),
    (await hers.votes.update("a", add(1))).result,
    (await hers.tags.update("a", including("ada"))).result,
    (await hers.cards.update("a", () => ({ title: "ada" }))).result,
    await hers.photos.put("a", new Blob(["ada"])),
    await lists(ada).get("a"),
  ];
  hers.provider.doc.getText().insert(0, "ada");
  await cluster.pass(60_000);
  expect([results.filter(({ reached }) => reached), ada.unspread.current]).toEqual([[], 6]);

  for (const index of laptop) await cluster.stores[index]!.close();
  if (servers > 0) await cluster.stores[0]!.purge();
  await heal();
  for (const index of laptop) await cluster.restart(index);
  await cluster.pass(30_000);
  expect([
    (await lists(bob).get("new")).value,
    (await his.votes.get("a")).value?.total,
    (await his.tags.get("a")).value?.has("ada"),
    (await his.cards.get("a")).value?.title,
    await (await his.photos.get("a"))?.text(),
    his.provider.doc.getText().toJSON(),
  ]).toEqual([["ada"], 1, true, "ada", "ada", "ada"]);
  expect([await bob.setAside(), cluster.stores[laptop[0]!]!.unspread.current]).toEqual([[], 0]);
});

test.each([0, 1])(
  "a frozen tab does not keep its browser's writes from being reached (%i servers)",
  async (servers) => {
    const { cluster, laptop, ada } = await room({ servers, devices: 2 - servers });
    cluster.cut(laptop.slice(1));
    const results = await Promise.all(KEYS.map((key) => lists(ada).put(key, [])));
    expect([results.every(({ reached }) => reached), await reachedOf(appendAll(ada, "ada"))]).toEqual([true, [true]]);
  },
);

test.each([false, true])(
  "what two devices share without the server arrives or is reported (purge: %s)",
  async (purges) => {
    const { cluster, ada, heal } = await room({ servers: 1, tabs: 1, devices: 2 });
    const server = cluster.stores[0]!;
    cluster.cut([0]);
    await cluster.pass(60_000);
    expect([(await lists(ada).put("new", ["ada"])).reached, ada.unspread.current]).toEqual([true, 0]);
    if (purges) await server.purge();
    await heal();
    expect(ada.refusedWrites.current.map(({ value }) => value)).toEqual(purges ? [["ada"]] : []);
    await ada.refusedWrites.current[0]?.retry();
    await cluster.pass(5_000);
    expect((await lists(server).get("new")).values).toEqual([["ada"]]);
  },
);

test.each([
  { ms: 0, tab: { cache: false }, options: {} },
  { ms: 10_000, tab: { cache: false }, options: {} },
  { ms: 10_000, tab: { light: true }, options: {} },
  { ms: 10_000, tab: {}, options: { offline: "fail" } as const },
])("an offline update without an outbox ranks below the others' edits: %j", async ({ ms, tab, options }) => {
  const { cluster, laptop, bob, heal } = await room({});
  const direct = (await cluster.add({ ...tab, sameBrowserAs: 0 })).bucket<string[]>("lists", options);
  const append = (item: string) => direct.update("a", (items) => [...items!, item]);
  await append("online");
  cluster.cut([...laptop, cluster.stores.length - 1]);
  await cluster.pass(ms);
  await Promise.all([appendAll(bob, "bob"), cluster.pass(100).then(() => append("ada"))]);
  await append("again");
  await heal();
  const { value, values } = await lists(bob).get("a");
  expect(value).toEqual(["start", "online", "bob"]);
  expect(values).toContainEqual(["start", "online", "ada", "again"]);
});

test("raw puts and explicit quorums count the tabs of an offline laptop", async () => {
  const { cluster, laptop, ada } = await room({});
  cluster.cut(laptop);
  await cluster.pass(10_000);
  expect((await ada.put("raw/a", Uint8Array.of(1))).report.answered).toHaveLength(2);
  expect((await lists(ada).put("a", [], { w: 2 })).reached).toBe(true);
  expect(ada.unspread.current).toBe(0);
});

test("in a cluster of one browser, tabs acknowledge each other, and a cut between them gives siblings", async () => {
  const { cluster, ada, sister } = await room({ devices: 1 });
  expect([await reachedOf(appendAll(ada, "x")), ada.unspread.current]).toEqual([[true], 0]);
  expect(ada.status).toMatchObject({ state: "online", otherDevices: "none" });
  sister.faults.cutOff();
  await cluster.pass(10_000);
  await appendAll(ada, "ada");
  await appendAll(sister, "sister");
  sister.faults.heal();
  await cluster.pass(30_000);
  expect((await lists(ada).get("a")).values).toHaveLength(2);
});

describe("after the other devices have closed", () => {
  async function deserted(isReloaded = false) {
    const { cluster, laptop, ada, bob, heal } = await room({});
    cluster.cut(laptop);
    await cluster.pass(10_000);
    await appendAll(bob, "bob");
    await cluster.pass(1_000);
    await appendAll(ada, "ada");
    if (isReloaded) await ada.close().then(() => cluster.restart(0));
    for (const index of [1, 2]) await cluster.stores[index]!.close();
    await heal();
    return { cluster, ada: cluster.stores[0]! };
  }

  test.each([false, true])("updates enter the replicas, below the others' edits (reload: %s)", async (isReloaded) => {
    const { cluster, ada } = await deserted(isReloaded);
    expect((await lists(ada).get("a", { r: 2 })).value).toEqual(["start", "ada"]);
    const { result } = await lists(ada).update("a", (items) => [...items!, "more"]);
    expect([result.reached, result.local, ada.unspread.current]).toEqual([false, undefined, KEYS.length]);
    expect(ada.status.otherDevices).toBe("closed");
    expect(ada.status.reason).toContain("saved on this device only");
    await cluster.restart(1);
    await cluster.pass(30_000);
    for (const key of KEYS) {
      const { value, values } = await lists(ada).get(key);
      expect([value, values.length, ada.unspread.current]).toEqual([["start", "bob"], 2, 0]);
    }
  });

  test("the laptop stops waiting for them after a week", async () => {
    const { cluster, ada } = await deserted();
    await cluster.pass(60_000);
    expect(ada.unspread.current).toBe(KEYS.length);
    for (const store of cluster.stores) await store.close();
    await cluster.pass(LEFT_MS);
    for (const index of [0, 3]) await cluster.restart(index);
    await cluster.pass(30_000);
    expect([cluster.stores[0]!.unspread.current, cluster.stores[0]!.status.otherDevices]).toEqual([0, "none"]);
  });
});
