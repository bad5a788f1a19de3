/** Rings of simulated nodes. Counts are the same on every machine; times are those of the nodes' steps in Node. */

import { setImmediate as turn } from "node:timers/promises";
import { Prng } from "../../src/base/prng.ts";
import { DynamoNode } from "../../src/core/dynamo-node.ts";
import { defaultConfig, parametersFrom } from "../../src/core/protocol/config.ts";
import type { Key, NodeId, OperationId } from "../../src/core/protocol/identifiers.ts";
import type { ClientResult } from "../../src/core/protocol/message.ts";
import { digestOf } from "../../src/core/ring/ring.ts";
import { standingView } from "../../src/lab/worlds/preformed-view.ts";
import { Simulator } from "../../src/sim/world/simulator.ts";
import { calmNetwork } from "../../src/sim/world/virtual-network.ts";
import { calmStorage } from "../../src/sim/world/virtual-storage.ts";
import { encodeMessage } from "../../src/wire/codec.ts";
import { Items, keyOf, range } from "../items.ts";
import type { Job } from "../rounds.ts";

/** The same for all ring sizes. In a ring with more nodes than partitions, the extra nodes have no token. */
const PARTITIONS = 512;
/** Long enough for the check at startup that a node holds no records of other nodes' partitions. */
const START_MS = 24_000;
const IDLE_MS = 10_000;
const KEYS = 1_000;
const JOIN_MS_MAX = 60_000;
const SLICE_MS = 100;
const REPORT_MS = 10_000;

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
  let reportedAt = performance.now();
  // A thousand nodes take minutes. Without progress reports, the runner would abort the measurement as stalled.
  const pass = async (ms: number): Promise<void> => {
    for (const end = simulator.now + ms; simulator.now < end; await turn()) {
      simulator.runUntil(Math.min(end, simulator.now + SLICE_MS));
      if (performance.now() - reportedAt < REPORT_MS) continue;
      reportedAt = performance.now();
      progress(`${nodes} nodes, ${(simulator.now / 1_000).toFixed(1)} simulated seconds`);
    }
  };
  const random = Prng.fromNumber(nodes);
  const hex = (): string =>
    range(0, 4)
      .map(() => random.uint32().toString(16).padStart(8, "0"))
      .join("");
  const ids = range(0, nodes).map(() => hex() as NodeId);
  const hostOf = (id: NodeId) => ({
    id,
    name: id,
    config: { ...defaultConfig, zone: id, linksMax },
    seeds: ids.slice(0, 1),
  });

  progress(`${nodes} nodes start`);
  const view = standingView(
    parametersFrom({ partitions: PARTITIONS }),
    ids.map((node) => ({ node, capacity: 1, zone: node })),
    random,
  );
  const shelves = { records: [], hints: [], history: [] };
  for (const id of ids)
    simulator.add({ ...hostOf(id), disk: { meta: { incarnation: 1, view, unopened: [] }, shelves, leaves: [] } });
  await pass(START_MS);
  spent(1);
  progress(`${nodes} nodes are idle`);
  await pass(IDLE_MS);
  const idle = spent((nodes * IDLE_MS) / 1_000);

  progress(`${nodes} nodes answer requests`);
  let [ended, found] = [0, 0];
  const read = (result: ClientResult | undefined): void => {
    ended++;
    if (result?.outcome === "got" && result.set.siblings.length > 0) found++;
  };
  for (const number of range(0, KEYS)) {
    const key = keyOf(number) as Key;
    const write = {
      value: Items.of({}).next(number),
      context: [],
      operation: hex() as OperationId,
      at: 1,
      w: undefined,
    };
    simulator.put(random.pick(ids)!, key, write, {}, () =>
      simulator.after(0, () => simulator.get(random.pick(ids)!, key, {}, read)),
    );
    if (number % 10 === 0) await pass(1);
  }
  while (ended < KEYS) await pass(20);
  if (found < KEYS) throw new Error(`${KEYS - found} gets did not find what was put just before.`);
  const request = spent(2 * KEYS);

  progress(`${nodes} nodes take in a newcomer`);
  const newcomer = simulator.add(hostOf(hex() as NodeId));
  const hasJoined = (): boolean => {
    const own = simulator.inspect(newcomer);
    return (
      own?.phase === "member" &&
      own.owed + own.unopened === 0 &&
      ids.every((id) => digestOf(simulator.viewOf(id)!) === own.ringDigest)
    );
  };
  let joinMs = 0;
  for (; !hasJoined(); joinMs += 100) {
    if (joinMs > JOIN_MS_MAX) throw new Error(`A newcomer did not join ${nodes} nodes within a minute.`);
    await pass(100);
  }
  return { kind: "simulated", nodes, idle, request, join: spent(nodes), joinMs };
}

export async function* simulated({ plan, progress }: Job): AsyncGenerator<SimulatedRow> {
  // Warm up first, or the smallest ring would pay for JIT compilation.
  await simulate(30, () => undefined);
  for (const nodes of plan.nodes) yield await simulate(nodes, progress);
}
