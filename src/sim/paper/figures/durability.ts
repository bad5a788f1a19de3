/**
 * Measures what durable writes cost, and what is lost without them (paper, section 6.1 and figure 5: a memory buffer
 * lowers the 99.9th percentile of latencies fivefold at peak traffic, but a crash can lose the buffered writes). Four
 * modes run on identical simulated disks. A strict commit waits for the flush to disk; a relaxed commit does not.
 *
 *   write-through    every replica commits strictly before it acknowledges
 *   one strict of N  the default of this store: commits are relaxed, and one of the N copies is flushed within 100 ms,
 *                    but the client does not wait for the flush
 *   dw = 1           all replicas commit strictly, and the client waits until one of the W has done so
 *   buffered         replicas acknowledge from memory; one of the N copies is flushed, as in the default mode
 *
 * A put counts as lost if it was acknowledged but is on no disk after all tabs crash, or all machines lose power, at
 * the same time under load. If a single tab crashes, the copies on the other tabs survive.
 */

import { utf8Encode } from "../../../base/bytes.ts";
import { Histogram } from "../../../base/histogram.ts";
import { Prng } from "../../../base/prng.ts";
import { type Config, defaultConfig, parametersFrom } from "../../../core/dynamo/protocol/config.ts";
import type { Durability, Key, Millis, NodeId, OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import { DynamoNode } from "../../../core/dynamo-node.ts";
import { setsOnDisk } from "../../checkers/put-copies.ts";
import { alignedColumns } from "./columns.ts";
import { Simulator } from "../../world/simulator.ts";
import { calmNetwork } from "../../world/virtual-network.ts";
import { type StorageProfile, calmStorage } from "../../world/virtual-storage.ts";

const NODES = 5;
const WARM_UP_MS: Millis = 6_000;
/** The mean interval between puts across the whole cluster. Clients do not wait for each other. */
const PUT_EVERY_MS: Millis = 2;
/** The number of points in each latency curve of figure 5. */
const INTERVALS = 10;

export const modes = ["write-through", "one strict of N", "dw = 1", "buffered"] as const;
export type Mode = (typeof modes)[number];

const MODE_OF: Record<Mode, { readonly durability: Durability; readonly dw: number }> = {
  "write-through": { durability: "strict", dw: 0 },
  "one strict of N": { durability: "relaxed", dw: 0 },
  "dw = 1": { durability: "relaxed", dw: 1 },
  buffered: { durability: "buffered", dw: 0 },
};

/**
 * Samples the duration of a commit, in milliseconds. A relaxed commit takes 0.5 to 2, and one in 100 stalls for 20 to
 * 60. A strict commit takes 4 to 12, and one in 50 stalls for 40 to 200. These values are assumptions; `npm run bench`
 * measures real disks. Commits on one disk finish in order, as with a single log, so a stalled commit delays the next.
 */
export function commitDelay(prng: Prng, strict: boolean): Millis {
  const span = (least: number, most: number): Millis => least + prng.below((most - least) * 4 + 1) / 4;
  if (strict) return prng.below(50) === 0 ? span(40, 200) : span(4, 12);
  return prng.below(100) === 0 ? span(20, 60) : span(0.5, 2);
}

const storage: StorageProfile = { ...calmStorage, commitDelay };

export interface Latency {
  readonly mode: Mode;
  readonly puts: number;
  readonly failed: number;
  /** Latency from the call to the response. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  /** The 99.9th percentile in each tenth of the run. */
  readonly series: readonly number[];
}

export interface Loss {
  readonly mode: Mode;
  readonly fault: "all tabs crash" | "power fails";
  readonly trials: number;
  readonly acknowledged: number;
  readonly lost: number;
  /** The largest number of puts lost in a single trial. */
  readonly lostMax: number;
  /** How many nodes reported at their next start that writes may be lost. */
  readonly reported: number;
}

class Cluster {
  readonly simulator: Simulator;
  readonly acknowledged: Key[] = [];
  /** The number of node starts that reported possible data loss. */
  reported = 0;
  readonly #prng: Prng;
  readonly #mode: Mode;
  #puts = 0;

  constructor(seed: number, mode: Mode) {
    this.#prng = Prng.fromNumber(seed);
    this.#mode = mode;
    this.simulator = new Simulator(seed, {
      makeNode: (options) => new DynamoNode(options),
      network: { ...calmNetwork, latencyMs: { min: 1, max: 3 } },
      storage,
      observer: {
        stepped: (_, __, effects) => {
          for (const effect of effects)
            if (effect.kind === "note" && effect.note.what === "buffer-lost") this.reported++;
        },
      },
    });
    const config: Config = {
      ...defaultConfig,
      durability: MODE_OF[mode].durability,
      peerRequestsPerSecond: Infinity,
      peerBackgroundPerSecond: Infinity,
    };
    const found = parametersFrom({ n: 3, r: 2, w: 2, partitions: 16 });
    const founder = this.simulator.add({ name: "n0", config, found, seeds: [] });
    for (let i = 1; i < NODES; i++) this.simulator.add({ name: `n${i}`, config, seeds: [founder] });
    this.simulator.runUntil(WARM_UP_MS);
    // A node's first buffered write only persists the fact that it buffers, so warm up before measuring.
    for (let i = 0; i < 50; i++) this.#put(() => {});
    this.simulator.runUntil(WARM_UP_MS + 1_000);
  }

  /** Sends puts at a constant rate for this long. */
  load(forMs: Millis, onPut?: (startedAt: Millis, elapsedMs: Millis | undefined) => void): void {
    const until = this.simulator.now + forMs;
    const next = (): void => {
      if (this.simulator.now >= until) return;
      const startedAt = this.simulator.now;
      this.#put((elapsedMs) => onPut?.(startedAt, elapsedMs));
      this.simulator.after(this.#prng.below(PUT_EVERY_MS * 8) / 4, next);
    };
    next();
  }

  #put(done: (elapsedMs: Millis | undefined) => void): void {
    const node = this.#prng.pick(this.simulator.running);
    if (node === undefined) return;
    const key = `k${this.#puts++}` as Key;
    const { dw } = MODE_OF[this.#mode];
    const startedAt = this.simulator.now;
    const operation = this.#prng.hex(16) as OperationId;
    const write = { value: utf8Encode(key), context: [], operation, at: 0, w: undefined, dw };
    this.simulator.put(node, key, write, {}, (result) => {
      const isPut = result?.outcome === "put";
      if (isPut) this.acknowledged.push(key);
      done(isPut ? this.simulator.now - startedAt : undefined);
    });
  }

  /** Stops all nodes simultaneously. */
  end(powerFails: boolean): void {
    const nodes: readonly NodeId[] = [...this.simulator.running];
    for (const node of nodes) this.simulator.crash(node);
    if (powerFails) for (const node of nodes) this.simulator.diskOf(node).losePower(0);
  }

  /** The number of acknowledged puts that are on no disk. */
  get lost(): number {
    const disks = this.simulator.nodes.map((node) => this.simulator.diskOf(node));
    return this.acknowledged.filter((key) => disks.every((disk) => setsOnDisk(disk, key).length === 0)).length;
  }
}

/** Sends puts at a constant rate for `seconds` of simulated time. */
export function measureLatency(seed: number, mode: Mode, seconds: number): Latency {
  const all = new Histogram();
  const parts = Array.from({ length: INTERVALS }, () => new Histogram());
  let failed = 0;
  const runMs = seconds * 1_000;
  const cluster = new Cluster(seed, mode);
  const from = cluster.simulator.now;
  cluster.load(runMs, (startedAt, elapsedMs) => {
    if (elapsedMs === undefined) {
      failed++;
      return;
    }
    const micros = elapsedMs * 1_000;
    all.add(micros);
    parts[Math.min(INTERVALS - 1, Math.floor(((startedAt - from) * INTERVALS) / runMs))]!.add(micros);
  });
  cluster.simulator.runUntil(from + runMs + 6_000);
  const ms = (histogram: Histogram, percent: number): number => Math.round(histogram.percentile(percent) / 100) / 10;
  const series = parts.map((part) => ms(part, 99.9));
  return { mode, puts: all.count, failed, p50Ms: ms(all, 50), p99Ms: ms(all, 99), p999Ms: ms(all, 99.9), series };
}

/** Stops all nodes simultaneously under load, once in each of several new clusters. */
export function measureLoss(seed: number, mode: Mode, fault: Loss["fault"], trials: number): Loss {
  let acknowledged = 0;
  let lost = 0;
  let lostMax = 0;
  let reported = 0;
  for (let trial = 0; trial < trials; trial++) {
    const cluster = new Cluster(seed + trial, mode);
    cluster.load(10_000);
    cluster.simulator.runUntil(cluster.simulator.now + 500 + 37 * trial);
    cluster.end(fault === "power fails");
    acknowledged += cluster.acknowledged.length;
    lost += cluster.lost;
    lostMax = Math.max(lostMax, cluster.lost);
    for (const node of cluster.simulator.nodes) cluster.simulator.restart(node);
    cluster.simulator.runUntil(cluster.simulator.now + 100);
    reported += cluster.reported;
  }
  return { mode, fault, trials, acknowledged, lost, lostMax, reported };
}

export interface DurabilityFigures {
  readonly seed: number;
  readonly latencies: readonly Latency[];
  readonly losses: readonly Loss[];
}

export function measureDurability(seed: number, seconds: number, trials: number): DurabilityFigures {
  return {
    seed,
    latencies: modes.map((mode) => measureLatency(seed, mode, seconds)),
    losses: modes.flatMap((mode) =>
      (["all tabs crash", "power fails"] as const).map((fault) => measureLoss(seed, mode, fault, trials)),
    ),
  };
}

export function formatDurability({ latencies, losses }: DurabilityFigures): string {
  const speed = latencies.map(({ mode, puts, failed, p50Ms, p99Ms, p999Ms }) =>
    [mode, puts, failed, p50Ms, p99Ms, p999Ms].map(String),
  );
  const safety = losses.map(({ mode, fault, trials, acknowledged, lost, lostMax, reported }) =>
    [mode, fault, trials, acknowledged, lost, lostMax, reported].map(String),
  );
  const series = latencies.map(({ mode, series: points }) => [mode, ...points.map(String)]);
  return [
    "Put latencies in ms (n = 3, w = 2, disks as in src/sim/paper/figures/durability.ts)",
    alignedColumns([["mode", "puts", "failed", "p50", "p99", "p99.9"], ...speed]),
    "",
    "The 99.9th percentile in each tenth of the run (figure 5)",
    alignedColumns([["mode", ...Array.from({ length: INTERVALS }, (_, i) => `${i + 1}`)], ...series]),
    "",
    "Acknowledged puts that were on no disk after everything ended at once",
    alignedColumns([
      ["mode", "fault", "trials", "acknowledged", "lost", "most in one", "nodes that said so"],
      ...safety,
    ]),
  ].join("\n");
}
