/** Rings of simulated nodes. Counts are the same on every machine; times are those of the nodes' steps in Node. */

import { DynamoNode } from "../../src/core/dynamo-node.ts";
import { digestOf } from "../../src/core/dynamo/ring/ring.ts";
import { Simulator } from "../../src/sim/world/simulator.ts";
import { calmNetwork } from "../../src/sim/world/virtual-network.ts";
import { calmStorage } from "../../src/sim/world/virtual-storage.ts";
import { encodeMessage } from "../../src/host/wire/codec.ts";
import { range } from "../items.ts";
import type { Job } from "../rounds.ts";
import { SimulatedRing } from "../simulated-ring.ts";

/** The same for all ring sizes. */
const PARTITIONS = 512;
const IDLE_MS = 10_000;
const KEYS = 1_000;
const JOIN_MS_MAX = 60_000;

type Cost = Record<"micros" | "messages" | "bytes", number>;

export interface SimulatedRow {
  readonly kind: "simulated";
  readonly nodes: number;
  /** Per node and second. */
  readonly idle: Cost;
  /** Per request, summed over all nodes. Half of the requests are gets. */
  readonly request: Cost;
  /** Per node, until all nodes know that a new node holds its partitions. */
  readonly join: Cost;
  readonly joinMs: number;
}

/** Creates a simulator whose nodes add their CPU time and messages to `cost`. */
function meteredSimulator(cost: Cost): Simulator {
  return new Simulator(1, {
    network: calmNetwork,
    storage: calmStorage,
    makeNode: (options) => {
      const node = new DynamoNode(options);
      const step = node.step.bind(node);
      node.step = (event) => {
        const startedAt = performance.now();
        const effects = step(event);
        cost.micros += (performance.now() - startedAt) * 1_000;
        for (const effect of effects) {
          if (effect.kind !== "send") continue;
          cost.messages++;
          cost.bytes += encodeMessage(effect.message, effect.epoch).length;
        }
        return effects;
      };
      return node;
    },
  });
}

/** By default every node has a link to every other, as in the paper. */
export async function simulate(
  nodes: number,
  progress: Job["progress"],
  linksMax = 2 * nodes + 2,
): Promise<SimulatedRow> {
  const cost = { micros: 0, messages: 0, bytes: 0 };
  const simulator = meteredSimulator(cost);
  const spent = (among: number): Cost => {
    const each = { micros: cost.micros / among, messages: cost.messages / among, bytes: cost.bytes / among };
    cost.micros = cost.messages = cost.bytes = 0;
    return each;
  };
  const ring = new SimulatedRing(simulator, nodes, linksMax, progress);
  await ring.start(PARTITIONS);
  spent(1);
  progress(`${nodes} nodes are idle`);
  await ring.pass(IDLE_MS);
  const idle = spent((nodes * IDLE_MS) / 1_000);

  progress(`${nodes} nodes answer requests`);
  for (const number of range(0, KEYS)) {
    ring.putAndGet(number);
    if (number % 10 === 0) await ring.pass(1);
  }
  await ring.untilRead(KEYS);
  const request = spent(2 * KEYS);

  progress(`${nodes} nodes take in a newcomer`);
  const newcomer = ring.addNewcomer();
  const hasJoined = (): boolean => {
    const own = simulator.inspect(newcomer);
    return (
      own?.phase === "member" &&
      own.owed + own.unopened === 0 &&
      ring.ids.every((id) => digestOf(simulator.viewOf(id)!) === own.ringDigest)
    );
  };
  let joinMs = 0;
  for (; !hasJoined(); joinMs += 100) {
    if (joinMs > JOIN_MS_MAX) throw new Error(`A newcomer did not join ${nodes} nodes within a minute.`);
    await ring.pass(100);
  }
  return { kind: "simulated", nodes, idle, request, join: spent(nodes), joinMs };
}

export async function* simulated({ plan, progress }: Job): AsyncGenerator<SimulatedRow> {
  // Warm up first, or the smallest ring would pay for JIT compilation.
  await simulate(30, () => undefined);
  for (const nodes of plan.nodes) yield await simulate(nodes, progress);
}
