/** Tests the DynamoDB paper's claims about tables and their replicas on complete simulated nodes. */

import { expect, test } from "vitest";
import { defaultConfig } from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Item, ItemWrite } from "../../core/tables/table-request.ts";
import { RoomOfNodes } from "../tables/room-of-nodes.ts";

/** Starts one node per entry of `zones`, and creates a table of orders. The first node is the leader. */
function shop(zones: readonly string[]) {
  const room = new RoomOfNodes(1);
  const simulator = room.time;
  const nodes = room.open(zones);
  const settings = { partition: "customer", sort: "at" };
  room.resultOf(nodes[0]!, { kind: "define", table: "orders", settings, operation: room.operation() });
  simulator.runUntil(simulator.now + 5_000);
  return {
    simulator,
    nodes,
    write: (node: NodeId, ...writes: ItemWrite[]) =>
      room.resultOf(node, { kind: "write", writes, operation: room.operation() }),
    orders: (node: NodeId, partition: string, isEventual = false) => {
      const request = { kind: "query", table: "orders", partition, isReverse: false, limit: 10, isEventual } as const;
      const result = room.resultOf(node, request);
      if (result?.outcome !== "read") return undefined;
      return { at: result.items.map(({ text }) => (JSON.parse(text!) as Item)["at"]), ...result.report };
    },
  };
}

const order = (customer: string, at: number): ItemWrite => ({
  table: "orders",
  kind: "put",
  item: { customer, at },
  condition: "absent",
});

// Paper: E1.
test("the items of a partition key come in the order of their sort keys; a transaction writes all or none", () => {
  const { nodes, write, orders } = shop(["a", "b", "c"]);
  const [a, b, c] = nodes as [NodeId, NodeId, NodeId];
  expect(write(b, order("ada", 10), order("bob", 5), order("ada", 9))).toMatchObject({ outcome: "written" });
  expect(write(c, order("ada", 1), order("bob", 5))).toMatchObject({ outcome: "written", failed: 1 });
  expect(orders(a, "ada")?.at).toEqual([9, 10]);
  expect(orders(a, "bob")?.at).toEqual([5]);
});

// Paper: E2.
test("the voters span three zones; strong reads go to the leader, and eventual reads to a local replica", () => {
  const { simulator, nodes, write, orders } = shop(["a", "a", "a", "a", "b", "b", "b", "c"]);
  const [leader, other] = [nodes[0]!, nodes.at(-1)!];
  const seats = simulator.inspect(leader)!.tables!.reached;
  expect(seats.map(({ node }) => simulator.configOf(node).zone).sort()).toEqual(["a", "b", "c"]);
  write(other, order("ada", 1));
  expect(orders(other, "ada")).toMatchObject({ at: [1], by: leader, proof: "lease" });
  expect(orders(other, "ada", true)).toMatchObject({ by: other, proof: "copy" });
});

// Paper: E2.
test("a partitioned leader serves reads under its lease, and its successor writes only after the lease expires", () => {
  const { simulator, nodes, write, orders } = shop(["a", "b", "c"]);
  const [a, b, c] = nodes as [NodeId, NodeId, NodeId];
  write(a, order("ada", 1));
  const leasedAt = simulator.now;
  // The other nodes notice the partition almost immediately, so that only the lease can make them wait.
  simulator.network.profile = { ...simulator.network.profile, noticeMs: { min: 50, max: 50 } };
  simulator.partition([[a], [b, c]]);
  expect(orders(a, "ada")).toMatchObject({ at: [1], by: a, proof: "lease" });
  expect(write(b, order("ada", 2))).toMatchObject({ outcome: "written" });
  expect(simulator.now).toBeGreaterThan(leasedAt + defaultConfig.tableLeaseMs);
  expect(orders(a, "ada")).toBeUndefined();
  expect(orders(a, "ada", true)?.at).toEqual([1]);
  expect(orders(c, "ada")?.at).toEqual([1, 2]);
});
