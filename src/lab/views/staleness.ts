/**
 * How often a read misses a previously acknowledged write, both predicted by a model and measured with real nodes.
 *
 * The model follows PBS (Bailis and others, "Probabilistically bounded staleness for practical partial quorums", 2012).
 * Each trial samples all message latencies. The write is acknowledged on the W-th reply, and the read completes on the
 * R-th. The read is stale if it reached all of those R replicas before the write did. The model has no fallback nodes
 * and no repair.
 *
 * The measurement runs real nodes in simulated worlds: a put of a new key at one node, a pause, then a get at another.
 * A world samples each link's latency only once, so a new world starts every TRIALS_PER_WORLD trials.
 */

import { Prng } from "../../base/prng.ts";
import type { Key, Millis } from "../../core/protocol/identifiers.ts";
import { calmStorage } from "../../sim/world/virtual-storage.ts";
import { SEED_MAX, type LabOptions } from "../worlds/options.ts";
import type { QuorumChoice } from "./quorum-math.ts";
import { SimulatedWorld } from "../worlds/simulated-world.ts";
import type { TraceRecord } from "../worlds/world.ts";

export interface Environment {
  readonly latencyMs: { readonly min: Millis; readonly max: Millis };
  readonly jitterMs: Millis;
  /** For each node, the factor by which messages to and from it are slower. */
  readonly slowness: readonly number[];
}

type Trials = Readonly<{ waitMs: Millis; trials: number; seed: number; coordinators: "apart" | "owners" }>;

/**
 * Predicts the number of stale reads with the model. `waitMs` is the time from the write's acknowledgement to the start
 * of the read.
 *
 * `coordinators` selects where requests are coordinated. "apart" places both coordinators and their clients outside the
 * N replicas, as in the paper. "owners" is how this store works: an owner coordinates, and accesses its own copy
 * without a message. Clients are then at random nodes, and a node that is not an owner forwards to the first owner.
 */
export function predict(
  { n, r, w }: QuorumChoice,
  { latencyMs, jitterMs, slowness }: Environment,
  { waitMs, trials, seed, coordinators }: Trials,
): Pick<Measured, "trials" | "stale"> {
  const random = Prng.fromNumber(seed);
  const copies = Math.min(n, slowness.length);
  const [reads, writes] = [Math.min(r, copies), Math.min(w, copies)];
  const nodes = slowness.map((_, node) => node);
  const tick = (span: Millis): Millis => random.below(span * 4 + 1) / 4;
  /** The latency of each link, fixed within a trial. Each message adds its own jitter. */
  let ways = new Map<number, Millis>();
  const way = (from: number, to: number): Millis => {
    if (from === to) return 0;
    const name = from * 1_024 + to;
    let latency = ways.get(name);
    if (latency === undefined) ways.set(name, (latency = latencyMs.min + tick(latencyMs.max - latencyMs.min)));
    return latency * (slowness[from] ?? 1) * (slowness[to] ?? 1) + tick(jitterMs);
  };
  const nth = (times: readonly Millis[], k: number): Millis => [...times].sort((a, b) => a - b)[k - 1]!;
  const commitMs = calmStorage.commitMs.min;
  const readMs = calmStorage.readMs.min;
  let stale = 0;
  for (let trial = 0; trial < trials; trial++) {
    ways = new Map();
    const walk = random.shuffled(nodes);
    const owners = walk.slice(0, copies);
    const [writer = 0, reader = 0] = random.shuffled(nodes);
    const at = (caller: number): number => (owners.includes(caller) ? caller : owners[0]!);
    // Two extra locations outside the cluster, with normal latency to every node.
    const apart = [slowness.length, slowness.length + 1] as const;
    const [put, get] = coordinators === "apart" ? apart : [at(writer), at(reader)];
    const toPut = coordinators === "apart" ? 0 : way(writer, put);
    // An owner that coordinates a put reads its own record to generate the dot before it sends anything.
    const sent = toPut + (coordinators === "apart" ? 0 : readMs);
    const stored = owners.map((owner) => sent + way(put, owner) + (owner === put ? 0 : readMs) + commitMs);
    const replied = owners.map((owner, i) => stored[i]! + way(owner, put));
    const acknowledged = nth(replied, writes);
    const begins = acknowledged + (coordinators === "apart" ? 0 : way(put, writer)) + waitMs;
    const asked = begins + (coordinators === "apart" ? 0 : way(reader, get));
    const looked = owners.map((owner) => asked + way(get, owner) + readMs);
    const answered = owners.map((owner, i) => ({
      missed: looked[i]! < stored[i]!,
      back: looked[i]! + way(owner, get),
    }));
    answered.sort((a, b) => a.back - b.back);
    if (answered.slice(0, reads).every(({ missed }) => missed)) stale++;
  }
  return { trials, stale };
}

