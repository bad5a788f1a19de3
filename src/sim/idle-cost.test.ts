/** Checks that the work of an idle node does not grow with the number of keys. Work is counted, not timed. */

import { expect, test } from "vitest";
import { utf8Encode } from "../base/bytes.ts";
import type { Effect } from "../core/protocol/effect.ts";
import type { Key, OperationId } from "../core/dynamo/protocol/identifiers.ts";
import { encodeMessage } from "../host/wire/codec.ts";
import { calmCluster } from "./testing/calm-cluster.ts";

const NODES = 4;
const IDLE_MS = 120_000;

interface Cost {
  readonly steps: number;
  readonly messages: number;
  readonly bytes: number;
  readonly stores: number;
  readonly entriesRead: number;
}

/** The total work of all nodes during `IDLE_MS`, in a settled cluster with this many keys. */
function idleCost(keys: number): Cost {
  const cost = { steps: 0, messages: 0, bytes: 0, stores: 0, entriesRead: 0 };
  let counts = false;
  const onEffect = (effect: Effect): void => {
    if (effect.kind === "store") cost.stores++;
    else if (effect.kind === "send") {
      cost.messages++;
      cost.bytes += encodeMessage(effect.message, effect.epoch).length;
    }
  };
  const names = Array.from({ length: NODES }, (_, i) => `n${i}`);
  const { simulator, nodes } = calmCluster(names, {
    observer: {
      stepped: (_node, event, effects) => {
        if (!counts) return;
        cost.steps++;
        if (event.kind === "scanned") cost.entriesRead += event.entries.length;
        effects.forEach(onEffect);
      },
    },
  });
  simulator.runUntil(20_000);
  let acknowledged = 0;
  for (let i = 0; i < keys; i++) {
    const operation = i.toString(16).padStart(32, "0") as OperationId;
    const write = { value: utf8Encode(`value ${i}`), context: [], operation, at: simulator.now, w: undefined };
    simulator.put(nodes[i % NODES]!, `keys/${i}` as Key, write, {}, (result) => {
      if (result?.outcome === "put") acknowledged++;
    });
    if (i % 50 === 0) simulator.runUntil(simulator.now + 20);
  }
  simulator.runUntil(simulator.now + 180_000);
  expect(acknowledged).toBe(keys);
  counts = true;
  simulator.runUntil(simulator.now + IDLE_MS);
  return cost;
}

test("an idle node costs no more with many keys than with few", () => {
  const [few, many] = [idleCost(2_000), idleCost(10_000)];
  expect(many.messages).toBeLessThanOrEqual(1.1 * few.messages);
  expect(many.bytes).toBeLessThanOrEqual(1.1 * few.bytes);
  expect(many.steps).toBeLessThanOrEqual(1.1 * few.steps);
  expect(many.stores).toBeLessThanOrEqual(1.1 * few.stores + 2);
  // The scrub reads one page at a time, however many there are.
  expect(many.entriesRead).toBeLessThanOrEqual(1.1 * few.entriesRead);
  // The cost is also low: one gossip message and one ping for each link, of some dozens of bytes each.
  expect(many.bytes / NODES / (IDLE_MS / 1_000)).toBeLessThan(100);
}, 120_000);
