/**
 * Measures read and write latencies over several days, like figure 4 of the paper (section 6.1): latencies follow the
 * time of day, writes are slower than reads, and the 99.9th percentile is an order of magnitude above the mean.
 *
 * A day is compressed into DAY_MS, so an hour lasts 10 seconds. The request rate is not scaled up, so a day has fewer
 * requests. A customer reads a cart and writes it with the context of that read; customers do not wait for each other.
 * No faults are injected.
 *
 * Only the request rate changes over the day, so any change in latency comes from queueing. Two control runs confirm
 * this: the same load spread evenly over the day, and a quarter of the load, at which the disks are never busy.
 */

import { Histogram } from "../../../base/histogram.ts";
import type { Prng } from "../../../base/prng.ts";
import { type Config, defaultConfig } from "../../../core/dynamo/protocol/config.ts";
import type { Key, Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { alignedColumns } from "./columns.ts";
import { Shop } from "./shop-workload.ts";
import { keyChooser } from "./popular-keys.ts";
import { calmNetwork } from "../../world/virtual-network.ts";
import { calmStorage } from "../../world/virtual-storage.ts";

const MEMBERS = 6;
const CARTS = 2_000;
/** The size of each node's record cache. For comparison, each node stores about a thousand records. */
const CACHED_RECORDS = 64;
const DAY_MS: Millis = 240_000;
/** Requests per second in the busiest hour. */
const BUSIEST = 200;
/**
 * The request rate in each hour of the day, relative to the busiest: an invented curve for the customers of a shop.
 */
export const HOURS = [
  0.35, 0.25, 0.2, 0.2, 0.2, 0.25, 0.35, 0.5, 0.65, 0.8, 0.9, 0.95, 1, 1, 0.95, 0.9, 0.9, 0.9, 0.9, 0.95, 1, 0.9, 0.7,
  0.5,
] as const;
/** The mean of HOURS, which is the relative request rate in the "even load" control run. */
const EVEN = HOURS.reduce((sum, share) => sum + share, 0) / HOURS.length;
/** The number of hours that one point of the figure covers. */
export const PART_HOURS = 4;
export const PARTS_OF_DAY = HOURS.length / PART_HOURS;
const AFTERWARDS_MS: Millis = 6_000;

/**
 * Samples the duration of one disk operation in milliseconds, modelled on a commodity disk of the paper's time: 5 to
 * 15, and one in 200 takes 60 to 180. A disk performs one operation at a time, and queued commits share one operation.
 */
export function armTurn(prng: Prng): Millis {
  return prng.below(200) === 0 ? 60 + prng.below(121) : 5 + prng.below(41) / 4;
}

const config: Config = {
  ...defaultConfig,
  durability: "strict",
  cachedRecordsMax: CACHED_RECORDS,
};

export const worlds = ["days and nights", "even load", "a quarter of the load"] as const;
export type World = (typeof worlds)[number];

/** The latencies of all reads, or all writes, in one part of a day. */
export interface Waited {
  readonly requests: number;
  readonly meanMs: Millis;
  readonly p999Ms: Millis;
}

export interface PartOfDay {
  /** The first hour of this part of the day. */
  readonly fromHour: number;
  readonly perSecond: number;
  readonly reads: Waited;
  readonly writes: Waited;
}

export interface DaysServed {
  readonly world: World;
  readonly days: number;
  readonly failed: number;
  /** The results for each part of each day, in chronological order. */
  readonly parts: readonly PartOfDay[];
  /** The results by time of day, merged across all days. */
  readonly byHour: readonly PartOfDay[];
}

export interface LatencyFigures {
  readonly seed: number;
  readonly dayMs: Millis;
  readonly partHours: number;
  readonly served: DaysServed;
  /** The control runs, which last one day each. */
  readonly controls: readonly DaysServed[];
}

class Part {
  readonly reads = new Histogram();
  readonly writes = new Histogram();

  include({ reads, writes }: Part): this {
    this.reads.include(reads.data);
    this.writes.include(writes.data);
    return this;
  }

  /** Summarizes this part of the day. `ofMs` is the total length of the days on which it was measured. */
  figures(fromHour: number, ofMs: Millis): PartOfDay {
    const seconds = ofMs / PARTS_OF_DAY / 1_000;
    const perSecond = tenths((this.reads.count + this.writes.count) / seconds);
    return { fromHour, perSecond, reads: waitedOf(this.reads), writes: waitedOf(this.writes) };
  }
}

function tenths(value: number): number {
  return Math.round(value * 10) / 10;
}
/** Summarizes a histogram of microseconds, in milliseconds. */
function waitedOf(histogram: Histogram): Waited {
  const [meanMs, p999Ms] = [tenths(histogram.mean / 1_000), tenths(histogram.percentile(99.9) / 1_000)];
  return { requests: histogram.count, meanMs, p999Ms };
}

/** Simulates the shop for `days` days. A smaller `dayMs` gives fewer requests at the same rates. */
export function serveDays(seed: number, world: World, days: number, dayMs: Millis = DAY_MS): DaysServed {
  const shop = new Shop(seed, {
    members: MEMBERS,
    config,
    network: { ...calmNetwork, latencyMs: { min: 1, max: 3 }, jitterMs: 1 },
    storage: { ...calmStorage, armMs: armTurn },
  });
  const { simulator } = shop;
  const carts = Array.from({ length: CARTS }, (_, i) => `carts/${i}` as Key);
  shop.fill(carts);
  const choose = keyChooser("zipf", CARTS, shop.prng.fork());
  const parts = Array.from({ length: days * PARTS_OF_DAY }, () => new Part());
  const from = simulator.now;
  const until = from + days * dayMs;
  let failed = 0;

  const perSecondAt = (at: Millis): number =>
    (world === "a quarter of the load" ? BUSIEST / 4 : BUSIEST) *
    (world === "even load" ? EVEN : HOURS[Math.floor(((at - from) * HOURS.length) / dayMs) % HOURS.length]!);
  const partAt = (at: Millis): Part | undefined => parts[Math.floor(((at - from) * PARTS_OF_DAY) / dayMs)];
  const visit = (): void => {
    const cart = carts[choose()]!;
    const read = partAt(simulator.now);
    shop.read(cart, (got, readMs) => {
      if (got === undefined) {
        failed++;
        return;
      }
      read?.reads.add(readMs * 1_000);
      const written = partAt(simulator.now);
      shop.write(cart, got, (put, writeMs) => {
        if (put === undefined) failed++;
        else written?.writes.add(writeMs * 1_000);
      });
    });
  };
  const next = (): void => {
    if (simulator.now >= until) return;
    visit();
    simulator.after(shop.gap(2_000 / perSecondAt(simulator.now)), next);
  };
  next();
  simulator.runUntil(until + AFTERWARDS_MS);

  const hours = Array.from({ length: PARTS_OF_DAY }, (_, i) => i * PART_HOURS);
  const byHour = hours.map((hour, i) =>
    parts
      .filter((_, at) => at % PARTS_OF_DAY === i)
      .reduce((sum, part) => sum.include(part), new Part())
      .figures(hour, days * dayMs),
  );
  const inOrder = parts.map((part, i) => part.figures(hours[i % PARTS_OF_DAY]!, dayMs));
  return { world, days, failed, parts: inOrder, byHour };
}

export function measureLatencies(seed: number, days: number): LatencyFigures {
  return {
    seed,
    dayMs: DAY_MS,
    partHours: PART_HOURS,
    served: serveDays(seed, "days and nights", days),
    controls: worlds.slice(1).map((world) => serveDays(seed, world, 1)),
  };
}

export function formatLatencies({ dayMs, partHours, served, controls }: LatencyFigures): string {
  const row = ({ fromHour, perSecond, reads, writes }: PartOfDay): string[] => [
    `${fromHour} to ${fromHour + partHours} h`,
    ...[perSecond, reads.meanMs, reads.p999Ms, writes.meanMs, writes.p999Ms].map((value) => value.toFixed(1)),
    `${reads.requests + writes.requests}`,
  ];
  const head = ["time of day", "per second", "mean get", "p99.9 get", "mean put", "p99.9 put", "requests"];
  const told = ({ world, days, failed, byHour }: DaysServed): string[] => [
    `${world}: ${days === 1 ? "one day" : `${days} days`}, ${failed} requests failed`,
    alignedColumns([head, ...byHour.map(row)]),
    "",
  ];
  return [
    `Latencies by the time of day, in milliseconds (${MEMBERS} nodes, N=3 R=2 W=2, a day in ${dayMs / 1_000} s, ` +
      "disks as in src/sim/paper/figures/latencies.ts)",
    "",
    ...told(served),
    ...controls.flatMap(told),
    "Figure 4 of the paper: by day and by night as here; p99.9 around 200 ms, an order of magnitude above the mean",
  ].join("\n");
}
