/**
 * Stores on memory links and disks: what the status says of the cluster, and which parameters a newcomer expects.
 */

import { expect, onTestFinished, test } from "vitest";
import { type ClusterParameters, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import { ParametersDifferError } from "../../base/errors.ts";
import { MemoryCluster, nodeId as id } from "../../testing/memory-cluster.ts";
import type { TabringStore } from "./store.ts";
import type { StoreParts } from "./parts.ts";

function world(parameters: Partial<ClusterParameters> = {}) {
  const cluster = new MemoryCluster("c", parametersFrom({ partitions: 16, ...parameters }));
  onTestFinished(() => cluster.close());
  const openNode = async (n: number, parts: Partial<StoreParts> = {}): Promise<TabringStore> => {
    cluster.partsOf = () => ({ zone: "z", ...parts });
    const store = await cluster.start(n);
    await cluster.clock.pass(10_000);
    return store;
  };
  return { clock: cluster.clock, openNode };
}

// Paper: D13.
test("the status reports how many zones the owners of a key span", async () => {
  const { openNode } = world();
  const first = await openNode(1, { zone: "east" });
  expect(first.status).toMatchObject({ zonesOfKeys: 1, oneZone: true });
  await openNode(2, { zone: "east" });
  expect(first.status).toMatchObject({ members: 2, zonesOfKeys: 1, oneZone: true });
  await openNode(3, { zone: "west" });
  await openNode(4, { zone: "west" });
  expect(first.status).toMatchObject({ members: 4, zonesOfKeys: 2, oneZone: false });
  await openNode(5, { zone: "south" });
  expect(first.status).toMatchObject({ members: 5, zonesOfKeys: 3, oneZone: false });
});

// Paper: D6.
test.each([1, 2, 3] as const)("with placement %i the store shows tokens and first owners", async (placement) => {
  const { openNode } = world({ partitions: 32, placement });
  const first = await openNode(1);
  const second = await openNode(2);
  expect(first.nodes().map((node) => node.tokens)).toEqual(placement === 3 ? [16, 16] : [8, 8]);
  const { owners } = first.ring();
  expect(owners).toHaveLength(32);
  expect(new Set(owners)).toEqual(new Set([id(1), id(2)]));
  expect(second.ring().owners).toEqual(owners);
  expect(second.status).toMatchObject({ state: "online", partitionsOwned: 32, partitionsHeld: 32 });
});

test("a new node does not join a cluster with unexpected parameters, and reports why", async () => {
  const { clock, openNode } = world({ n: 3 });
  await openNode(1);
  const wary = await openNode(2, { expects: { n: 5, placement: 1 } });
  expect(wary.status.state).toBe("waiting");
  expect(wary.status.reason).toMatch(/n is 5 here and 3 there, placement is 1 here and 3 there/);
  const refused = expect(wary.ready()).rejects.toBeInstanceOf(ParametersDifferError);
  await clock.pass(10_000);
  await refused;
  const content = await openNode(3, { expects: { n: 3 } });
  expect(content.status).toMatchObject({ state: "online", members: 2 });
});
