/** Tests writes that wait behind their page's earlier ones. Times are those of the test cluster's virtual clock. */

import { describe, expect, test } from "vitest";
import type { Store } from "../api.ts";
import { check } from "../bindings/checks/check.ts";
import { add, counter, record } from "../../crdt.ts";
import { aged, backlog, bucketsOf, change, world } from "./testing/aging-values.ts";
import { append, lists, sharedList } from "./testing/shared-list.ts";

describe.each(["guest", "guest without a cache", "member"] as const)("a waiting write of a %s", (role) => {
  test.each(["put", "delete"] as const)("keeps a value that was written after its call (%s)", async (call) => {
    const { cluster, ada, bob, stored } = await sharedList({ role });
    cluster.throttle(1, { latencyMs: 300 });
    const first = lists(ada).put("a", ["ada 1"]);
    await cluster.pass(1);
    const second = call === "put" ? lists(ada).put("a", ["ada 2"]) : lists(ada).delete("a");
    await cluster.pass(100);
    await Promise.all([first, second, lists(bob).put("a", ["bob"]), cluster.pass(5_000)]);
    expect((await stored()).values.flat().sort()).toEqual(call === "put" ? ["ada 2", "bob"] : ["bob"]);
  });
});

test("a put of an unread key on a silent link keeps a later value, although its clock is ahead", async () => {
  const { cluster, ada, bob, heal } = await sharedList({ follows: false });
  ada.faults.skewClock(5_000);
  cluster.cut([1]);
  const writing = lists(ada).put("b", ["ada"]);
  await Promise.all([lists(bob).put("b", ["bob"]), cluster.pass(2_500)]);
  await Promise.all([heal(), writing]);
  expect((await lists(bob).get("b")).values.toSorted()).toEqual([["ada"], ["bob"]]);
});

test("a delete keeps a value that was put in the same millisecond", async () => {
  const { cluster, ada, bob, stored } = await sharedList();
  cluster.throttle(1, { latencyMs: 300 });
  await Promise.all([lists(ada).delete("a"), lists(bob).put("a", ["bob"])]);
  expect((await stored()).values).toEqual([["bob"]]);
});

test("a put behind a read and an update that has lost a race keeps the winner", async () => {
  const { ada, bob, stored } = await sharedList({ follows: false });
  await append(bob, "bob");
  await Promise.all([append(ada, "ada"), lists(ada).get("a"), lists(ada).put("a", ["fresh"])]);
  expect((await stored()).values.toSorted()).toEqual([["bread", "bob"], ["fresh"]]);
});

describe.each(["guest", "guest without a cache", "member"] as const)("the drag of a %s", (role) => {
  test.each(["put", "update", "record"])("ends at the others within three round trips (%s)", async (call) => {
    const { cluster, ada, bob } = await sharedList({ role });
    const open = (store: Store) => store.bucket<{ x: number }>("cards", call === "record" ? record() : {});
    const [hers, shown, calls] = [open(ada), open(bob).live("a"), [] as Promise<unknown>[]];
    let changes = 0;
    shown.subscribe(() => changes++);
    for (const index of role === "member" ? [1] : [1, 2]) cluster.throttle(index, { latencyMs: 100 });
    for (let x = 1; x <= 180; x++) {
      await cluster.pass(16);
      calls.push(call === "update" ? hers.update("a", (old) => ({ x: (old?.x ?? 0) + 1 })) : hers.put("a", { x }));
    }
    await cluster.pass(300);
    expect([shown.current, changes < 40]).toEqual([{ x: 180 }, true]);
    await Promise.all(calls);
  });
});

test("a drag with a read after each put builds no backlog", async () => {
  const { cluster, ada, stored } = await sharedList();
  cluster.throttle(1, { latencyMs: 100 });
  const calls = [];
  for (let x = 1; x <= 60; x++) {
    calls.push(lists(ada).put("a", [`${x}`]), lists(ada).get("a"));
    await cluster.pass(16);
  }
  await cluster.pass(500);
  expect((await stored()).values).toEqual([["60"]]);
  await Promise.all(calls);
});

