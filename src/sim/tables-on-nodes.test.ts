/**
 * Tests the storage, snapshots and limits of tables on complete nodes. Seeds and scenarios test the consensus protocol.
 */

import { expect, test } from "vitest";
import type { NodeId } from "../core/dynamo/protocol/identifiers.ts";
import type { Item, TableRequest, TableResult } from "../core/tables/table-request.ts";
import { calmCluster } from "./testing/calm-cluster.ts";

function clusterOf(...names: string[]) {
  const { simulator, nodes } = calmCluster(names);
  let operations = 0;
  const pass = (ms: number): void => simulator.runUntil(simulator.now + ms);
  const operation = (): string => String(++operations).padStart(32, "0");
  const ask = (node: NodeId, what: TableRequest): TableResult => {
    const results: (TableResult | undefined)[] = [];
    simulator.table(node, what, 10_000, (result) => results.push(result));
    while (results.length === 0) simulator.step();
    return results[0]!;
  };
  const put = (node: NodeId, item: Item, id = operation()) =>
    ask(node, { kind: "write", writes: [{ table: "t", kind: "put", item }], operation: id });
  const get = (node: NodeId, id: number): unknown => {
    const result = ask(node, { kind: "get", keys: [{ table: "t", key: { id } }], isEventual: false });
    return result.outcome === "read" ? JSON.parse(result.items[0]!.text ?? "null") : result;
  };
  const viewOf = (node: NodeId) => simulator.inspect(node)!.tables!;
  const withRole = (role: string): NodeId[] => simulator.running.filter((node) => viewOf(node).role === role);
  pass(5_000);
  const defined = ask(nodes[0]!, { kind: "define", table: "t", settings: { partition: "id" }, operation: operation() });
  expect(defined.outcome).toBe("written");
  pass(2_000);
  return { simulator, nodes, pass, ask, put, get, viewOf, withRole };
}

test("five members choose three voters and one learner, and the group then goes idle", () => {
  const { nodes, viewOf, withRole } = clusterOf("a", "b", "c", "d", "e");
  expect(["leading", "following", "away"].map((role) => withRole(role).length)).toEqual([1, 3, 1]);
  for (const node of nodes) expect(viewOf(node)).toMatchObject({ needed: 2, missing: [], isAsleep: true });
});

test("after log compaction, restarted nodes and a voter that was far behind have every item", () => {
  const { simulator, nodes, pass, put, get, viewOf } = clusterOf("a", "b", "c");
  const [a, b, c] = nodes as [NodeId, NodeId, NodeId];
  const text = "x".repeat(100_000);
  const first = "f".repeat(32);
  put(a, { id: 0, text }, first);
  simulator.crash(c);
  for (let id = 1; id < 100; id++) put(a, { id: id % 60, text: text + id });
  expect([...simulator.diskOf(a).tables.keys()].filter((key) => key.includes("log/")).length).toBeLessThan(50);
  for (const node of [a, b]) simulator.crash(node);
  for (const node of nodes) simulator.restart(node);
  pass(15_000);
  simulator.crash(a);
  expect([get(c, 0), get(c, 59)]).toEqual([
    { id: 0, text: text + 60 },
    { id: 59, text: text + 59 },
  ]);
  expect(viewOf(c).items).toBe(61);
  expect(put(c, { id: 0, text }, first)).toMatchObject({ outcome: "written", items: [] });
  expect(get(c, 0)).toEqual({ id: 0, text: text + 60 });
});

test("a full group rejects writes that add data and accepts writes that free space", () => {
  const { nodes, put } = clusterOf("a");
  const text = "x".repeat(250_000);
  const outcomes = Array.from({ length: 68 }, (_, id) => put(nodes[0]!, { id, text }));
  expect(outcomes.slice(66)).toMatchObject([{ outcome: "written" }, { failure: { code: "full" } }]);
  expect([put(nodes[0]!, { id: 0 }).outcome, put(nodes[0]!, { id: 67, text }).outcome]).toEqual(["written", "written"]);
});

test.each(["state", "log/2"])("a voter whose %s is corrupt cannot vote and receives a new snapshot", (key) => {
  const { simulator, nodes, pass, put, get, viewOf } = clusterOf("a", "b", "c");
  const [a, b, c] = nodes as [NodeId, NodeId, NodeId];
  put(a, { id: 1 });
  for (const node of nodes) simulator.crash(node);
  simulator.diskOf(c).tables.set(`table/0/${key}`, undefined);
  for (const node of [b, c]) simulator.restart(node);
  pass(1_000);
  expect(get(b, 1)).toMatchObject({ failure: { code: "no-majority" } });
  simulator.restart(a);
  pass(40_000);
  expect(viewOf(c)).toMatchObject({ isDoubtful: false, items: 2 });
  expect(viewOf(c).reached).toHaveLength(3);
});

test("a single node with corrupt state does not create empty tables without a recovery", () => {
  const { simulator, nodes, pass, ask, get } = clusterOf("a");
  simulator.crash(nodes[0]!);
  simulator.diskOf(nodes[0]!).tables.set("table/0/state", undefined);
  simulator.restart(nodes[0]!);
  pass(100);
  expect(get(nodes[0]!, 1)).toMatchObject({ failure: { code: "no-majority" } });
  expect(ask(nodes[0]!, { kind: "plan-recovery" })).toMatchObject({ plan: { isNeeded: true, lastIndex: 0 } });
});
