/**
 * Live metrics of a running world, for one node or the whole cluster: request latency, versions seen by reads, load
 * relative to the mean, and the share of background work in the last minute. The nodes collect the counters
 * (core/statistics/statistics.ts); this module groups them into bars.
 *
 * Limits: a node's counters reset when it restarts; SHARE_SAMPLES_MAX samples per share.
 */

import { leastOf, type HistogramData } from "../../base/histogram.ts";
import type { AdmissionStatus } from "../../core/load/admission.ts";
import type { Millis, NodeId } from "../../core/protocol/identifiers.ts";
import {
  BALANCE_THRESHOLD,
  type Balance,
  NO_STATISTICS,
  type StatisticsFigures,
  balanceOf,
  figuresOf,
  mergeStatistics,
} from "../../core/statistics/statistics.ts";
import type { LabWorld } from "../worlds/world.ts";

export { BALANCE_THRESHOLD };

/** Histogram buckets per bar: four bars for each doubling. */
const BUCKETS_PER_BAR = 8;

export interface LatencyBar {
  /** The bar covers latencies from `fromMs` up to, but not including, `toMs`. */
  readonly fromMs: Millis;
  readonly toMs: Millis;
  readonly count: number;
}

export interface LiveFigures {
  /** The nodes that these metrics cover. */
  readonly nodes: readonly NodeId[];
  readonly figures: StatisticsFigures;
  /** The latency histograms. Bars have equal widths on a logarithmic scale; empty bars at either end are omitted. */
  readonly getBars: readonly LatencyBar[];
  readonly putBars: readonly LatencyBar[];
}

/** Metrics for one node, or for all running nodes; undefined if there are none. */
export function liveFigures(world: LabWorld, node: NodeId | undefined): LiveFigures | undefined {
  const asked = node === undefined ? world.nodes.map(({ id }) => id) : [node];
  const found = asked.flatMap((id) => {
    const statistics = world.statisticsOf(id);
    return statistics === undefined ? [] : [{ id, statistics }];
  });
  if (found.length === 0) return undefined;
  const merged = found.reduce((sum, { statistics }) => mergeStatistics(sum, statistics), NO_STATISTICS);
  return {
    nodes: found.map(({ id }) => id),
    figures: figuresOf(merged),
    getBars: latencyBars(merged.gets.latencyMicros),
    putBars: latencyBars(merged.puts.latencyMicros),
  };
}

export function latencyBars({ buckets }: HistogramData): LatencyBar[] {
  const counts = new Map<number, number>();
  for (const { bucket, count } of buckets) {
    const bar = Math.floor(bucket / BUCKETS_PER_BAR);
    counts.set(bar, (counts.get(bar) ?? 0) + count);
  }
  const [first, last] = [Math.min(...counts.keys()), Math.max(...counts.keys())];
  const bars: LatencyBar[] = [];
  for (let bar = first; bar <= last; bar++)
    bars.push({
      fromMs: leastOf(bar * BUCKETS_PER_BAR) / 1_000,
      toMs: leastOf((bar + 1) * BUCKETS_PER_BAR) / 1_000,
      count: counts.get(bar) ?? 0,
    });
  return bars;
}

/** The position of a latency on the scale of the bars, from 0 to 1. */
export function placeAmong(bars: readonly LatencyBar[], ms: Millis): number {
  const at = bars.findIndex(({ toMs }) => ms < toMs);
  if (at < 0) return 1;
  const { fromMs, toMs } = bars[at]!;
  return (at + Math.max(0, (ms - fromMs) / (toMs - fromMs))) / bars.length;
}

/** Each node's load compared with the mean, measured over whole minutes. Empty during the first minute. */
export function balanceIn(world: LabWorld): Balance {
  return balanceOf(
    world.nodes.flatMap(({ id, capacity }) => {
      const statistics = world.statisticsOf(id);
      return statistics === undefined ? [] : [{ node: id, capacity, statistics }];
    }),
  );
}

/** How far back the samples of the background work share reach. SAMPLE_MS is the interval between samples. */
export const SHARES_BACK_MS: Millis = 60_000;
const SAMPLE_MS: Millis = 200;
export const SHARE_SAMPLES_MAX = SHARES_BACK_MS / SAMPLE_MS + 2;

export interface ShareSample extends Pick<AdmissionStatus, "share" | "why" | "granted"> {
  readonly at: Millis;
  /** How many kinds of work were waiting. */
  readonly waiting: number;
}

/**
 * The history of admission control at one node over the last minute, sampled whenever a view calls `add`. Going back in
 * time drops the later samples.
 */
export class ShareRecord {
  readonly #samples: ShareSample[] = [];

  get samples(): readonly ShareSample[] {
    return this.#samples;
  }

  add(at: Millis, { share, why, granted, waiting }: AdmissionStatus): void {
    while (this.#samples.length > 0 && this.#samples.at(-1)!.at > at) this.#samples.pop();
    const last = this.#samples.at(-1);
    const isNew = last === undefined || last.share !== share || last.why !== why || last.waiting !== waiting.length;
    if (!isNew && at - last.at < SAMPLE_MS) return;
    this.#samples.push({ at, share, why, granted, waiting: waiting.length });
    const first = this.#samples.findIndex((each) => each.at > at - SHARES_BACK_MS);
    // Keep one sample that is older than a minute, so that the plotted line starts at the edge of the chart.
    this.#samples.splice(0, Math.max(0, first - 1, this.#samples.length - SHARE_SAMPLES_MAX));
  }
}

/** The admission control history of every node in a world. */
export class ShareRecords {
  readonly #records = new Map<NodeId, ShareRecord>();

  of(node: NodeId): ShareRecord {
    let record = this.#records.get(node);
    if (record === undefined) this.#records.set(node, (record = new ShareRecord()));
    return record;
  }
}
