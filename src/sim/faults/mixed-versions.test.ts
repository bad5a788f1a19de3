/**
 * Tests random upgrades and downgrades against a simple model, in which each host's configuration determines the
 * protocol versions that its node can read.
 */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { Prng } from "../../base/prng.ts";
import { sample } from "../../base/testing/sample.ts";
import { defaultConfig, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Key, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { memberOf } from "../../core/dynamo/membership/membership.ts";
import type { ClientResult } from "../../core/dynamo/protocol/message.ts";
import { DynamoNode } from "../../core/dynamo-node.ts";
import { PROTOCOL_VERSION } from "../../core/dynamo/protocol/protocol-versions.ts";
import { decodeMessage, encodeMessage } from "../../host/wire/codec.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import {
  MixedVersions,
  ONE_VERSION,
  type OlderVersion,
  RECORDED_VERSION,
  canGoBack,
  sampleVersions,
  isOlder,
  olderConfig,
} from "./mixed-versions.ts";
import { calmCluster } from "../testing/calm-cluster.ts";
import { Simulator } from "../world/simulator.ts";
import { Sometimes } from "../checkers/sometimes.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";

test("two seeds of five mix in the previous release and no earlier one, on two thirds of their nodes", () => {
  const plans = Array.from({ length: 2_000 }, (_, seed) => sampleVersions(Prng.fromNumber(seed), 10, 0, 60_000));
  const mixed = plans.filter((plan) => plan.isMixed);
  expect(mixed.length / plans.length).toBeCloseTo(0.4, 1);
  const releases = mixed.flatMap((plan) => plan.releases);
  expect(new Set(releases)).toEqual(new Set([RECORDED_VERSION, undefined]));
  expect(releases.filter(Boolean).length / releases.length).toBeCloseTo(2 / 3, 1);
  for (const plan of plans) if (!plan.isMixed) expect(plan).toEqual(ONE_VERSION);
});

const operations = fc.array(
  fc.record({ node: fc.nat(3), what: fc.constantFrom("put", "upgrade", "downgrade", "crash"), held: fc.boolean() }),
  { minLength: 4, maxLength: 10 },
);
const olderVersions = fc.constantFrom<OlderVersion>(1, 3);

// Paper: E18.
test("random upgrades and downgrades lose no data, and nodes use the newest version that all can read", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.boolean(), { minLength: 4, maxLength: 4 }),
      operations,
      olderVersions,
      (older, acts, version) => {
        const { simulator } = world();
        const base = { ...defaultConfig, antiEntropyMs: 2_000, rebalanceAfterMs: 500 };
        const nodes: NodeId[] = [];
        for (const [i, isOld] of older.entries()) {
          const config = { ...base, zone: `zone-${i}` };
          const found = i === 0 ? { found: parametersFrom({ n: 3, r: 2, w: 2, partitions: 8 }) } : {};
          const seeds = nodes.slice(0, 1);
          nodes.push(
            simulator.add({ name: `n${i}`, config: isOld ? olderConfig(config, version) : config, seeds, ...found }),
          );
        }
        simulator.runUntil(20_000);
        const written: string[] = [];
        for (const [i, { node: index, what, held }] of acts.entries()) {
          const node = nodes[index]!;
          const { zone } = simulator.configOf(node);
          if (what === "put") {
            const key = `carts/${i}`;
            let result: ClientResult | undefined;
            const operation = i.toString(16).padStart(32, "0") as OperationId;
            const write = { value: utf8Encode(key), context: [], operation, at: i, w: undefined };
            simulator.put(node, key as Key, write, {}, (answer) => (result = answer));
            simulator.runUntil(simulator.now + 1_000);
            expect(result?.outcome).toBe("put");
            written.push(key);
          } else {
            simulator.crash(node);
            const newer = { ...base, zone, writesProtocol: held ? version : Infinity };
            const readable = canGoBack(simulator.diskOf(node).meta, version);
            if (what === "upgrade") simulator.reconfigure(node, newer);
            else if (what === "downgrade" && readable)
              simulator.reconfigure(node, olderConfig({ ...base, zone }, version));
            simulator.restart(node);
            simulator.runUntil(simulator.now + 12_000);
          }
          const readBy = (each: NodeId): number => Math.min(PROTOCOL_VERSION, simulator.configOf(each).protocolMax);
          const shared = Math.min(...nodes.map(readBy));
          for (const each of nodes) {
            const view = simulator.viewOf(each)!;
            for (const other of nodes) expect(memberOf(view, other)?.protocolMax).toBe(readBy(other));
            const { writesProtocol } = simulator.configOf(each);
            expect(simulator.inspect(each)?.protocol).toBe(Math.min(shared, writesProtocol));
          }
        }
        for (const key of written)
          for (const node of nodes) {
            let result: ClientResult | undefined;
            simulator.get(node, key as Key, {}, (answer) => (result = answer));
            simulator.runUntil(simulator.now + 1_000);
            expect(result?.outcome === "got" && result.set.siblings.length).toBe(1);
          }
      },
    ),
    { numRuns: sample(12) },
  );
});

test("beside a member of protocol 1, the other members store only metadata that its build can read", () => {
  const { simulator, nodes } = calmCluster(["a", "b"], { config: { writesProtocol: 1 } });
  simulator.add({ name: "old", config: olderConfig(defaultConfig, 1), seeds: nodes });
  simulator.runUntil(20_000);
  for (const node of nodes) {
    simulator.crash(node);
    simulator.reconfigure(node, { ...simulator.configOf(node), writesProtocol: Infinity });
    simulator.restart(node);
  }
  simulator.runUntil(120_000);
  for (const node of nodes) expect(canGoBack(simulator.diskOf(node).meta, 1)).toBe(true);
});

describe("the checker", () => {
  const node = "a".repeat(32) as NodeId;

  test("finds messages that a peer cannot read, and requests sent without a version check", () => {
    const { checker } = world();
    expect(() => checker.onUnread(node, node, "recent-request")).toThrow(InvariantViolation);
    const note = { what: "not-read", by: node, message: "recent-request" } as const;
    expect(() => checker.onStep(node, [{ kind: "note", note }])).toThrow(
      /without checking that the receiver supports it/,
    );
    // A reply is not a violation, because the peer may have been downgraded since it sent the request.
    checker.onStep(node, [{ kind: "note", note: { ...note, message: "recent-reply" } }]);
  });

  test("recognizes the configuration of an older build", () => {
    expect(isOlder(defaultConfig)).toBe(false);
    expect(isOlder(olderConfig(defaultConfig))).toBe(true);
    expect(isOlder(olderConfig(defaultConfig, 3))).toBe(false);
  });
});

function world(): { readonly simulator: Simulator; readonly checker: MixedVersions } {
  const simulator = new Simulator(7, {
    makeNode: (options) => new DynamoNode(options),
    network: { ...calmNetwork, latencyMs: { min: 1, max: 5 } },
    storage: calmStorage,
    codec: { encode: encodeMessage, decode: decodeMessage },
    observer: {
      stepped: (stepped, _, effects) => checker.onStep(stepped, effects),
      unread: (to, from, kind) => checker.onUnread(from, to, kind),
    },
  });
  const options = {
    newer: defaultConfig,
    sometimes: new Sometimes(),
    mayChange: () => true,
    whenAwake: () => undefined,
  };
  const checker = new MixedVersions(simulator, { ...ONE_VERSION, isMixed: true }, options);
  return { simulator, checker };
}