export const TRIALS_PER_WORLD = 50;

export interface MeasurementPlan {
  /** The options of the simulated worlds, including the N, R and W to measure. */
  readonly options: LabOptions;
  /** The slow nodes by name, each with the factor by which its messages are slower. */
  readonly slowness: readonly { readonly node: string; readonly factor: number }[];
  readonly waitMs: Millis;
  readonly trials: number;
}

export interface Measured {
  /** The number of trials so far in which both the write and the read succeeded. */
  readonly trials: number;
  readonly stale: number;
  /** The number of trials in which the write or the read failed. They are excluded from `trials`. */
  readonly failed: number;
  readonly isOver: boolean;
}

type Answer = Extract<TraceRecord["event"], { what: "answered" }>;

/** Measures stale reads with real nodes. Each call to `next` runs one trial, so the caller can yield between trials. */
export class Measurement {
  readonly #plan: MeasurementPlan;
  readonly #random: Prng;
  #world: SimulatedWorld | undefined;
  #begun = 0;
  #stale = 0;
  #failed = 0;

  constructor(plan: MeasurementPlan) {
    this.#plan = plan;
    this.#random = Prng.fromNumber(plan.options.seed);
  }

  get measured(): Measured {
    return {
      trials: this.#begun - this.#failed,
      stale: this.#stale,
      failed: this.#failed,
      isOver: this.#begun >= this.#plan.trials,
    };
  }

  /** Runs one more trial. Returns false if all trials were already done. */
  next(): boolean {
    const { trials, waitMs } = this.#plan;
    if (this.#begun >= trials) return false;
    if (this.#begun % TRIALS_PER_WORLD === 0) this.#world = this.#newWorld();
    const world = this.#world!;
    const names = world.nodes.map(({ name }) => name);
    const [writer, reader = writer] = this.#random.shuffled(names);
    const trial = this.#begun++;
    const key = `trials/${trial}` as Key;
    const value = `${trial}`;
    const put = answerTo(world, () => world.act({ do: "put", node: writer!, key, value, context: "none" }));
    if (put?.outcome !== "ok") {
      this.#failed++;
      return true;
    }
    world.runUntil(world.now + waitMs);
    const got = answerTo(world, () => world.act({ do: "get", node: reader!, key }));
    if (got?.outcome !== "ok") this.#failed++;
    else if (!got.values.includes(value)) this.#stale++;
    return true;
  }

  #newWorld(): SimulatedWorld {
    const { options, slowness } = this.#plan;
    const seed = (options.seed + this.#begun / TRIALS_PER_WORLD) % (SEED_MAX + 1);
    const world = new SimulatedWorld({ ...options, seed });
    for (const { node, factor } of slowness) world.act({ do: "slow", node, factor });
    return world;
  }
}

/** Sends a request and advances time until the response arrives. */
function answerTo(world: SimulatedWorld, ask: () => void): Answer | undefined {
  let told = world.traceCount;
  ask();
  let request: number | undefined;
  do {
    const { trace, traceCount } = world;
    for (; told < traceCount; told++) {
      const record = trace[trace.length - (traceCount - told)]!;
      if (record.event.what === "asked") request ??= record.request;
      else if (record.event.what === "answered" && record.request === request) return record.event;
    }
  } while (world.step());
  return undefined;
}
