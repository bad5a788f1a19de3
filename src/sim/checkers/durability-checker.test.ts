import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { crc32 } from "../../base/crc32.ts";
import type { Actor, Key, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import { ringOf } from "../../core/dynamo/ring/ring.ts";
import { hintAddress, positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { History } from "../clients/client-history.ts";
import { calmCluster } from "../testing/calm-cluster.ts";
import { DurabilityChecker } from "./durability-checker.ts";
import type { Watched } from "./watched.ts";

const key = "carts/ada" as Key;
const node = "n" as NodeId;
const dot = { actor: "a" as Actor, counter: 1 };
const value = utf8Encode("one");
/** The record that a node stores for the first put. */
const one: DvvSet = {
  clock: [dot],
  siblings: [{ dots: [dot], operation: "one" as OperationId, at: 0, value, checksum: crc32(value) }],
};
const stored = { set: one, minted: undefined };
const record = recordAddress(key, positionOf(key));

function twoPuts() {
  const history = new History();
  const put = (name: string) =>
    history.put(key, { operation: name as OperationId, value: utf8Encode(name), context: [], seen: undefined });
  const operation = put("one");
  return { history, operation, other: put("two") };
}

test("overwriting a record with one whose clock covers less is a violation", () => {
  const { history } = twoPuts();
  const checker = new DurabilityChecker({ nameOf: (name: NodeId) => name } as unknown as Watched, history);
  const empty = { set: { clock: [], siblings: [] }, minted: undefined };
  expect(() => checker.onApplied(node, "records", record, empty, stored)).not.toThrow();
  expect(() => checker.onApplied(node, "records", record, stored, empty)).toThrow(/disk-monotonic/);
});

test("a buffered record that the disk rejects counts as a lost record, even if a hint has the put", () => {
  const { history, operation, other } = twoPuts();
  const owner = "b".repeat(32) as NodeId;
  const absent = "c".repeat(32) as NodeId;
  const hint = hintAddress(key, positionOf(key), absent);
  const disks = new Map<NodeId, Map<string, typeof stored>>([
    [node, new Map([[record, stored]])],
    [owner, new Map([[hint, stored]])],
  ]);
  let buffered: readonly (readonly [Key, DvvSet])[] = [[key, one]];
  const world = {
    nodes: [node, owner],
    nameOf: (name: NodeId) => name,
    stateOf: () => "running",
    buffered: (of: NodeId) => (of === owner ? buffered : []),
    diskOf: (of: NodeId) => {
      const rows = [...disks.get(of)!.keys()];
      return {
        get: (_: unknown, address: string) => disks.get(of)!.get(address),
        count: (store: string) => (store === "hints" ? rows.filter((row) => row === hint).length : 0),
        addresses: () => rows.filter((row) => row === hint),
      };
    },
  } as unknown as Watched;
  const checker = new DurabilityChecker(world, history);
  checker.onStep(owner, { kind: "wake", at: 0 }, []);
  expect(() => checker.onAcknowledged(operation, 2, 2)).not.toThrow();
  buffered = [];
  expect(() => checker.onAcknowledged(operation, 2, 2)).toThrow(/durable-before-ack/);
  checker.onBufferLost(owner, key);
  expect(operation).toMatchObject({ copiesLost: 0, recordsLost: 1, forgiven: false });
  expect(() => checker.onAcknowledged(operation, 2, 2)).not.toThrow();
  // A put that the node never had in memory is not counted as lost.
  expect(other).toMatchObject({ copiesLost: 0, recordsLost: 0 });
});

test.each([
  { owners: ["a"], passes: true },
  { owners: ["a", "b"], passes: false },
])("a release during an acknowledgement must leave a copy for each of $owners", ({ owners, passes }) => {
  const { simulator, nodes } = calmCluster(owners);
  simulator.runUntil(30_000);
  const view = simulator.viewOf(nodes[0]!)!;
  expect(ringOf(view).listOf(key).owners).toHaveLength(owners.length);
  const world = {
    nodes: [nodes[0]],
    nameOf: (name: NodeId) => name,
    stateOf: () => "running",
    viewOf: () => view,
    diskOf: () => ({ get: () => stored, count: () => 0 }),
  } as unknown as Watched;
  const { history, operation } = twoPuts();
  const checker = new DurabilityChecker(world, history);
  const acknowledge = () => checker.onAcknowledged(operation, 2);
  expect(acknowledge).toThrow(/durable-before-ack/);
  checker.onApplied(node, "records", record, stored, null);
  if (passes) expect(acknowledge).not.toThrow();
  else expect(acknowledge).toThrow(/durable-before-ack/);
});

test.each([
  { by: "hints", owners: 2, copies: 2, passes: true },
  { by: "hints", owners: 2, copies: 1, passes: false },
  { by: "hints", owners: 3, copies: 2, passes: false },
  { by: "a release", owners: 2, copies: 2, passes: true },
  { by: "a release", owners: 2, copies: 1, passes: false },
])("a put left to $owners owners by $by may keep $copies of 3 copies: $passes", ({ by, owners, copies, passes }) => {
  const viewWith = (count: number) => {
    const { simulator, nodes } = calmCluster(["a", "b", "c"].slice(0, count));
    simulator.runUntil(30_000);
    return simulator.viewOf(nodes[0]!)!;
  };
  let view = viewWith(owners);
  const keepers = [...ringOf(view).listOf(key).owners];
  const world = {
    nodes: keepers,
    nameOf: (name: NodeId) => name,
    stateOf: () => "running",
    viewOf: () => view,
    diskOf: () => ({ get: () => stored, count: () => 0 }),
  } as unknown as Watched;
  const { history, operation } = twoPuts();
  const checker = new DurabilityChecker(world, history);
  const message = { kind: "replica-put", purpose: "write", key, set: one };
  const received = { kind: "message-received", from: keepers[0], message } as unknown as NodeEvent;
  if (by === "hints") checker.onStep(node, received, []);
  Object.assign(operation, { acknowledged: { needed: 3 } });
  if (by === "a release") checker.onApplied(node, "records", record, stored, null);
  keepers.length = copies;
  view = viewWith(3);
  const drop = () => checker.onApplied(node, "hints", hintAddress(key, positionOf(key), keepers[0]!), stored, null);
  if (passes) expect(drop).not.toThrow();
  else expect(drop).toThrow(/copies-kept/);
});

test.each([
  { records: 3, passes: true },
  { records: 2, passes: false },
])("of four owners that acknowledge, a former one may release, leaving $records: $passes", ({ records, passes }) => {
  const { simulator, nodes } = calmCluster(["a", "b", "c"]);
  simulator.runUntil(30_000);
  const view = simulator.viewOf(nodes[0]!)!;
  const world = {
    nodes: nodes.slice(0, records),
    nameOf: (name: NodeId) => name,
    stateOf: () => "running",
    viewOf: () => view,
    diskOf: () => ({ get: () => stored, count: () => 0 }),
  } as unknown as Watched;
  const { history, operation } = twoPuts();
  const checker = new DurabilityChecker(world, history);
  const acknowledge = () => checker.onAcknowledged(operation, 2, 4);
  expect(acknowledge).toThrow(/by 4 owners/);
  checker.onApplied(node, "records", record, stored, null);
  if (passes) expect(acknowledge).not.toThrow();
  else expect(acknowledge).toThrow(/by 4 owners/);
});
