/** What the shop's ring learns from the reports of real nodes in memory. */

import { expect, onTestFinished, test, vi } from "vitest";
import { CartReports } from "../../app/shop/ring/cart-reports.svelte.ts";
import type { Happening } from "../../app/shop/ring/happenings.ts";
import type { Store } from "../../src/client/api.ts";
import { serveKeyReports, followKey } from "../../src/client/bindings/key-reports.ts";
import { testCluster } from "../../src/testing.ts";

const KEY = "carts/ours";
const idOf = ({ status }: Store) => status.node;

/** The stores are in the order of the key's preference list. */
async function setUp() {
  const cluster = await testCluster(4);
  const stores = cluster.stores[0]!.preferenceList(KEY).map(({ node }) =>
    cluster.stores.find((it) => idOf(it) === node),
  );
  for (const store of cluster.stores) serveKeyReports(store, "carts/");
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  onTestFinished(() => (vi.useRealTimers(), cluster.close()));
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= 100) await cluster.pass(100).then(() => vi.advanceTimersByTime(100));
  };
  const watch = async (store: Store, key = KEY) => {
    const told: Happening[] = [];
    const reports = new CartReports(idOf(store), (happening) => told.push(happening));
    followKey(store, key, (node, report) => reports.onReport(node, report));
    await pass(1_000);
    return { told, reports };
  };
  return { cluster, stores: stores as [Store, Store, Store, Store], pass, watch };
}

test("a light client sees another tab's write, its hint at the fallback, and the handoff", async () => {
  const { cluster, stores, pass, watch } = await setUp();
  const [first, second, away, fallback] = stores.map(idOf);
  const { told, reports } = await watch(await cluster.add({ light: true }));
  stores[2].faults.cutOff();
  await pass(5_000);
  await stores[0].bucket("carts").put("ours", "emma", { operation: "a".repeat(32) });
  await pass(3_000);
  expect(told).toEqual([{ kind: "other-write", coordinator: first, operation: "a".repeat(32) }]);
  expect(Object.fromEntries(reports.arrivalsOf("a".repeat(32)).map(({ node, hintFor }) => [node, hintFor]))).toEqual({
    [first!]: [],
    [second!]: [],
    [fallback!]: [away],
  });
  expect(reports.hintsAt(stores.map(idOf))).toEqual([{ holder: fallback, target: away }]);
  stores[2].faults.heal();
  await pass(10_000);
  expect(told).toContainEqual({ kind: "handoff", ways: [{ from: fallback, to: away }] });
  expect(reports.hintsAt(stores.map(idOf))).toEqual([]);
});

test("a read that repairs a copy is shown with both nodes", async () => {
  const { stores, pass, watch } = await setUp();
  const [writer, reader, behind] = stores;
  const { told } = await watch(writer);
  writer.faults.mute([idOf(behind)]);
  await writer.put(KEY, Uint8Array.of(1));
  await reader.get(KEY, { r: 3 });
  await pass(2_000);
  expect(told).toContainEqual({ kind: "read-repair", from: idOf(reader), to: idOf(behind) });
});

test("a guest gets reports on its own cart, but not on another", async () => {
  const { cluster, stores, watch } = await setUp();
  const channels = { listen: ["hint-news"], send: ["hint-news"] };
  await stores[0].setRole("pupil", { write: ["carts/{self}"], channels });
  const guest = await cluster.add({ grant: await stores[0].grant({ role: "pupil", expiresMs: 3_600_000 }) });
  expect((await watch(guest)).reports.byNode.size).toBe(0);
  expect((await watch(guest, `carts/${guest.status.person}`)).reports.byNode.size).toBeGreaterThan(0);
});
