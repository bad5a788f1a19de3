/** One server grows to three while its tables are too large for writes to wait for the copy. */

import { expect, test } from "vitest";
import { redundancyOf } from "../../src/server/node/redundancy.ts";
import { DynamoNode } from "../../src/core/dynamo-node.ts";
import type { Config } from "../../src/core/dynamo/protocol/config.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { TableSettings } from "../../src/core/tables/table-request.ts";
import { TablesWatch } from "../../src/host/driver/tables-watch.ts";
import { rateOf } from "../../src/sim/world/lines.ts";
import { LOG_ONLY, ServerCluster } from "../../src/sim/servers/server-cluster.ts";

const KBIT = 8_000;

/** Returns while the two new servers are getting their copies of 1.25 MB. */
function growing(third: Partial<Config>, settings: Partial<TableSettings>) {
  const nodes: DynamoNode[] = [];
  const cluster = new ServerCluster(1, { makeNode: (own) => nodes[nodes.push(new DynamoNode(own)) - 1]! });
  const a = cluster.add();
  cluster.pass(3_000);
  cluster.define(a, "stock", settings);
  for (let i = 0; i < 25; i++) cluster.put(a, "stock", { id: `old ${i}`, text: "x".repeat(50_000) });
  const [b, c] = [cluster.add(), cluster.add(third)];
  for (const node of [b, c]) cluster.simulator.network.setRate(node, rateOf(KBIT, KBIT));
  return { cluster, nodes, a, b, c };
}

/** Reads the status as a store does, which keeps it until the watch reports a change. */
function observer(node: DynamoNode, self: NodeId) {
  const watch = new TablesWatch(node);
  let tables = watch.status;
  return () => {
    if (watch.hasChanged()) tables = watch.status;
    // The source of `/health`, the metrics and `tabring status`, with no other fault that could lower its count.
    const facts = { self, tables, faultOf: () => undefined, areLinked: () => true };
    const health = node.view && redundancyOf({ ...facts, view: node.view });
    const voters = Math.min(...[tables, ...(tables?.partitions ?? [])].map((group) => group?.reached.length ?? 0));
    return { voters, mayFail: health?.tables ?? 0, missing: health?.missing };
  };
}

test.each([
  ["three servers", {}, {}],
  ["a log replica", LOG_ONLY, {}],
  ["a partition", {}, { partitions: { max: 2 } }],
  ["a partition and a log replica", LOG_ONLY, { partitions: { max: 2 } }],
])("the first server may fail as soon as any server reports redundancy: %s", (_, third, settings) => {
  const { cluster, nodes, a, b, c } = growing(third, settings);
  const { simulator } = cluster;
  cluster.until("the servers have started", () => nodes.length === 3);
  const observers = [a, b, c].map((self, i) => observer(nodes[i]!, self));
  const isClaimed = () => observers.map((look) => look()).some(({ voters, mayFail }) => voters > 1 || mayFail > 0);
  const watchFor = (ms: number): void => {
    for (const end = simulator.now + ms; simulator.now < end && !isClaimed();) simulator.step();
  };

  watchFor(1_500);
  expect(isClaimed()).toBe(false);
  cluster.put(a, "stock", { id: "<copying>" });
  expect(cluster.disksWith("<copying>")).toEqual([a]);
  expect(observers[0]!().missing).toEqual(["The tables do not have three working voters."]);

  watchFor(30_000);
  expect(observers.map((look) => look().mayFail)).toContain(1);
  for (const node of [b, c]) simulator.network.hold(a, node);
  simulator.crash(a);
  const keys = ["old 0", "<copying>"].map((id) => ({ table: "stock", key: { id } }));
  expect(cluster.ask(b, { kind: "get", keys, isEventual: false })).toMatchObject({
    items: keys.map(({ key }) => ({ text: expect.stringContaining(key.id) as unknown })),
  });
  cluster.put(b, "stock", { id: "<after>" });
  expect(cluster.disksWith("<after>")).toEqual([b, c]);
});
