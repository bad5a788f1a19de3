/** Tests that every update counts, and that a conflict which remains is safe and visible. */

import { describe, expect, onTestFinished, test } from "vitest";
import { conflictsOf, record } from "../../crdt.ts";
import { testCluster } from "../../testing.ts";
import { CONFLICTS_MAX } from "./stale-rows.ts";
import { append, lists, sharedList } from "./testing/shared-list.ts";

const sorted = (values: readonly string[][]) => values.map((items) => items.toSorted());
const ALL = [["ada", "bob", "bread", "eve"]];

describe.each([
  ["guest", true],
  ["guest", false],
  ["member", true],
] as const)("three appends (%s, following: %s)", (role, follows) => {
  test.each(["the server pauses", "the server restarts", "one link is silent"])("all count if %s", async (fault) => {
    const { cluster, ada, bob, eve, stored, heal } = await sharedList({ role, follows });
    if (fault === "the server restarts") await cluster.stores[0]!.close();
    else cluster.cut([fault === "the server pauses" ? 0 : 1]);
    const appends = Promise.all([append(ada, "ada"), append(bob, "bob"), append(eve, "eve")]);
    await cluster.pass(fault === "the server pauses" ? 2_500 : 10_000);
    if (fault === "the server restarts") await cluster.restart(0);
    await Promise.all([appends, heal()]);
    expect(sorted((await stored()).values)).toEqual(ALL);
  });
});

test.each(["guest", "guest without a cache"] as const)("appends count at a round trip of 2.2 s (%s)", async (role) => {
  const { cluster, ada, bob, eve, stored } = await sharedList({ role });
  for (const index of [1, 2, 3]) cluster.throttle(index, { latencyMs: 2_200 });
  await Promise.all([append(ada, "ada"), append(bob, "bob"), append(eve, "eve"), cluster.pass(60_000)]);
  expect(sorted((await stored()).values)).toEqual(ALL);
});

test("the offline updates of two tabs run again in the order of their calls", async () => {
  const { cluster, ada, bob, grants, stored, heal } = await sharedList();
  const second = await cluster.add({ grant: grants[0]!, sameBrowserAs: 1 });
  cluster.cut([1, 4]);
  await cluster.pass(20_000);
  for (const item of [1, 2, 3, 4]) await append(item % 2 ? ada : second, `${item}`);
  await append(bob, "bob");
  await heal();
  expect((await stored()).values).toEqual([["bread", "bob", "1", "2", "3", "4"]]);
});

test("a tab's put does not replace a part of the updates of another tab that it has not shown", async () => {
  const { cluster, ada, bob, grants, stored, heal } = await sharedList({ follows: false });
  const second = await cluster.add({ grant: grants[0]!, sameBrowserAs: 1 });
  cluster.cut([1, 4]);
  await cluster.pass(20_000);
  for (const item of ["tea", "jam"]) await append(second, item);
  await cluster.pass(100);
  await Promise.all([lists(ada).put("a", ["first"]), append(ada, "more"), lists(ada).put("a", ["last"])]);
  await append(bob, "bob");
  await heal();
  expect((await stored()).values.toSorted()).toEqual([["bread", "bob", "tea", "jam"], ["last"]]);
});

test("a rejected update gives way to the put that replaced it, also with another write between them", async () => {
  const { ada, bob, stored, enterTunnel, heal } = await sharedList({ follows: false });
  await enterTunnel();
  await append(ada, "tea");
  await ada.bucket("lists", { overwrites: "nothing" }).put("a", ["aside"]);
  await lists(ada).put("a", ["fresh"]);
  await append(bob, "bob");
  await heal();
  expect([(await stored()).values.toSorted(), ada.unspread.current]).toEqual([
    [["aside"], ["bread", "bob"], ["fresh"]],
    0,
  ]);
});

test("a function that reads a field stores what the user had typed", async () => {
  const { ada, bob, stored, enterTunnel, heal } = await sharedList();
  await enterTunnel();
  const input = { value: "" };
  for (input.value of ["tea", "jam"]) await lists(ada).update("a", (items) => [...items!, input.value]);
  input.value = "";
  await append(bob, "bob");
  await heal();
  expect((await stored()).values).toEqual([["bread", "bob", "tea", "jam"]]);
});

test("a record's function that reads a field leaves a conflict in that field", async () => {
  const { ada, bob, enterTunnel, heal } = await sharedList();
  const [hers, his] = [ada, bob].map((store) => store.bucket("cards", record<{ seats: number; note?: string }>()));
  await enterTunnel();
  await his!.put("a", { seats: 2, note: "window" });
  let seats = 5;
  await hers!.update("a", (card) => ({ ...card, seats }));
  seats = 0;
  await heal();
  const { value } = await his!.get("a");
  expect([value?.note, conflictsOf(value).seats?.toSorted()]).toEqual(["window", [2, 5]]);
});

