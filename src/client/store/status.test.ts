/** The status that a store reports in different situations. */

import { afterEach, expect, test } from "vitest";
import type { StoreStatus } from "../api.ts";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import type { TabringStore } from "./store.ts";
import { FIRST_LINK_MS } from "./expected-links.ts";

let cluster: MemoryCluster | undefined;
afterEach(() => cluster?.close());

const value = new Uint8Array([1]);

/** Without `dormantAfterMs`, a member that is left alone soon goes on without those that have closed. */
const WAITING = { dormantAfterMs: 45_000 };

async function clusterOf(size: number, config = {}): Promise<TabringStore[]> {
  cluster = await MemoryCluster.of(size, "test", {}, config);
  return cluster.stores;
}

const stateOf = ({ status }: TabringStore) => [status.state, status.reason];

test('a node with a full disk is "degraded" and says why, until the disk accepts data again', async () => {
  const [first, second] = (await clusterOf(2)) as [TabringStore, TabringStore];
  const events: StoreStatus[] = [];
  first.on("status", (status) => void events.push(status));
  expect(first.status).toMatchObject({ state: "online", diskRefusal: undefined });
  for (const store of [first, second]) store.faults.fillDisk(true);
  await expect(cluster!.clock.during(first.put("carts/ada", value))).rejects.toThrow(/full or failing/);
  for (const store of [first, second]) {
    expect(store.status).toMatchObject({ state: "degraded" });
    expect(store.status.diskRefusal).toContain("disk is full");
    expect(store.status.reason).toMatch(/^This node's disk is rejecting writes\. The disk is full.* All 2 nodes/);
  }
  await cluster!.clock.pass(1_000);
  expect(events.at(-1)?.diskRefusal).toBeDefined();
  for (const store of [first, second]) store.faults.fillDisk(false);
  await cluster!.clock.during(first.put("carts/ada", value));
  await cluster!.clock.pass(1_000);
  expect(stateOf(first)).toEqual(["online", "All 2 nodes are reachable."]);
  expect(events.at(-1)?.diskRefusal).toBeUndefined();
});

test("a closed node reports whether its data was kept, handed over or lost", async () => {
  const [first, second, third] = (await clusterOf(3)) as [TabringStore, TabringStore, TabringStore];
  await third.close();
  expect(stateOf(third)).toEqual(["closed", "This node is stopped: it was closed by the page. Its data is kept."]);
  expect(third.status.reachable).toBe(0);
  await cluster!.open(3);
  await cluster!.clock.pass(20_000);
  await cluster!.clock.during(second.leave());
  expect(cluster!.discarded).toEqual([2]);
  expect(second.status.reason).toBe(
    "This node is stopped: it has left the cluster. Other nodes hold all its data; its local copies were deleted.",
  );
  await first.closeBecause("the browser has deleted its database", "lost");
  expect(first.status.reason).toBe(
    "This node is stopped: the browser has deleted its database. " +
      "Its local copies of the data are lost; the copies on other nodes are safe.",
  );
});

test("a new node that reaches no other node reports that it is waiting, not copying", async () => {
  const [first] = (await clusterOf(1)) as [TabringStore];
  for (let i = 0; i < 20; i++) await cluster!.clock.during(first.put(`carts/${i}`, value));
  const states: string[] = [];
  const opening = cluster!.open(2);
  const second = cluster!.stores.at(-1)!;
  second.on("status", ({ state, members }) => {
    // It is a member now, but has no copy of anything yet.
    if (state === "joining" && states.length === 0) cluster!.hub.cut(nodeId(1), nodeId(2));
    if (members > 0) states.push(state);
  });
  await opening;
  await cluster!.clock.pass(10_000);
  expect(states[0]).toBe("joining");
  expect(second.status.reason).toMatch(
    /^This node has \d+ partitions? to copy, and is waiting for a reachable node\.$/,
  );
  cluster!.hub.heal();
  await cluster!.clock.pass(60_000);
  expect(stateOf(second)).toEqual(["online", "All 2 nodes are reachable."]);
});

test("a node that is alone, or is leaving while others are down, reports that", async () => {
  const [first, second] = (await clusterOf(2, WAITING)) as [TabringStore, TabringStore];
  await second.close();
  await cluster!.clock.pass(30_000);
  expect(stateOf(first)).toEqual(["alone", "The other node is unreachable."]);
  const leaving = first.leave().catch(() => undefined);
  await cluster!.clock.pass(10_000);
  expect(first.status.state).toBe("leaving");
  expect(first.status.reason).toMatch(/If a new owner is unreachable, this node waits for it\.$/);
  await cluster!.open(2);
  await cluster!.clock.during(leaving);
  expect(first.status.reason).toMatch(/it has left the cluster\. Other nodes hold all/);
});

/** Collects the states that the store announces, without repetitions. */
function statesOf(store: TabringStore): string[] {
  const states: string[] = [];
  store.on("status", ({ state }) => void (states.at(-1) === state || states.push(state)));
  return states;
}

test.each([
  [2, "alone"],
  [3, "degraded"],
])('among %i nodes, a silent member makes the state "%s", and is only slow until it is down', async (size, state) => {
  cluster = new MemoryCluster("test");
  // The nodes are tabs of one device. A device that hears no other device must assume that it is offline.
  cluster.partsOf = () => ({ zone: "laptop" });
  for (let n = 1; n <= size; n++) await cluster.open(n);
  await cluster.clock.pass(20_000);
  const first = cluster.stores[0]!;
  const announced: StoreStatus[] = [];
  first.on("status", (status) => void announced.push(status));
  const reachability = () => first.nodes().find(({ node }) => node === nodeId(2))!.reachability;
  for (const other of [1, 3]) cluster.hub.cut(nodeId(other), nodeId(2));
  while (reachability() === "up") await cluster.clock.pass(100);
  await cluster.clock.pass(200);
  expect(reachability()).toBe("suspect");
  expect(announced.at(-1)).toMatchObject({ state, onlySlow: true, reachable: size - 1 });
  expect(first.status.reason).toMatch(/ 1 node is linked, but slow to answer\./);
  await cluster.clock.pass(10_000);
  expect(reachability()).toBe("down");
  expect(announced.at(-1)).toMatchObject({ state });
  expect(announced.at(-1)).not.toHaveProperty("onlySlow");
});

/** Restarts the first of three nodes, while the third is closed or cannot be linked. */
async function restartedWithout(third: "closed" | "cut"): Promise<TabringStore> {
  const [first, , last] = (await clusterOf(3)) as [TabringStore, TabringStore, TabringStore];
  await first.close();
  if (third === "closed") await last.close();
  else cluster!.hub.cut(nodeId(1), nodeId(3));
  return cluster!.open(1);
}

test('a node is "joining" while its first link to a running member is being made, and then "online"', async () => {
  const first = await restartedWithout("cut");
  expect(stateOf(first)).toEqual(["joining", "This node is connecting to 1 other node."]);
  const states = statesOf(first);
  cluster!.hub.heal();
  await cluster!.clock.pass(2 * FIRST_LINK_MS);
  expect(states.filter((state) => state !== "joining")).toEqual(["online"]);
});

test('a node announces "degraded" when its first link to a running member has taken too long', async () => {
  const states = statesOf(await restartedWithout("cut"));
  await cluster!.clock.pass(FIRST_LINK_MS - 4_000);
  expect(states.at(-1)).toBe("degraded");
});

test('a node is "degraded" at once if a member that it has never heard is not running', async () => {
  expect(stateOf(await restartedWithout("closed"))).toEqual(["degraded", "2 of 3 nodes are reachable."]);
});

test("the status of a closed light client does not mention data", async () => {
  await clusterOf(1);
  const light = await cluster!.open(9, true);
  await light.close();
  expect(light.status.reason).toBe("This node is stopped: it was closed by the page.");
});
