import { describe, expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { hintAddress, partitionOf, positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import type { StoredRecord, Write } from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { Ring } from "../../core/dynamo/ring/ring.ts";
import { CopyChecker } from "./copy-checker.ts";
import { History } from "../clients/client-history.ts";
import { calmCluster, violationOf } from "../testing/calm-cluster.ts";

const key = "carts/ada" as Key;
const position = positionOf(key);
const atRecord = recordAddress(key, position);

/** A settled cluster of five members. Three of them own the key and store one put of it. */
function world() {
  const { simulator, nodes } = calmCluster(["n0", "n1", "n2", "n3", "n4"]);
  simulator.runUntil(30_000);
  const history = new History();
  const value = utf8Encode("milk");
  const { operation } = history.put(key, {
    operation: "milk" as OperationId,
    value,
    context: [],
    seen: undefined,
  });
  const write = { value, context: [], operation, at: 0, w: undefined, policy: "siblings" } as const;
  simulator.put(nodes[0]!, key, write, {}, () => undefined);
  simulator.runUntil(40_000);
  const ring = new Ring(simulator.inspect(nodes[0]!)!.view!);
  const partition = partitionOf(position, ring.view.claims.length);
  const { owners } = ring.preferenceList(partition);
  const strangers = nodes.filter((node) => !owners.includes(node));
  const onDisk = (node: NodeId, ...writes: Write[]): void => {
    simulator.diskOf(node).commit(-1, writes);
    simulator.runUntil(simulator.now + 100);
  };
  const record: StoredRecord = simulator.diskOf(owners[0]!).get("records", atRecord)!;
  return {
    simulator,
    history,
    copyChecker: new CopyChecker(simulator, history),
    partition,
    owners,
    strangers,
    record,
    onDisk,
  };
}

const removal: Write = { store: "records", address: atRecord, record: null };

// Paper: D22.
describe("a hint may be dropped", () => {
  test("when its target has it", () => {
    const { copyChecker, owners, strangers, record, onDisk } = world();
    const target = owners[0]!;
    const drop = () => copyChecker.onRemoved(strangers[0]!, "hints", hintAddress(key, position, target), record);
    expect(violationOf(drop)).toBeUndefined();
    onDisk(target, removal);
    expect(violationOf(drop)).toBe("copies-kept");
  });

  test("when W owners have it, if its target is not an owner", () => {
    const { copyChecker, owners, strangers, record, onDisk } = world();
    const drop = () => copyChecker.onRemoved(strangers[0]!, "hints", hintAddress(key, position, strangers[1]!), record);
    onDisk(owners[0]!, removal);
    expect(violationOf(drop)).toBeUndefined();
    onDisk(owners[1]!, removal);
    expect(violationOf(drop)).toBe("copies-kept");
  });
});

test("a hint counts as delivered only after a confirmation, whatever is on the disks", () => {
  const { copyChecker, owners, strangers, record } = world();
  const [keeper, departed] = strangers as [NodeId, NodeId];
  const started = { kind: "started", at: 0 } as const;
  const sent = (to: NodeId, request: number): Effect => ({
    kind: "send",
    to,
    epoch: 1,
    lane: "background",
    message: {
      kind: "replica-put",
      request,
      ring: 0,
      ttlMs: 1,
      purpose: "hint",
      key,
      set: record.set,
      hintFor: undefined,
      durability: "strict",
    },
  });
  const told = (from: NodeId, request: number, outcome: "stored" | "refused"): NodeEvent => ({
    kind: "message-received",
    at: 0,
    from,
    epoch: 1,
    message: { kind: "replica-put-reply", request, ring: 0, outcome, owner: true, durability: "strict", counted: [] },
  });
  const delivered = (target: NodeId): Effect => ({ kind: "note", note: { what: "hint-delivered", key, target } });
  const lets = (target: NodeId, event: NodeEvent) =>
    violationOf(() => copyChecker.onStep(keeper, [delivered(target)], event));
  const [first, second, third] = owners as [NodeId, NodeId, NodeId];
  copyChecker.onStep(keeper, [sent(first, 1), sent(second, 2), sent(third, 3)], started);
  expect(lets(departed, told(first, 1, "stored"))).toBe("copies-kept");
  expect(lets(first, told(first, 1, "stored"))).toBeUndefined();
  expect(lets(departed, told(second, 2, "refused"))).toBe("copies-kept");
  expect(lets(departed, told(second, 3, "stored"))).toBe("copies-kept");
  expect(lets(departed, told(third, 3, "stored"))).toBeUndefined();
});

test("a record may be dropped when all owners have it, except for copies lost to a fault", () => {
  const { copyChecker, history, owners, strangers, record, onDisk } = world();
  const drop = () => copyChecker.onRemoved(strangers[0]!, "records", atRecord, record);
  expect(violationOf(drop)).toBeUndefined();
  onDisk(owners[2]!, removal);
  expect(violationOf(drop)).toBe("copies-kept");
  history.of(key).operations[0]!.copiesLost = 1;
  expect(violationOf(drop)).toBeUndefined();
});

describe("a new holder may serve reads", () => {
  const holds = (partition: number): Effect => ({ kind: "note", note: { what: "partition-held", partition } });
  const opens = (partition: number): Effect => ({ kind: "note", note: { what: "partition-opened", partition } });

  test("if it has the puts that a quorum of the other holders had when it became a holder", () => {
    const { copyChecker, strangers, partition, record, onDisk } = world();
    const copier = strangers[0]!;
    copyChecker.onStep(copier, [holds(partition)]);
    expect(violationOf(() => copyChecker.onStep(copier, [opens(partition)]))).toBe("placement");
    copyChecker.onStep(copier, [holds(partition)]);
    onDisk(copier, { store: "records", address: atRecord, record });
    expect(violationOf(() => copyChecker.onStep(copier, [opens(partition)]))).toBeUndefined();
  });

  test("even if it lacks a put that fewer than W of the other holders had", () => {
    const { copyChecker, owners, strangers, partition, onDisk } = world();
    onDisk(owners[0]!, removal);
    onDisk(owners[1]!, removal);
    copyChecker.onStep(strangers[0]!, [holds(partition)]);
    expect(violationOf(() => copyChecker.onStep(strangers[0]!, [opens(partition)]))).toBeUndefined();
  });
});

test("in a settled cluster only owners have a record, unless an owner's disk was lost", () => {
  const { simulator, copyChecker, owners, strangers, record, onDisk } = world();
  expect(copyChecker.astray()).toBeUndefined();
  onDisk(strangers[0]!, { store: "records", address: atRecord, record });
  expect(copyChecker.astray()).toContain("does not own");
  simulator.wipe(owners[0]!, "n5");
  expect(copyChecker.astray()).toBeUndefined();
});

test("in a settled cluster a node knows of every hint on its disk", () => {
  const { copyChecker, owners, strangers, record, onDisk } = world();
  const address = hintAddress(key, position, owners[0]!);
  onDisk(strangers[0]!, { store: "hints", address, record });
  expect(copyChecker.astray()).toContain("1 hints on its disk and knows of 0");
  onDisk(strangers[0]!, { store: "hints", address, record: null });
  expect(copyChecker.astray()).toBeUndefined();
});
