/** Tests long runs of offline updates of one key, during which another device changes the key. */

import { describe, expect, test } from "vitest";
import type { Store } from "../api.ts";
import { ROW } from "./outbox-row.ts";
import { OfflineCluster } from "./testing/offline-cluster.ts";
import { append, lists, sharedList } from "./testing/shared-list.ts";

const names = (length: number) => Array.from({ length }, (_, n) => `item ${n}`);
const LARGE = "x".repeat(200_000);
const withoutLarge = (values: readonly string[][]) => values.map((items) => items.filter((item) => item !== LARGE));

describe.each(["member", "guest"] as const)("a %s's", (role) => {
  test.each(["one by one", "in one task"])("180 updates of a large value, made %s, all run again", async (pace) => {
    const { cluster, server, ada, bob, enterTunnel, heal, stored } = await sharedList({ role });
    await server.setRole("user", { write: ["lists/"], limits: { valueBytes: 1_000_000 } });
    await cluster.pass(1_000);
    await append(ada, LARGE);
    await enterTunnel();
    // The item depends on the list, so a merge of the results would differ from a second run.
    const number = () => lists(ada).update("a", (items) => [...items!, `item ${items!.length}`]);
    if (pace === "in one task") await Promise.all(Array.from({ length: 180 }, number));
    else for (let n = 0; n < 180; n++) await number();
    await append(bob, "milk");
    await heal();
    await cluster.pass(30_000);
    expect(withoutLarge((await stored()).values)).toEqual([["bread", "milk", ...names(183).slice(3)]]);
    expect(ada.unspread.current).toBe(0);
  });
});

test("folded functions keep what they have read from the page at their calls", async () => {
  const { ada, bob, enterTunnel, heal, stored } = await sharedList({ role: "member" });
  await enterTunnel();
  let field = "";
  const submit = (store: Store) => lists(store).update("a", (items) => [...items!, field]);
  for (field of names(40)) await submit(ada);
  field = "";
  await append(bob, "milk");
  await heal();
  expect((await stored()).values).toEqual([["bread", "milk", ...names(40)]]);
});

test("a folded function that throws on the new value becomes a conflict, and the others take effect", async () => {
  const { ada, bob, enterTunnel, heal, stored } = await sharedList({ role: "member" });
  await enterTunnel();
  await lists(ada).update("a", (items) => {
    if (items!.includes("milk")) throw new Error("There is milk already.");
    return [...items!, "cream"];
  });
  for (const item of names(40)) await append(ada, item);
  await append(bob, "milk");
  await heal();
  const { value, values } = await stored();
  expect(value).toEqual(["bread", "milk", ...names(40)]);
  expect(values.filter((items) => items.includes("cream"))).toHaveLength(1);
});

test("the disk has few of a key's many updates, and a reload delivers all of them", async () => {
  const cluster = await OfflineCluster.withServers(1);
  const phone = await cluster.light();
  await cluster.during(lists(phone.store).put("a", []));
  await cluster.setOffline(phone, true);
  for (const item of names(100)) await cluster.during(append(phone.store, item));
  await cluster.pass(1_000);
  expect([...phone.device!.values.keys()].filter((name) => name.startsWith(ROW)).length).toBeLessThan(20);
  await cluster.crash(phone);
  await cluster.setOffline(phone, false);
  expect((await cluster.during(lists(cluster.tabs[0]!.store).get("a"))).values).toEqual([names(100)]);
});
