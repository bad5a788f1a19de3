/** What rings of simulated nodes cost, in counts that are the same on every machine. */

import { DynamoNode } from "../../core/dynamo-node.ts";
import { defaultConfig, parametersFrom } from "../../core/protocol/config.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Millis, NodeId } from "../../core/protocol/identifiers.ts";
import { Simulator } from "../world/simulator.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";

/** Longer than any timer that continues a join, so a view that is unchanged for this long is final. */
const AT_REST_MS: Millis = 2_500;
const JOIN_MS_MAX: Millis = 60_000;

export interface FormingCost {
  /** Without pings and pongs, which measure the time that has passed. */
  readonly messages: number;
  /** Strict writes of the view. */
  readonly flushes: number;
  /** The longest time from the start of a node until it served all of its partitions. */
  readonly joinMs: Millis;
}

/** Empty tabs join one after the other beside a server without data, each when the ring has come to rest. */
export function formingCost(tabs: number): FormingCost {
  const total = { messages: 0, flushes: 0, joinMs: 0 };
  let atLastView = { ...total };
  let [startedAt, changedAt] = [0, 0];
  const count = (effect: Effect): void => {
    if (effect.kind === "send" && effect.message.kind !== "ping" && effect.message.kind !== "pong") total.messages++;
    else if (effect.kind === "store" && effect.writes[0]?.store === "meta") total.flushes++;
    else if (effect.kind === "note" && effect.note.what === "phase" && effect.note.phase === "member")
      total.joinMs = Math.max(total.joinMs, simulator.now - startedAt);
    else if (effect.kind === "note" && effect.note.what === "view") changedAt = simulator.now;
  };
  const simulator = new Simulator(1, {
    makeNode: (options) => new DynamoNode(options),
    network: calmNetwork,
    storage: calmStorage,
    observer: { stepped: (_node, _event, effects) => effects.forEach(count) },
  });
  const seeds: NodeId[] = [
    simulator.add({ name: "server", config: { ...defaultConfig, zone: "seed", capacity: 0 }, seeds: [] }),
  ];
  for (let i = 0; i < tabs; i++) {
    const name = `tab${i}`;
    const found = i === 0 ? parametersFrom({}) : undefined;
    startedAt = changedAt = simulator.now;
    const tab = simulator.add({ name, config: { ...defaultConfig, zone: name }, found, seeds });
    while (simulator.now - changedAt < AT_REST_MS || simulator.inspect(tab)?.phase !== "member") {
      if (simulator.now - startedAt > JOIN_MS_MAX) throw new Error(`Tab ${i + 1} did not join within a minute.`);
      simulator.runUntil(simulator.now + 10);
      if (simulator.now - changedAt <= 10) atLastView = { ...total };
    }
    // The idle gossip of the pause between two joins is not part of their cost.
    total.messages = atLastView.messages;
  }
  return total;
}
