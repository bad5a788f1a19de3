/** How the work of the busiest node falls as a simulated ring grows. The counts are the same on every machine. */

import { DynamoNode } from "../../src/core/dynamo-node.ts";
import { defaultConfig } from "../../src/core/dynamo/protocol/config.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { Simulator } from "../../src/sim/world/simulator.ts";
import { calmNetwork } from "../../src/sim/world/virtual-network.ts";
import { calmStorage } from "../../src/sim/world/virtual-storage.ts";
import { sum } from "../figures.ts";
import type { Job } from "../rounds.ts";
import { SimulatedRing } from "../simulated-ring.ts";

/** The fewest that give each of 1,000 nodes a token. With the most, 4,096, that ring takes many minutes to simulate. */
const PARTITIONS = 1_024;
/** With fewer requests for each node, chance would decide which node is the busiest. */
const KEYS_PER_NODE = 20;
const KEYS_MIN = 2_000;

export interface BusiestRow {
  readonly kind: "busiest";
  readonly nodes: number;
  readonly partitions: number;
  readonly requests: number;
  /** The messages that a node sent or received, divided by the requests of the whole ring. */
  readonly busiest: number;
  readonly mean: number;
}

/** Puts and then gets each key at random nodes, with as many requests in flight as there are nodes. */
export async function workOf(nodes: number, keys: number, progress: Job["progress"]): Promise<BusiestRow> {
  const messages = new Map<NodeId, number>();
  const simulator = new Simulator(1, {
    makeNode: (options) => new DynamoNode(options),
    network: calmNetwork,
    storage: calmStorage,
    observer: {
      stepped: (node, event, effects) => {
        const handled =
          Number(event.kind === "message-received") + effects.filter(({ kind }) => kind === "send").length;
        messages.set(node, (messages.get(node) ?? 0) + handled);
      },
    },
  });
  const ring = new SimulatedRing(simulator, nodes, defaultConfig.linksMax, progress);
  await ring.start(PARTITIONS);
  messages.clear();
  progress(`${nodes} nodes answer requests`);
  let next = 0;
  const loop = (): void => {
    if (next < keys) ring.putAndGet(next++, () => simulator.after(0, loop));
  };
  for (let i = 0; i < nodes; i++) loop();
  await ring.untilRead(keys);
  const requests = 2 * keys;
  const each = [...messages.values()].map((count) => count / requests);
  return {
    kind: "busiest",
    nodes,
    partitions: PARTITIONS,
    requests,
    busiest: Math.max(...each),
    mean: sum(each) / nodes,
  };
}

export async function* busiest({ plan, progress }: Job): AsyncGenerator<BusiestRow> {
  for (const nodes of plan.busiest) yield await workOf(nodes, Math.max(KEYS_MIN, KEYS_PER_NODE * nodes), progress);
}