test("an update whose function throws later becomes a conflict, and the next one counts", async () => {
  const { ada, bob, stored, enterTunnel, heal } = await sharedList();
  await enterTunnel();
  await append(ada, "first");
  await lists(ada).update("a", (items) => {
    if (items!.includes("bob")) throw new Error("Taken.");
    return [...items!, "picky"];
  });
  await append(ada, "last");
  await append(bob, "bob");
  await heal();
  const { value, values } = await stored();
  expect([value, values.length]).toEqual([["bread", "bob", "first", "last"], 2]);
  expect(values).toContainEqual(["bread", "first", "picky"]);
});

describe("an update that collides after a reload", () => {
  async function withConflict() {
    const world = await sharedList();
    await world.enterTunnel();
    await lists(world.bob).update("a", () => ["bob"]);
    await world.cluster.pass(1_000);
    await lists(world.ada).update("a", () => ["tea"]);
    await world.cluster.restart(1);
    await world.heal();
    return world;
  }

  test("hides no edit, and outlasts later updates, which all count", async () => {
    const { server, bob, eve, stored } = await withConflict();
    expect((await stored()).value).toEqual(["bob"]);
    await Promise.all([append(bob, "1"), append(eve, "2"), append(server, "3"), append(server, "4")]);
    const { value, values } = await stored();
    expect([value!.toSorted(), values.length]).toEqual([["1", "2", "3", "4", "bob"], 2]);
    expect(values).toContainEqual(["tea"]);
  });

  test("is resolved by an update with the context of the read that showed it", async () => {
    const { bob, eve, stored } = await withConflict();
    const { values, context } = await lists(bob).get("a");
    await append(eve, "eve");
    await lists(bob).update("a", (items) => [...new Set([...items!, ...values.flat()])], { context });
    expect((await stored()).values).toEqual([["bob", "eve", "tea"]]);
  });

  test("is refused once the key has many conflicts, and the key stays writable", async () => {
    const { cluster, server, bob, ada, stored, enterTunnel, heal } = await sharedList();
    await enterTunnel();
    await lists(ada).update("a", () => ["tea"]);
    const reloaded = await cluster.restart(1);
    const others = server.bucket("lists", { overwrites: "nothing" });
    await cluster.pass(10);
    for (let n = 1; n < CONFLICTS_MAX; n++) await others.put("a", [`${n}`]);
    await heal();
    expect(reloaded.refusedWrites.current).toMatchObject([{ value: ["tea"], error: { reason: "limit" } }]);
    await append(bob, "bob");
    const { value, values } = await stored();
    expect([value![1], values.flat()]).toEqual(["bob", expect.arrayContaining(["bread", "1", "14"])]);
  });
});

test("a guest's update outranks the sibling of a member whose clock is ahead", async () => {
  const { cluster, ada, stored } = await sharedList();
  const fast = await cluster.add({ light: true });
  fast.faults.skewClock(3_600_000);
  for (const item of ["old", "new"])
    await fast
      .bucket("lists", { overwrites: "nothing" })
      .put("a", [item])
      .then(() => cluster.pass(10));
  await append(ada, "ada");
  expect((await stored()).value).toEqual(["new", "ada"]);
});

test("many steps that cannot run again leave one conflict, with their last result", async () => {
  const { ada, bob, enterTunnel, heal } = await sharedList();
  await ada.bucket("votes").put("a", 0);
  await enterTunnel();
  let step = 1;
  for (let n = 0; n < 30; n++) await ada.bucket<number>("votes").update("a", (count) => count! + step);
  step = 0;
  await bob.bucket("votes").put("a", 500);
  await heal();
  const { value, values } = await bob.bucket("votes").get("a");
  expect([value, new Set(values), ada.refusedWrites.current]).toEqual([500, new Set([30, 500]), []]);
});

test("a late update neither deletes a newer value by its expiry, nor revives an expired one", async () => {
  const { cluster, ada, bob, stored, enterTunnel, heal } = await sharedList();
  await lists(ada).put("b", [], { expiresMs: 30_000 });
  await enterTunnel();
  await lists(ada).update("a", (items) => [...items!, "tea"], { expiresMs: 10_000 });
  await lists(ada).update("b", (items = []) => [...items, "tea"]);
  await cluster.pass(20_000);
  await append(bob, "bob");
  await heal();
  expect([(await stored()).value, (await lists(bob).get("b")).value]).toEqual([["bread", "bob"], undefined]);
});

test("repeated cuts within one browser lose no update, and stop adding conflicts at the limit", async () => {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  while (cluster.stores.length < 3) await cluster.add({ sameBrowserAs: 0 });
  const [ada, bob] = [cluster.stores[0]!, cluster.stores[1]!];
  await lists(ada).put("a", []);
  for (let n = 0; n < CONFLICTS_MAX + 2; n++) {
    ada.faults.cutOff();
    await Promise.all([append(ada, `ada ${n}`), append(bob, `bob ${n}`)]);
    ada.faults.heal();
    await cluster.pass(15_000);
  }
  const { values } = await lists(bob).get("a");
  expect([values.length, new Set(values.flat()).size]).toEqual([CONFLICTS_MAX, 2 * (CONFLICTS_MAX + 2)]);
});
