/**
 * Compares client-driven with server-driven coordination, like table 2 of the paper (section 6.4), with real nodes on
 * virtual time.
 *
 *   server-driven   a client's request goes to a random member, as if through a load balancer with no overhead. The
 *                   member coordinates the request if it is a quorum member for the key, and otherwise forwards it
 *   client-driven   the client is a light client and sends the request directly to a quorum member
 *
 * Each client repeatedly reads a random key and writes it with the context of that read. No faults are injected. Only
 * which mode is faster, and by what ratio, can be compared with the paper, because the absolute latencies depend on the
 * chosen distributions.
 */

import { Prng } from "../../../base/prng.ts";
import { utf8Encode } from "../../../base/bytes.ts";
import { defaultConfig, parametersFrom } from "../../../core/dynamo/protocol/config.ts";
import type { Key, Millis, NodeId, OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import { LightClient } from "../../../core/light-client.ts";
import type { ClientResult } from "../../../core/dynamo/protocol/message.ts";
import { DynamoNode } from "../../../core/dynamo-node.ts";
import { Simulator } from "../../world/simulator.ts";
import { calmNetwork } from "../../world/virtual-network.ts";
import { calmStorage } from "../../world/virtual-storage.ts";

const MEMBERS = 12;
const CALLERS = 8;
const KEYS = 500;
const PARTITIONS = 64;
const SETTLE_MS: Millis = 90_000;
/** The longest pause between a response and the client's next request. */
const THINK_MS: Millis = 10;
const LEAST_MS = 0.25;
const DOUBLINGS_MAX = 8;

export type Coordination = "server-driven" | "client-driven";

export interface Latencies {
  readonly mean: Millis;
  readonly median: Millis;
  readonly p999: Millis;
}

export interface CoordinationFigures {
  readonly coordination: Coordination;
  readonly reads: Latencies;
  readonly writes: Latencies;
  /** The number of completed requests. If any request fails, the measurement throws. */
  readonly requests: number;
  /** The mean number of messages that members sent per request, to each other or to clients. */
  readonly messagesPerRequest: number;
}

/** Table 2 of the paper, in milliseconds. */
export const PAPER_TABLE_2: Readonly<Record<Coordination, Record<"reads" | "writes", Omit<Latencies, "median">>>> = {
  "server-driven": { reads: { mean: 3.9, p999: 68.9 }, writes: { mean: 4.02, p999: 68.5 } },
  "client-driven": { reads: { mean: 1.55, p999: 30.4 }, writes: { mean: 1.9, p999: 30.4 } },
};

/**
 * Samples the latency of one message: 0.25 ms x 2^k x u, with u uniform from 1 to 2. k starts at 0 and is repeatedly
 * incremented with probability 1/4, up to 8. The mean is 0.56 ms, and one message in a thousand takes at least 8 ms,
 * which models queues and pauses in a data centre. The values are exact in binary floating point.
 */
export function sampleWay(prng: Prng): Millis {
  let ms = LEAST_MS;
  for (let k = 0; k < DOUBLINGS_MAX && prng.below(4) === 0; k++) ms *= 2;
  return ms * (1 + prng.below(1_024) / 1_024);
}

/** Measures this many requests, half of them reads. The same seed gives the same results. */
export function measureCoordination(coordination: Coordination, requests: number, seed: number): CoordinationFigures {
  const prng = Prng.fromNumber(seed);
  const [reads, writes]: [Millis[], Millis[]] = [[], []];
  let [begun, messages] = [0, 0];
  const simulator = new Simulator(seed, {
    makeNode: (options, light) => (light ? new LightClient(options) : new DynamoNode(options)),
    network: { ...calmNetwork, reordering: true, drawMs: sampleWay },
    storage: { ...calmStorage, commitMs: { min: 0.5, max: 1.5 }, readMs: { min: 0.25, max: 0.75 } },
    observer: {
      stepped: (_, __, effects) => {
        for (const effect of effects)
          if (begun > 0 && effect.kind === "send" && /^(replica|coordinate)-/.test(effect.message.kind)) messages++;
      },
    },
  });
  const { members, lights } = formCluster(simulator, coordination === "client-driven" ? CALLERS : 0);

  function think(light: NodeId | undefined): void {
    if (begun >= requests) return;
    begun += 2;
    simulator.after((prng.below(THINK_MS * 4) + 1) / 4, () => readAndWrite(light));
  }

  function readAndWrite(light: NodeId | undefined): void {
    const key = `carts/${prng.below(KEYS)}` as Key;
    const get: Request = (node, answer) => simulator.get(node, key, {}, answer);
    ask(light, reads, get, (got) => {
      if (got.outcome !== "got") throw new Error(`a get of ${key} failed in a run without faults`);
      const [value, operation] = [utf8Encode(`${begun}`), prng.hex(16) as OperationId];
      const write = {
        value,
        context: got.set.clock,
        operation,
        at: simulator.now,
        w: undefined,
        policy: "siblings",
      } as const;
      const put: Request = (node, answer) => simulator.put(node, key, write, { prefer: got.first }, answer);
      ask(light, writes, put, () => think(light));
    });
  }

  /** Sends a request to the light client, or to a random member over the network, and records the latency. */
  function ask(light: NodeId | undefined, waited: Millis[], send: Request, done: (result: ClientResult) => void): void {
    const from = simulator.now;
    const answered = (result: ClientResult | undefined): void => {
      if (result === undefined || result.outcome === "failed")
        throw new Error(`a request failed in a run without faults: ${JSON.stringify(result)}`);
      waited.push(simulator.now - from);
      done(result);
    };
    if (light !== undefined) return send(light, answered);
    const member = prng.pick(members)!;
    const travel = (arrive: () => void): void => simulator.after(sampleWay(prng), arrive);
    travel(() => send(member, (result) => travel(() => answered(result))));
  }

  for (let i = 0; i < CALLERS; i++) think(lights[i]);
  while (reads.length + writes.length < requests) simulator.step();
  const messagesPerRequest = messages / requests;
  return { coordination, reads: latenciesOf(reads), writes: latenciesOf(writes), requests, messagesPerRequest };
}

type Request = (node: NodeId, answer: (result: ClientResult | undefined) => void) => void;

function formCluster(simulator: Simulator, lightClients: number): { members: NodeId[]; lights: NodeId[] } {
  const config = { ...defaultConfig, capacity: 1 };
  const found = parametersFrom({ n: 3, r: 2, w: 2, partitions: PARTITIONS });
  const members: NodeId[] = [];
  for (let i = 0; i < MEMBERS; i++) {
    const options = { name: `n${i}`, config: { ...config, zone: `zone-${i}` }, seeds: members.slice(0, 1) };
    members.push(simulator.add(i === 0 ? { ...options, found } : options));
  }
  simulator.runUntil(SETTLE_MS);
  const lights = Array.from({ length: lightClients }, (_, i) =>
    simulator.add({ name: `caller${i}`, config, seeds: members.slice(0, 1), light: true }),
  );
  simulator.runUntil(2 * SETTLE_MS);
  return { members, lights };
}

function latenciesOf(waited: readonly Millis[]): Latencies {
  const sorted = [...waited].sort((a, b) => a - b);
  const at = (share: number): Millis => sorted[Math.min(sorted.length - 1, Math.ceil(share * sorted.length) - 1)]!;
  return {
    mean: waited.reduce((sum, ms) => sum + ms, 0) / waited.length,
    median: at(0.5),
    p999: at(0.999),
  };
}

export function formatCoordination(figures: readonly CoordinationFigures[]): string {
  const row = (name: string, cells: readonly (string | Millis)[]): string =>
    name.padEnd(14) + cells.map((cell) => (typeof cell === "string" ? cell : cell.toFixed(2)).padStart(11)).join("");
  const lines = figures.map(({ coordination, reads, writes }) =>
    row(coordination, [reads.p999, writes.p999, reads.mean, writes.mean, reads.median, writes.median]),
  );
  const paper = figures.map(({ coordination }) => {
    const { reads, writes } = PAPER_TABLE_2[coordination];
    return row(coordination, [reads.p999, writes.p999, reads.mean, writes.mean]);
  });
  const head = ["p99.9 get", "p99.9 put", "mean get", "mean put"];
  return [
    `Latency as callers see it, in milliseconds of virtual time: ${MEMBERS} members, N=3 R=2 W=2, ` +
      `${figures[0]?.requests ?? 0} requests each`,
    row("", [...head, "p50 get", "p50 put"]),
    ...lines,
    "",
    "Table 2 of the paper, for the direction and the ratio; its milliseconds are those of another network",
    row("", head),
    ...paper,
  ].join("\n");
}
