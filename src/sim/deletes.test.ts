/**
 * Tests deletes on three simulated nodes: with and without a context, of existing, missing and conflicting values, and
 * while a node is down.
 */

import { expect, test } from "vitest";
import { utf8Decode, utf8Encode } from "../base/bytes.ts";
import { positionOf, recordAddress } from "../core/dynamo/ring/address.ts";
import type { Config } from "../core/dynamo/protocol/config.ts";
import type { Clock, DvvSet } from "../core/dynamo/replica/dvvset.ts";
import type { Key, NodeId, OperationId } from "../core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../core/dynamo/protocol/message.ts";
import { calmCluster } from "./testing/calm-cluster.ts";
import type { Simulator } from "./world/simulator.ts";

const KEY = "carts/ada" as Key;

class World {
  readonly simulator: Simulator;
  readonly nodes: readonly NodeId[];
  #operations = 0;

  constructor(more: Partial<Config> = {}) {
    const options = { parameters: { partitions: 8 }, config: { scrubMs: 1_000, ...more } };
    ({ simulator: this.simulator, nodes: this.nodes } = calmCluster(["a", "b", "c"], options));
    this.pass(30_000);
  }

  pass(ms: number): void {
    this.simulator.runUntil(this.simulator.now + ms);
  }

  #answer(ask: (answer: (result: ClientResult | undefined) => void) => unknown): ClientResult {
    let got: ClientResult | undefined;
    ask((result) => (got = result));
    this.pass(1_000);
    if (got === undefined) throw new Error("no answer");
    return got;
  }

  put(at: number, value: string | null, context: Clock = []): ClientResult & { outcome: "put" } {
    const operation = (++this.#operations).toString(16).padStart(32, "0") as OperationId;
    const write = {
      value: value === null ? null : utf8Encode(value),
      context,
      operation,
      at: this.#operations,
      w: undefined,
      policy: undefined,
    };
    const result = this.#answer((answer) => this.simulator.put(this.nodes[at]!, KEY, write, {}, answer));
    if (result.outcome !== "put") throw new Error(JSON.stringify(result));
    return result;
  }

  get(at: number): { set: DvvSet; values: string[]; tombstones: number } {
    const result = this.#answer((answer) => this.simulator.get(this.nodes[at]!, KEY, {}, answer));
    if (result.outcome !== "got") throw new Error(JSON.stringify(result));
    const { set } = result;
    const values = set.siblings.flatMap(({ value }) => (value === null ? [] : [utf8Decode(value) ?? "not text"]));
    return { set, values: values.sort(), tombstones: set.siblings.length - values.length };
  }

  onDisk(at: number): DvvSet | undefined {
    return this.simulator.diskOf(this.nodes[at]!).get("records", recordAddress(KEY, positionOf(KEY)))?.set;
  }
}

test("a delete with the context of a read leaves no value, and the next read still returns a context", () => {
  const world = new World();
  world.put(0, "one");
  world.put(1, null, world.get(1).set.clock);
  for (const at of [0, 1, 2]) expect(world.get(at)).toMatchObject({ values: [], tombstones: 1 });
  expect(world.get(2).set.clock).not.toEqual([]);
});

test("a delete without a context leaves existing values in place, like a put", () => {
  const world = new World();
  world.put(0, "one");
  world.put(1, null);
  expect(world.get(2)).toMatchObject({ values: ["one"], tombstones: 1 });
});

test("a delete of a key with siblings removes those that its client had read, and leaves later ones", () => {
  const world = new World();
  world.put(0, "one");
  world.put(1, "two");
  const read = world.get(2);
  expect(read.values).toEqual(["one", "two"]);
  world.put(2, "three");
  world.put(0, null, read.set.clock);
  expect(world.get(1)).toMatchObject({ values: ["three"], tombstones: 1 });
  world.put(1, null, world.get(1).set.clock);
  expect(world.get(0)).toMatchObject({ values: [], tombstones: 1 });
});

test("a delete of a missing key leaves a tombstone, and two without context leave two", () => {
  const world = new World();
  world.put(0, null);
  expect(world.get(1)).toMatchObject({ values: [], tombstones: 1 });
  world.put(2, null);
  expect(world.get(1)).toMatchObject({ values: [], tombstones: 2 });
});

test("a put with the context of a delete replaces the tombstone", () => {
  const world = new World();
  world.put(0, "one");
  const { clock } = world.put(0, null, world.get(0).set.clock);
  world.put(2, "again", clock);
  expect(world.get(1)).toMatchObject({ values: ["again"], tombstones: 0 });
});

test("a node that was away receives the delete when it returns", () => {
  const world = new World();
  world.put(0, "one");
  world.simulator.crash(world.nodes[2]!);
  world.pass(10_000);
  world.put(0, null, world.get(0).set.clock);
  world.simulator.restart(world.nodes[2]!);
  expect(world.onDisk(2)?.siblings.map(({ value }) => value === null)).toEqual([false]);
  world.pass(60_000);
  expect(world.onDisk(2)?.siblings.map(({ value }) => value)).toEqual([null]);
});

test("a tombstone is reaped only when every member is reachable", () => {
  const world = new World({ reapAfterMs: 2_000 });
  world.put(0, "one");
  world.simulator.crash(world.nodes[2]!);
  world.pass(10_000);
  const { clock } = world.put(0, null, world.get(0).set.clock);
  world.pass(120_000);
  expect(world.onDisk(0)?.siblings.map(({ value }) => value)).toEqual([null]);
  const kept = world.nodes.slice(0, 2).map((node) => world.simulator.inspect(node)!.reaping);
  expect(kept.flatMap(({ blockedBy }) => blockedBy)).toEqual([{ node: world.nodes[2], why: "unreachable" }]);
  world.simulator.restart(world.nodes[2]!);
  world.pass(120_000);
  for (const at of [0, 1, 2]) expect(world.onDisk(at)).toBeUndefined();
  const reaped = world.nodes.map((node) => world.simulator.statisticsOf(node)!.counts["tombstones-reaped"]);
  expect(reaped).toEqual([1, 1, 1]);
  expect(world.get(1)).toMatchObject({ values: [], tombstones: 0 });
  // A client that still has the old context may use it.
  world.put(1, "again", clock);
  world.put(2, "and again");
  expect(world.get(0)).toMatchObject({ values: ["again", "and again"], tombstones: 0 });
});

test("by default a tombstone is kept and counted", () => {
  const world = new World();
  world.put(0, null);
  world.pass(600_000);
  for (const at of [0, 1, 2]) expect(world.onDisk(at)).toBeDefined();
  const counted = world.nodes.map((node) => world.simulator.inspect(node)!.reaping.tombstones);
  expect(counted.sort()).toEqual([0, 0, 1]);
});
