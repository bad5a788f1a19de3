/** Offers a table on five simulated nodes more than its capacity, and counts the units that it admits. */

import { Prng } from "../../base/prng.ts";
import { DynamoNode } from "../../core/dynamo-node.ts";
import { defaultConfig, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { TableRequest, TableResult, TableSettings } from "../../core/tables/table-request.ts";
import { Simulator } from "../world/simulator.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";

const NODES = 5;
const KEYS = 32;
/** An item of this size costs 4 units to write and ½ to read eventually. */
const TEXT = "x".repeat(4_000);
const UNITS = { write: 4, eventual: 0.5 };
const OVERLOAD = 2;
const TIMEOUT_MS = 10_000;

interface Load {
  readonly request: keyof typeof UNITS;
  /** The share of the requests that go to one key, through one node. */
  readonly skew: number;
  /** The hot node and the hot key change this often. */
  readonly movesMs?: Millis;
  readonly partitions?: number;
  /** The leader of group 0 crashes after two thirds of the time, when the burst is spent. */
  readonly crashes?: boolean;
}

export const LOADS = {
  "writes, leader crashes": { request: "write", skew: 0.9, crashes: true },
  "eventual reads, even": { request: "eventual", skew: 0 },
  "eventual reads, moving hot spot": { request: "eventual", skew: 0.9, movesMs: 7_000 },
  "4 partitions, writes, even": { request: "write", skew: 0, partitions: 4 },
  "4 partitions, writes, one key": { request: "write", skew: 1, partitions: 4 },
  "4 partitions, eventual, leader crashes": { request: "eventual", skew: 0.5, partitions: 4, crashes: true },
} as const satisfies Record<string, Load>;

interface Trial {
  readonly rate: number;
  readonly burstSeconds: number;
  readonly seconds: number;
}

/** `admitted` is counted from the known cost of each request, and `reported` from the replies. */
export function measure(load: Load, { rate, burstSeconds, seconds }: Trial) {
  const { simulator, nodes, ask, write, define } = filledTable(load.partitions);
  define({ reads: rate, writes: rate, burstSeconds });
  const prng = Prng.fromNumber(2);
  const units = UNITS[load.request];
  const totals = { expected: rate * (seconds + burstSeconds), offered: 0, admitted: 0, reported: 0 };
  const replicas = new Set<string>();
  const [start, durationMs] = [simulator.now, 1_000 * seconds];
  if (load.crashes === true)
    simulator.after((2 * durationMs) / 3, () => {
      const leader = nodes.find((node) => simulator.tablesOf(node)?.group?.replica.leads)!;
      simulator.crash(leader);
      simulator.after(5_000, () => simulator.restart(leader));
    });
  for (let at = 0; at < durationMs; at += (1_000 * units) / (OVERLOAD * rate)) {
    simulator.runUntil(start + Math.floor(at));
    const hot = 1 + Math.floor(at / (load.movesMs ?? Infinity));
    const [place, id] = prng.chance(load.skew) ? [hot, hot % KEYS] : [prng.below(NODES), prng.below(KEYS)];
    const { running } = simulator;
    const get = { kind: "get", keys: [{ table: "t", key: { id } }], isEventual: load.request === "eventual" } as const;
    totals.offered += units;
    ask(running[place % running.length]!, load.request === "write" ? write(id) : get, (result) => {
      if (result === undefined || !("report" in result)) return;
      totals.admitted += units;
      totals.reported += result.report.units ?? 0;
      replicas.add(`${result.report.by} ${result.report.group}`);
    });
  }
  simulator.runUntil(simulator.now + TIMEOUT_MS);
  const isIdle = nodes.every((node) => simulator.tablesOf(node)?.group?.wakeAt === Infinity);
  return { ...totals, deviation: totals.admitted / totals.expected - 1, replicas: replicas.size, isIdle };
}

function filledTable(max: number | undefined) {
  const world = { network: calmNetwork, storage: calmStorage };
  const simulator = new Simulator(1, { ...world, makeNode: (options) => new DynamoNode(options) });
  const nodes: NodeId[] = [];
  for (let n = 0; n < NODES; n++) {
    const found = n === 0 ? parametersFrom({ n: 3, r: 2, w: 2, partitions: 16 }) : undefined;
    const config = { ...defaultConfig, zone: `zone${n}` };
    nodes.push(simulator.add({ name: `node${n}`, config, found, seeds: nodes.slice(0, 1) }));
  }
  const prng = Prng.fromNumber(1);
  const pause = () => simulator.runUntil(simulator.now + 5_000);
  const ask = (node: NodeId, request: TableRequest, then = (_result: TableResult | undefined): void => undefined) =>
    simulator.table(node, request, TIMEOUT_MS, then);
  const write = (id: number): TableRequest => {
    return { kind: "write", writes: [{ table: "t", kind: "put", item: { id, text: TEXT } }], operation: prng.hex(16) };
  };
  const define = (capacity?: TableSettings["capacity"]): void => {
    const partitions = max === undefined ? undefined : { splitAtBytes: 40_000, max };
    const settings = { partition: "id", partitions, capacity };
    ask(nodes[0]!, { kind: "define", table: "t", settings, operation: prng.hex(16) });
    pause();
  };
  pause();
  define();
  for (let id = 0; id < KEYS; id++) ask(nodes[0]!, write(id));
  pause();
  return { simulator, nodes, ask, write, define };
}
