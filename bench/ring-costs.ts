/** The costs of rings of simulated nodes, as counts that are the same on every machine. */

import { Prng } from "../src/base/prng.ts";
import { DynamoNode } from "../src/core/dynamo-node.ts";
import { defaultConfig, parametersFrom, storeDefaults } from "../src/core/dynamo/protocol/config.ts";
import type { Effect } from "../src/core/protocol/effect.ts";
import type { Key, Millis, NodeId, OperationId } from "../src/core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../src/core/dynamo/protocol/message.ts";
import { standingView } from "../src/sim/world/preformed-view.ts";
import { Simulator } from "../src/sim/world/simulator.ts";
import { calmNetwork } from "../src/sim/world/virtual-network.ts";
import { calmStorage } from "../src/sim/world/virtual-storage.ts";

/** Longer than any timer that continues a join, so a view that is unchanged for this long is final. */
const AT_REST_MS: Millis = 2_500;
const JOIN_MS_MAX: Millis = 60_000;

export interface FormingCost {
  /** Excludes pings and pongs, whose number depends only on the elapsed time. */
  readonly messages: number;
  /** Strict writes of the view. */
  readonly flushes: number;
  /** The longest time from the start of a node until it served all of its partitions. */
  readonly joinMs: Millis;
}

/** Empty tabs join a server that keeps no data, one at a time, each after the ring has settled. */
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
    simulator.add({
      name: "server",
      config: { ...defaultConfig, ...storeDefaults, zone: "seed", capacity: 0 },
      seeds: [],
    }),
  ];
  for (let i = 0; i < tabs; i++) {
    const name = `tab${i}`;
    const found = i === 0 ? parametersFrom({}) : undefined;
    startedAt = changedAt = simulator.now;
    const tab = simulator.add({ name, config: { ...defaultConfig, ...storeDefaults, zone: name }, found, seeds });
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

const TABS = 12;
const KEYS = 1_000;
/** Roughly the cost of a message when twelve real tabs share one core. */
const MESSAGE_MS: Millis = 1;
const WARM_UP_MS: Millis = 5_000;
const LOAD_MS: Millis = 15_000;

export interface LoadCost {
  /** Messages of all kinds per successful request. */
  readonly messages: number;
  readonly answered: number;
  /** Requests that ended without a quorum, excluding those that were rejected as overloaded. */
  readonly failed: number;
}

/**
 * Simulates twelve tabs that share one CPU, so each message waits for all earlier messages, and every extra message
 * slows down the rest. Half of the requests are puts, and each caller sends its next request when it gets a response.
 */
export function loadCost(inFlight: number): LoadCost {
  const total = { messages: 0, answered: 0, failed: 0 };
  let busyUntil = 0;
  const drawMs = (prng: Prng): Millis => {
    busyUntil = Math.max(busyUntil, simulator.now) + MESSAGE_MS;
    // Add jitter, because tabs are scheduled in no fixed order.
    return Math.ceil(((busyUntil - simulator.now) * prng.between(25, 175)) / 100);
  };
  const simulator: Simulator = new Simulator(1, {
    makeNode: (options) => new DynamoNode(options),
    network: { ...calmNetwork, drawMs },
    storage: calmStorage,
    observer: {
      stepped: (_node, _event, effects) => (total.messages += effects.filter(({ kind }) => kind === "send").length),
    },
  });
  const random = Prng.fromNumber(inFlight);
  const tabs = Array.from({ length: TABS }, () => random.hex(16) as NodeId);
  const members = tabs.map((node) => ({ node, capacity: 1, zone: node }));
  const meta = { incarnation: 1, view: standingView(parametersFrom({}), members, random), unopened: [] };
  for (const id of tabs) {
    const disk = { meta, shelves: { records: [], hints: [], history: [] }, leaves: [] };
    simulator.add({ id, name: id, config: { ...defaultConfig, ...storeDefaults, zone: id }, seeds: [], disk });
  }
  simulator.runUntil(WARM_UP_MS);

  const call = (tab: NodeId): void => {
    const ended = (result: ClientResult | undefined): void => {
      const isRejected = result?.outcome === "failed" && result.failure.code === "overloaded";
      if (result?.outcome === "got" || result?.outcome === "put") total.answered++;
      else if (!isRejected) total.failed++;
      simulator.after(isRejected ? 100 : 0, () => call(tab));
    };
    const key = `sessions/${random.below(KEYS)}` as Key;
    const operation = random.hex(16) as OperationId;
    const write = { value: new Uint8Array(8), context: [], operation, at: simulator.now, w: undefined };
    if (random.chance(0.5)) simulator.get(tab, key, {}, ended);
    else simulator.put(tab, key, { ...write, policy: "last-write-wins" }, {}, ended);
  };
  total.messages = 0;
  for (let i = 0; i < inFlight; i++) call(tabs[i % TABS]!);
  simulator.runUntil(WARM_UP_MS + LOAD_MS);
  return { ...total, messages: total.messages / total.answered };
}
