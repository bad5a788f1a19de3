/** What `status.tombstonesKeptBy` reports in a cluster with a server. */

import { expect, onTestFinished, test } from "vitest";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import type { StoreParts } from "./parts.ts";

const KEEPER = { zone: `keeper:${nodeId(1)}`, isServer: true };

/** Node 1 is the server. A key has been deleted. */
async function clusterWith(server: Partial<StoreParts>) {
  const cluster = new MemoryCluster("tombstones", {}, { reapAfterMs: 1_000 });
  onTestFinished(() => cluster.close());
  cluster.partsOf = (n) => (n === 1 ? server : {});
  await import("../../core/extensions/tombstones/reaping.ts");
  for (const n of [1, 2, 3]) await cluster.open(n);
  await cluster.clock.pass(20_000);
  const tabs = cluster.stores.slice(1);
  await cluster.clock.during(tabs[0]!.delete("notes/gone"));
  const keptBy = () => tabs.flatMap(({ status }) => status.tombstonesKeptBy);
  const isReaped = async () => (await cluster.clock.during(tabs[0]!.get("notes/gone"))).siblings.length === 0;
  return { cluster, keptBy, isReaped };
}

test.each([
  ["keeps data", KEEPER],
  ["keeps none", { zone: "seed", isServer: true, capacity: 0 }],
])("a server that %s is named until it is restarted with reapAfterMs", async (_, server) => {
  const { cluster, keptBy, isReaped } = await clusterWith({ ...server, reapAfterMs: undefined });
  await cluster.clock.pass(40_000);
  expect(keptBy()).toEqual([{ node: nodeId(1), why: "not-reaping" }]);
  expect(await isReaped()).toBe(false);

  await cluster.stores[0]!.close();
  cluster.partsOf = () => server;
  await cluster.open(1);
  await cluster.clock.pass(90_000);
  expect(keptBy()).toEqual([]);
  expect(await isReaped()).toBe(true);
});

test("a server that keeps data is named while it is down", async () => {
  const { cluster, keptBy } = await clusterWith(KEEPER);
  await cluster.stores[0]!.close();
  await cluster.clock.pass(40_000);
  expect(keptBy()).toEqual([{ node: nodeId(1), why: "unreachable" }]);
});

test("a tombstone that the server has reaped causes no second round", async () => {
  const { cluster, isReaped } = await clusterWith(KEEPER);
  let rounds = 0;
  cluster.stores[0]!.on("trace", ({ note }) => void (note.what === "epochs-renewed" && rounds++));
  await cluster.clock.pass(90_000);
  expect(await isReaped()).toBe(true);
  expect(rounds).toBe(1);
});
