import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import type { Key, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { Budget } from "./durability-budget.ts";
import { DurabilityChecker } from "../checkers/durability-checker.ts";
import { PutCopies } from "../checkers/put-copies.ts";
import { History } from "../clients/client-history.ts";
import { calmCluster } from "../testing/calm-cluster.ts";

const key = "carts/ada" as Key;
const address = recordAddress(key, positionOf(key));

/** By default three members, which have all records, and one acknowledged put. */
function cluster(names = ["a", "b", "c"]) {
  const { simulator, nodes } = calmCluster(names);
  const history = new History();
  const durability = new DurabilityChecker(simulator, history);
  const copies = new PutCopies(simulator, history);
  simulator.runUntil(30_000);
  const before = nodes.map((node) => simulator.diskOf(node).picture());
  const value = utf8Encode("milk");
  const operation = history.put(key, {
    operation: "00000000000000000000000000000001" as OperationId,
    value,
    context: [],
    seen: undefined,
  });
  const write = {
    value,
    context: [],
    operation: operation.operation,
    at: 0,
    w: undefined,
    policy: "siblings",
  } as const;
  simulator.put(nodes[0]!, key, write, {}, (result) => {
    if (result?.outcome === "put")
      operation.acknowledged = { needed: result.report.needed, at: simulator.now, coordinator: nodes[0]! };
  });
  simulator.runUntil(simulator.now + 5_000);
  expect(operation.acknowledged?.needed).toBe(2);
  return { simulator, history, copies, operation, nodes, before, budget: new Budget(simulator, history, durability) };
}

test("fewer than W copies of an acknowledged put may be lost", () => {
  const { simulator, copies, operation, nodes, budget } = cluster();
  expect(copies.count(operation)).toBe(3);
  expect(budget.loseRecord(nodes[0]!, address)).toBe(true);
  simulator.diskOf(nodes[0]!).lose("records", address);
  expect(copies.count(operation)).toBe(2);
  expect(operation.copiesLost).toBe(1);
  for (const node of nodes.slice(1)) {
    expect(budget.loseRecord(node, address)).toBe(false);
    expect(budget.loseDisk(node)).toBeUndefined();
  }
  expect(budget.loseDisk(nodes[0]!)).toBe(0);
});

test("a put that was not acknowledged may lose all copies but one", () => {
  const { simulator, operation, nodes, budget } = cluster();
  operation.acknowledged = undefined;
  for (const node of nodes) {
    const last = node === nodes[2];
    expect(budget.loseRecord(node, address)).toBe(!last);
    if (!last) simulator.diskOf(node).damage("records", address);
  }
});

test("neither a restore nor a lost disk may leave only corrupt copies of a record", () => {
  const { simulator, operation, nodes, before, budget } = cluster(["a", "b"]);
  operation.acknowledged = undefined;
  const [a, b] = [nodes[0]!, nodes[1]!];
  for (const node of nodes) simulator.crash(node);
  simulator.diskOf(a).damage("records", address);
  expect(budget.loseDisk(b)).toBeUndefined();
  expect(budget.turnBack(b, before[1]!)).toBe(false);
  expect(simulator.diskOf(b).get("records", address)).toBeDefined();
  expect(budget.turnBack(a, before[0]!)).toBe(true);
  expect(budget.turnBack(b, before[1]!)).toBe(true);
});

test("the last intact owner must keep its record, even if a former owner still has a copy", () => {
  const { simulator, copies, operation, nodes, budget } = cluster(["a", "b", "c", "d"]);
  operation.acknowledged = undefined;
  const owners = nodes.filter((node) => copies.isAt(node, operation));
  const former = nodes.find((node) => !owners.includes(node))!;
  simulator.diskOf(former).goBackTo(simulator.diskOf(owners[0]!).picture());
  expect(copies.count(operation)).toBe(4);
  for (const node of owners) {
    const isLast = node === owners[2];
    expect(budget.loseRecord(node, address)).toBe(!isLast);
    if (!isLast) simulator.diskOf(node).damage("records", address);
  }
});

test("a key whose only copy is corrupt cannot be read until a put replaces it", () => {
  const { simulator, nodes } = calmCluster(["a"]);
  const node = nodes[0]!;
  const outcomes: unknown[] = [];
  const pass = () => simulator.runUntil(simulator.now + 30_000);
  const get = () => simulator.get(node, key, {}, (result) => outcomes.push(result?.outcome));
  const put = (digit: string) => {
    const operation = digit.repeat(32) as OperationId;
    const write = {
      value: utf8Encode(digit),
      context: [],
      operation,
      at: 0,
      w: undefined,
      policy: "siblings",
    } as const;
    simulator.put(node, key, write, {}, (result) => outcomes.push(result?.outcome));
  };
  const corrupt = () => {
    simulator.crash(node);
    simulator.diskOf(node).damage("records", address);
    simulator.restart(node);
  };
  for (const step of [() => put("1"), corrupt, get, () => put("2"), get]) {
    pass();
    step();
  }
  pass();
  expect(outcomes).toEqual(["put", "failed", "put", "got"]);
});

test("a put with one promised copy is forgiven when its disk is lost", () => {
  const { operation, nodes, budget } = cluster();
  operation.acknowledged = { needed: 1, at: 0, coordinator: nodes[0]! };
  expect(budget.loseRecord(nodes[0]!, address)).toBe(false);
  expect(budget.loseDisk(nodes[0]!)).toBe(1);
  expect(operation.forgiven).toBe(true);
});

test("an old disk is restored only within the budget", () => {
  const { simulator, copies, operation, nodes, before, budget } = cluster();
  for (const [i, node] of nodes.entries()) {
    simulator.crash(node);
    expect(budget.turnBack(node, before[i]!)).toBe(i === 0);
  }
  expect(copies.count(operation)).toBe(2);
  expect(operation.copiesLost).toBe(1);
});

test("the last holder of a partition must not be lost, even if the partition is empty", () => {
  const { simulator, operation, nodes, before, budget } = cluster();
  operation.acknowledged = undefined;
  expect(budget.everythingHeld()).toBe(true);
  const nothing = {
    meta: { incarnation: 1, view: undefined, unopened: [] },
    shelves: { records: [], hints: [], history: [] },
    leaves: [],
  };
  for (const [i, node] of nodes.entries()) {
    simulator.crash(node);
    expect(before[i]!.meta?.view).toBeDefined();
  }
  expect(budget.turnBack(nodes[0]!, nothing)).toBe(true);
  expect(budget.turnBack(nodes[1]!, nothing)).toBe(true);
  expect(budget.turnBack(nodes[2]!, nothing)).toBe(false);
});
