/** A simulated cluster for tests of the tables, with the link and disk timings of tabs in one room. */

import { assert } from "../../base/assert.ts";
import { DynamoNode } from "../../core/dynamo-node.ts";
import { defaultConfig, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { TableRequest, TableResult, TableVotes } from "../../core/tables/table-request.ts";
import { TIMEOUT_MS } from "../exhaustive/group-node.ts";
import type { Observer } from "../world/simulator-options.ts";
import { Simulator } from "../world/simulator.ts";
import { type Span, calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";

const LATENCY_MS: Span = { min: 5, max: 40 };
const FLUSH_MS: Span = { min: 5, max: 30 };
/** WebRTC reports a crashed tab after this long. */
const LINK_LOST_MS: Span = { min: 5_400, max: 6_100 };
const JOINING_MS = 5_000;

export const SERVER_ZONE = "seed";

export class RoomOfNodes {
  readonly time: Simulator;
  #operations = 0;

  constructor(seed: number, observer: Observer = {}) {
    this.time = new Simulator(seed, {
      makeNode: (options) => new DynamoNode(options),
      network: { ...calmNetwork, latencyMs: LATENCY_MS, noticeMs: LINK_LOST_MS },
      storage: { ...calmStorage, commitMs: FLUSH_MS },
      observer,
    });
  }

  /** Starts nodes and waits until they are members. A server among them gets the option `tableVotes`. */
  open(zones: readonly string[], tableVotes: TableVotes = "shared"): NodeId[] {
    const simulator = this.time;
    const nodes = zones.map((zone) =>
      simulator.add({
        name: zone,
        config: { ...defaultConfig, zone, ...(zone === SERVER_ZONE && { capacity: 0, tableVotes }) },
        found: simulator.nodes.length === 0 ? parametersFrom({ n: 3, r: 2, w: 2, partitions: 4 }) : undefined,
        seeds: simulator.nodes.slice(0, 1),
      }),
    );
    const knowsAll = (node: NodeId): boolean => simulator.viewOf(node)?.members.length === simulator.nodes.length;
    for (let waits = 0; waits === 0 || !simulator.running.every(knowsAll); waits++) {
      assert(waits < 20, "the new nodes do not become members");
      simulator.runUntil(simulator.now + JOINING_MS);
    }
    return nodes;
  }

  /** Returns a new operation id. */
  operation(): string {
    return String(++this.#operations).padStart(32, "0");
  }

  /** Sends a request, and runs the simulation until it is answered. */
  resultOf(node: NodeId, request: TableRequest): TableResult | undefined {
    const results: (TableResult | undefined)[] = [];
    this.time.table(node, request, TIMEOUT_MS, (result) => void results.push(result));
    while (results.length === 0) assert(this.time.step(), `${request.kind} is never answered`);
    return results[0];
  }
}
