/** Tests that a page can see every sibling, and that its writes replace only those that it has got. */

import { describe, expect, onTestFinished, test } from "vitest";
import type { Bucket, Store } from "../../api.ts";
import { CONFLICTS_MAX } from "../../offline/stale-rows.ts";
import { testCluster } from "../../../testing.ts";

/** Ada has put "tea" without a link, and Bob has then put "milk". */
async function apart() {
  const cluster = await testCluster(3);
  onTestFinished(() => cluster.close());
  const notes = (index: number) => cluster.stores[index]!.bucket<string>("notes");
  cluster.cut([0], [1, 2]);
  await notes(0).put("a", "tea");
  await notes(1).put("a", "milk");
  return { cluster, bob: notes(1), heal: () => (cluster.heal(), cluster.pass(30_000)) };
}

test("a live value notifies its listeners when only its siblings change", async () => {
  const { cluster, bob, heal } = await apart();
  const live = bob.live("a");
  let shown: unknown;
  live.subscribe((value) => (shown = [value, live.values!.toSorted()]));
  await heal();
  expect(shown).toEqual(["milk", ["milk", "tea"]]);
  await bob.put("a", "milk");
  await cluster.pass(1_000);
  expect(shown).toEqual(["milk", ["milk"]]);
});

test("a list entry with a conflict has the siblings, but does not serialize them", async () => {
  const { bob, heal } = await apart();
  await heal();
  const [entry] = await bob.list();
  expect(entry!.values!.toSorted()).toEqual(["milk", "tea"]);
  expect(JSON.stringify(entry)).not.toContain("tea");
});

test.each([true, false])("a put replaces a value behind a delete only if it was shown (%s)", async (isShown) => {
  const { bob, heal } = await apart();
  const [list, live] = [bob.live(), bob.live("a")];
  list.subscribe(() => undefined);
  if (isShown) live.subscribe(() => undefined);
  await bob.delete("a");
  await heal();
  expect([list.current, live.current, live.values]).toEqual([[], undefined, isShown ? ["tea"] : []]);
  await bob.put("a", "jam");
  expect((await bob.get("a")).values.toSorted()).toEqual(isShown ? ["jam"] : ["jam", "tea"]);
});

describe.each(["member", "server", "light client", "store without a cache", "guest"])("for a %s", (kind) => {
  type Read = (notes: Bucket<string>, key: string, store: Store) => Promise<unknown>;

  async function setup() {
    const cluster = await testCluster(2, { servers: kind === "member" ? 0 : 1 });
    onTestFinished(() => cluster.close());
    const other = cluster.stores[1]!;
    await other.setRole("user", { write: ["notes/"] });
    const grant = await other.grant({ role: "user", expiresMs: 86_400_000 });
    const options = kind === "guest" ? { grant, cache: true } : { light: true, cache: kind === "light client" };
    const store = ["member", "server"].includes(kind) ? cluster.stores[0]! : await cluster.add(options);
    const theirs = other.bucket<string>("notes", { overwrites: "nothing" });
    return {
      ...{ cluster, store, other, notes: store.bucket<string>("notes") },
      /** Each value hides those before it. */
      conflict: async (key: string, ...values: string[]) => {
        for (const value of values) await theirs.put(key, value).then(() => cluster.pass(100));
      },
      stored: async (key: string) => (await theirs.get(key)).values.toSorted(),
    };
  }

  const follow = async (live: { subscribe(listener: () => void): unknown; readonly state: string }) =>
    new Promise<void>((resolve) => live.subscribe(() => live.state === "live" && resolve()));
  const liveValue = (notes: Bucket<string>, key: string) => follow(notes.live(key)).then(() => notes.live(key));
  const liveEntry = (notes: Bucket<string>, prefix: string) =>
    follow(notes.live({ prefix })).then(() => notes.live({ prefix }).current[0]!);

  const OF_VALUE: Read[] = [
    async (notes, key) => (await notes.get(key)).value,
    async (notes, key) => (await notes.getMany([key]))[0]!.value,
    async (notes, prefix) => JSON.stringify(await notes.list({ prefix })),
    async (notes, key) => (await liveValue(notes, key)).current,
    async (notes, key) => ({ ...(await liveEntry(notes, key)) }),
  ];
  const OF_ALL: Read[] = [
    async (notes, key) => (await notes.get(key)).values,
    async (notes, prefix) => (await notes.list({ prefix }))[0]!.values,
    async (notes, key) => (await liveValue(notes, key)).values,
    async (notes, key) => (await liveEntry(notes, key)).values,
    (notes, key, store) => notes.get(key).finally(store.on("conflict", () => undefined)),
  ];

  test.each(["put", "delete"] as const)("a %s replaces a hidden value only if the page has got it", async (call) => {
    const { cluster, store, notes, conflict, stored } = await setup();
    for (const [at, read] of [...OF_VALUE, ...OF_ALL].entries()) {
      const key = `key ${at}`;
      await conflict(key, "tea", "milk");
      await Promise.all([read(notes, key, store), cluster.pass(1_000)]);
      await notes.put(key, "bread");
      await (call === "put" ? notes.put(key, "jam") : notes.delete(key));
      const own = call === "put" ? ["jam"] : [];
      expect(await stored(key), String(read)).toEqual(OF_VALUE.includes(read) ? [...own, "tea"] : own);
      expect((await notes.get(key)).value).toBe(own[0]);
    }
  });

  test("a context, `clear` and a delete of an unread key erase hidden values", async () => {
    const { notes, conflict, stored } = await setup();
    const keys = ["context", "cleared", "unread"];
    for (const key of keys) await conflict(key, "tea", "milk");
    await notes.delete("context", { context: (await notes.get("context")).context });
    await notes.get("cleared");
    await Promise.all([notes.put("cleared", "jam"), notes.clear({ prefix: "cleared" })]);
    await notes.delete("unread");
    expect(await Promise.all(keys.map(stored))).toEqual([[], [], []]);
  });

  test("a put is shown above a hidden value from a clock that is ahead", async () => {
    const { other, notes, conflict } = await setup();
    other.faults.skewClock(60_000);
    await conflict("a", "tea", "milk");
    await notes.get("a");
    await notes.put("a", "jam");
    expect((await notes.get("a")).value).toBe("jam");
  });

  test("a key whose conflicts nobody resolves keeps the newest, and warns of the others", async () => {
    const { store, notes, conflict, stored } = await setup();
    const values = Array.from({ length: CONFLICTS_MAX + 2 }, (_, at) => `${100 + at}`);
    const warnings: unknown[] = [];
    store.on("warning", (warning) => void warnings.push(warning));
    await conflict("a", ...values);
    await notes.get("a");
    await notes.put("a", "jam");
    expect(await stored("a")).toEqual([...values.slice(2, -1), "jam"]);
    expect(warnings).toEqual([{ kind: "conflicts-dropped", key: "notes/a", count: 2 }]);
  });
});