describe("under a check that allows one step at a time", () => {
  const checks = {
    lists: check<string[]>({
      allow: ({ value, previous }) => value!.length === previous!.length + 1 && !value!.includes("bad"),
    }),
    votes: check({ ...counter(), allow: ({ value, previous }) => value!.total - (previous?.total ?? 0) === 1 }),
  };
  const votes = (store: Store) => store.bucket("votes", counter());

  test.each(["online", "offline", "before a reload", "after a reload"])("steps made %s all pass", async (when) => {
    const { cluster, server, stored, enterTunnel, heal } = await sharedList({ checks });
    if (when !== "online") await enterTunnel();
    const ada = when === "after a reload" ? await cluster.restart(1) : cluster.stores[1]!;
    await Promise.all([
      ...["1", "2"].map((item) => append(ada, item)),
      ...["123", "1234"].map((items) => lists(ada).put("a", ["bread", ...items])),
      ...[1, 2, 3].map(() => votes(ada).update("a", add(1))),
    ]);
    if (when === "before a reload") await cluster.restart(1);
    await heal();
    expect(cluster.stores[1]!.refusedWrites.current).toEqual([]);
    expect([(await stored()).values, (await votes(server).get("a")).value?.total]).toEqual([[["bread", ..."1234"]], 3]);
  });

  test.each(["online", "offline"])("a step that is refused %s does not take the others with it", async (when) => {
    const { ada, stored, enterTunnel, heal } = await sharedList({ checks });
    if (when === "offline") await enterTunnel();
    const outcomes = await Promise.allSettled(["1", "bad", "2"].map((item) => append(ada, item)));
    await heal();
    expect((await stored()).values).toEqual([["bread", "1", "2"]]);
    expect([outcomes[1]!.status, ada.refusedWrites.current.length]).toEqual(
      when === "online" ? ["rejected", 0] : ["fulfilled", 1],
    );
  });
});

test.each([false, true])(
  "an edit in doubt that is too old takes no later edit with it (reload: %s)",
  async (reloads) => {
    const { cluster, tab, during, age, shown } = await world();
    // A followed key is written without a read.
    for (const bucket of Object.values(bucketsOf(tab))) bucket.live("a").subscribe(() => undefined);
    await cluster.pass(1_000);
    await cluster.setOffline(tab, true, 0);
    await during(change(tab, "in doubt"));
    for (const name of ["x", "y", "z"]) await during(change(tab, name)).then(() => cluster.pass(10_000));
    if (reloads) await cluster.reload(tab);
    await age();
    await cluster.setOffline(tab, false, 40_000);
    expect([await shown(), backlog(tab)]).toEqual([aged(3, "x", "y", "z"), [0, 3]]);
    for (const write of tab.store.refusedWrites.current) await during(write.retry());
    await cluster.pass(5_000);
    expect(await shown()).toEqual(aged(4, "in doubt", "x", "y", "z"));
  },
);

test("a burst beyond a guest's rate succeeds, and a later edit does not wait for it", async () => {
  const { cluster, server, ada } = await sharedList();
  await server.setRole("user", { write: ["lists/"], limits: { requestsPerSecond: 2 } });
  await cluster.pass(1_000);
  let ended = 0;
  const puts = Array.from({ length: 150 }, (_, n) =>
    lists(ada)
      .put(`${n}`, [])
      .finally(() => ended++),
  );
  await cluster.pass(1_000);
  await append(ada, "ada");
  expect(ended).toBeLessThan(150);
  expect((await Promise.all(puts)).filter(({ reached }) => !reached)).toEqual([]);
});

test("a put of a key that a live list shows as missing keeps a value that was still on its way", async () => {
  const { cluster, server, ada, bob } = await sharedList();
  cluster.throttle(1, { latencyMs: 300 });
  await lists(bob).put("new", ["bob"]);
  await lists(ada).put("new", ["ada"]);
  expect((await lists(server).get("new")).values.flat().sort()).toEqual(["ada", "bob"]);
});

test("a put of a key that a list showed as missing before a tunnel keeps what was written since", async () => {
  const { cluster, server, ada, bob, enterTunnel, heal } = await sharedList();
  await enterTunnel();
  await lists(bob).put("new", ["bob"]);
  await cluster.pass(1_000);
  cluster.throttle(1, { latencyMs: 100 });
  cluster.heal();
  while (!ada.nodes().some(({ reachability }) => reachability === "up")) await cluster.pass(10);
  await Promise.all([lists(ada).put("new", ["ada"]), heal()]);
  expect((await lists(server).get("new")).values.flat().sort()).toEqual(["ada", "bob"]);
});

test("a guest's offline put of a record leaves after a delete of the same unread key", async () => {
  const { cluster, server, enterTunnel, heal } = await sharedList();
  await enterTunnel();
  const ada = await cluster.restart(1);
  const cards = (store: Store) => store.bucket<{ x: number }>("cards", record());
  await cards(server).put("a", { x: 0 });
  await Promise.all([cards(ada).delete("a"), cards(ada).put("a", { x: 1 })]);
  await heal();
  expect([ada.unspread.current, (await cards(server).get("a")).values.map(({ x }) => x).sort()]).toEqual([0, [0, 1]]);
});
