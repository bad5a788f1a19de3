/** An update whose page has gone is merged into the newer value, once. */

import { describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import type { ConflictEvent, Store } from "../api.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { testCluster } from "../../testing.ts";
import { newSealKey } from "../store/access/secret.ts";
import { RowRequests } from "./row-requests.ts";
import { append, lists } from "./testing/shared-list.ts";

type Role = "member" | "light client" | "guest";
interface Card {
  readonly votes: number;
  readonly tags: readonly string[];
}

const cards = (store: Store, options = {}) => store.bucket<Card>("cards", options);
const vote = (card: Card | undefined) => ({ ...card!, votes: card!.votes + 1 });
const tag = (name: string) => (card: Card | undefined) => ({ ...card!, tags: [...card!.tags, name] });

describe.each<[Role, number]>([
  ["member", 0],
  ["member", 1],
  ["light client", 0],
  ["light client", 1],
  ["guest", 0],
  ["guest", 1],
])("for a %s with %i servers", (role, servers) => {
  /** Ada has the index 2, and has read the list ["bread"] and a card. */
  async function setup(options = {}) {
    const cluster = await testCluster(2, { servers });
    onTestFinished(() => cluster.close());
    const bob = cluster.stores[0]!;
    await bob.setRole("user", { write: ["lists/", "cards/"] });
    const grant = await bob.grant({ role: "user", user: "ada", expiresMs: 86_400_000 });
    const kind = role === "member" ? {} : role === "guest" ? { grant, cache: true } : { light: true, cache: true };
    const opening = vi.spyOn(MemoryDevice.prototype, "disk");
    const ada = await cluster.add(kind);
    const disk = (opening.mock.contexts.at(-1) as MemoryDevice).values;
    opening.mockRestore();
    await lists(bob).put("a", ["bread"]);
    await cards(bob, options).put("a", { votes: 5, tags: [] });
    await Promise.all([lists(ada).get("a"), cards(ada, options).get("a"), cluster.pass(1_000)]);
    const heal = () => (cluster.heal(), cluster.pass(60_000));
    const conflicts: ConflictEvent[] = [];
    return {
      ...{ cluster, ada, bob, heal, conflicts, disk },
      openSister: () => cluster.add({ ...kind, sameBrowserAs: 2 }),
      enterTunnel: () => (cluster.cut([0, 1]), cluster.pass(20_000)),
      reload: async () => {
        const store = await cluster.restart(2);
        store.on("conflict", (event) => void conflicts.push(event));
        cards(store, options);
        return store;
      },
    };
  }

  test("appends from before two reloads follow another device's, also in a new key", async () => {
    const { ada, bob, enterTunnel, reload, heal, conflicts } = await setup();
    await enterTunnel();
    for (let n = 0; n < 20; n++) await append(ada, `${n}`);
    const second = await reload();
    await append(second, "last");
    await lists(second).update("new", (items = []) => [...items, "ada"]);
    const third = await reload();
    await append(bob, "bob");
    await lists(bob).put("new", ["bob"]);
    await heal();
    const own = Array.from({ length: 20 }, (_, n) => `${n}`);
    expect((await lists(bob).get("a")).values).toEqual([["bread", "bob", ...own, "last"]]);
    expect((await lists(bob).get("new")).values).toEqual([["bob", "ada"]]);
    expect([conflicts, third.unspread.current]).toEqual([[], 0]);
  });

  test("an append to the page's own put is merged if another device hides that put, which stays", async () => {
    const { cluster, ada, bob, enterTunnel, reload, heal } = await setup();
    await enterTunnel();
    await lists(ada).put("a", ["ada"]);
    await append(ada, "jam");
    await reload();
    await cluster.pass(1_000);
    await append(bob, "bob");
    await heal();
    const { value, values } = await lists(bob).get("a");
    expect([value, values.length]).toEqual([["bread", "bob", "jam"], 2]);
    expect(values).toContainEqual(["ada"]);
  });

  test("two tabs that have each appended to a common earlier append are merged one after the other", async () => {
    const { cluster, ada, bob, enterTunnel, reload, heal, conflicts, disk } = await setup();
    await enterTunnel();
    await append(ada, "common");
    const names = new Set(disk.keys());
    await append(ada, "one");
    await ada.close();
    // The next page misses this entry, as another tab can.
    const missed = [...disk].filter(([name]) => name.startsWith("outbox/") && !names.has(name));
    for (const [name] of missed) disk.delete(name);
    await cluster.pass(1_000);
    await append(await reload(), "two");
    for (const entry of missed) disk.set(...entry);
    await reload();
    await append(bob, "bob");
    await heal();
    const { values } = await lists(bob).get("a");
    expect([values.map((items) => items.toSorted()), conflicts]).toEqual([
      [["bob", "bread", "common", "one", "two"]],
      [],
    ]);
  });

  test("an append waits for the earlier one of a killed page, until that page is taken for gone", async () => {
    const { cluster, ada, bob, enterTunnel, reload, heal, disk } = await setup();
    await enterTunnel();
    await append(bob, "bob");
    await append(ada, "one");
    const [name, first] = [...disk].find(([each]) => each.startsWith("outbox/"))! as [string, object];
    await append(ada, "two");
    await ada.close();
    await cluster.pass(100);
    disk.set(name, { ...first, holder: "killed" });
    cluster.heal();
    await lists(await reload()).get("a");
    await heal();
    expect((await lists(bob).get("a")).values).toEqual([["bread", "bob", "one", "two"]]);
  });

  test("a closed page's append is not lost when its merge loses a race and its next append is merged", async () => {
    const { cluster, ada, bob, enterTunnel, reload, heal, disk } = await setup();
    await enterTunnel();
    await append(ada, "one");
    const names = new Set(disk.keys());
    await cluster.pass(10);
    await append(ada, "two");
    await ada.close();
    // The next page merges only the first append, as a tab does while the second waits for another page.
    const later = [...disk].filter(([name]) => name.startsWith("outbox/") && !names.has(name));
    for (const [name] of later) disk.delete(name);
    await append(bob, "bob");
    const send = vi.spyOn(RowRequests.prototype, "send").mockReturnValue(new Promise(() => undefined));
    await reload();
    await heal();
    await enterTunnel();
    send.mockRestore();
    await append(bob, "winner");
    for (const entry of later) disk.set(...entry);
    await reload();
    await heal();
    expect((await lists(bob).get("a")).values).toEqual([["bread", "bob", "winner", "one", "two"]]);
  });

  test("an append counts once if several tabs find it while the key keeps changing", async () => {
    const { cluster, ada, bob, enterTunnel, reload, openSister } = await setup();
    const tabs = [await openSister(), await openSister()];
    await enterTunnel();
    await append(ada, "ada");
    tabs.push(await reload());
    await append(bob, "bob");
    cluster.heal();
    for (let n = 0; n < 60; n++) {
      const reads = tabs.map((tab, at) => cluster.pass(at * 2).then(() => lists(tab).get("a")));
      await Promise.all([...reads, append(bob, `${n}`), cluster.pass(200)]);
    }
    await cluster.pass(30_000);
    const { values } = await lists(bob).get("a");
    expect([values.length, values[0]!.length, values[0]!.filter((item) => item === "ada")]).toEqual([1, 63, ["ada"]]);
  });

  test.each(["sent", "merged"])("entries that another tab has %s count once, and a later one too", async (fate) => {
    const { ada, bob, enterTunnel, reload, heal, disk } = await setup();
    const entries = () => [...disk].filter(([name]) => name.startsWith("outbox/"));
    await enterTunnel();
    for (const item of ["one", "two"]) await append(ada, item);
    const known = entries().map(([name]) => name);
    await append(ada, "three");
    const reloaded = await reload();
    // The other tab has missed the third entry, and this tab hears nothing of what that one does.
    const all = entries();
    await reloaded.close();
    for (const [name] of all) if (!known.includes(name)) disk.delete(name);
    await reload();
    if (fate === "merged") await append(bob, "before");
    await heal();
    await lists(bob).update("a", (items) => [...items!.filter((item) => item !== "two"), "after"]);
    for (const [name, entry] of all) disk.set(name, entry);
    const last = await reload();
    await heal();
    const expected = ["bread", ...(fate === "merged" ? ["before"] : []), "one", "after", "three"];
    expect([(await lists(bob).get("a")).values, last.unspread.current]).toEqual([[expected], 0]);
  });

  test("two increments are a conflict that outlasts later updates, and the other steps are merged", async () => {
    const { ada, bob, enterTunnel, reload, heal, conflicts } = await setup();
    await lists(bob).put("n", 5 as never);
    await lists(ada).get("n");
    await enterTunnel();
    for (const change of [tag("before"), vote, tag("after")]) await cards(ada).update("a", change);
    const increment = (store: Store) => store.bucket<number>("lists").update("n", (n) => n! + 1);
    await increment(ada);
    await reload();
    await Promise.all([cards(bob).update("a", vote), increment(bob)]);
    await heal();
    expect(conflicts.filter(({ name }) => name === "n")).toMatchObject([{ value: 6, hidden: [6], own: true }]);
    expect(conflicts.filter(({ name }) => name === "a")).toMatchObject([{ hidden: [{ votes: 6 }], own: true }]);
    expect((await cards(bob).get("a")).value).toEqual({ votes: 6, tags: ["before", "after"] });
    await increment(bob);
    expect((await lists(bob).get("n")).values.toSorted()).toEqual([6, 7]);
  });

  test.each(["online", "offline"])("a retry after a reload counts once, if the update was made %s", async (when) => {
    const { ada, bob, enterTunnel, reload, heal } = await setup();
    const named = (store: Store, id: string) => cards(store).update("a", vote, { operation: id.repeat(32) });
    if (when === "offline") await enterTunnel();
    await named(ada, "7");
    await cards(ada).update("a", tag("ada"));
    await reload();
    await cards(bob).update("a", tag("bob"));
    await heal();
    const reloaded = await reload();
    expect((await named(reloaded, "7")).value.votes).toBe(6);
    await named(reloaded, "8");
    expect((await cards(bob).get("a")).values).toMatchObject([{ votes: 7 }]);
  });

  if (servers === 0) return;

  test("a sealed value is merged, and its schema judges the result", async () => {
    const schema = z.object({ votes: z.number(), tags: z.array(z.string()).max(2) });
    const options = { seal: newSealKey(), schema };
    const { ada, bob, enterTunnel, reload, heal, conflicts } = await setup(options);
    await enterTunnel();
    for (const name of ["fits", "too many"]) await cards(ada, options).update("a", tag(name));
    await reload();
    await cards(bob, options).update("a", tag("bob"));
    await heal();
    expect((await cards(bob, options).get("a")).value!.tags).toEqual(["bob", "fits"]);
    expect(conflicts).toMatchObject([{ hidden: [{ tags: ["fits", "too many"] }] }]);
  });

  test("a page that has not opened the bucket with its schema leaves a conflict", async () => {
    const { ada, bob, enterTunnel, reload, heal } = await setup();
    await enterTunnel();
    await cards(ada, { schema: z.object({ votes: z.number(), tags: z.array(z.string()) }) }).update("a", vote);
    await reload();
    await cards(bob).update("a", tag("bob"));
    await heal();
    expect((await cards(bob).get("a")).values).toHaveLength(2);
  });

  test("the result has the newer value's deadline, unless the update has set one", async () => {
    const { ada, bob, enterTunnel, reload, heal } = await setup();
    await enterTunnel();
    await append(ada, "ada");
    await cards(ada).update("a", vote, { expiresMs: 7_200_000 });
    const own = (await cards(ada).get("a")).expiresAt;
    await reload();
    await lists(bob).put("a", ["bread", "bob"], { expiresMs: 3_600_000 });
    await cards(bob).update("a", tag("bob"), { expiresMs: 3_600_000 });
    const { expiresAt } = await lists(bob).get("a");
    await heal();
    expect(await lists(bob).get("a")).toMatchObject({ values: [["bread", "bob", "ada"]], expiresAt });
    expect(await cards(bob).get("a")).toMatchObject({ values: [{ votes: 6, tags: ["bob"] }], expiresAt: own });
  });

  test("a retry with the same operation id recognizes the merged result", async () => {
    const { ada, bob, enterTunnel, reload, heal } = await setup();
    const named = (store: Store) => cards(store).update("a", vote, { operation: "7".repeat(32) });
    await enterTunnel();
    await named(ada);
    const reloaded = await reload();
    await cards(bob).update("a", tag("bob"));
    await heal();
    await named(reloaded);
    expect((await cards(bob).get("a")).values).toEqual([{ votes: 6, tags: ["bob"] }]);
  });
});
