/**
 * A node's counters as plain data, how to merge them across nodes, and the paper's metrics derived from them: latency
 * percentiles up to the 99.9th (section 6.1), reads by number of versions seen (6.3), nodes out of balance (figure 6),
 * and requests that did not time out (7). `statistics-recorder.ts` does the counting, and `cluster-statistics.ts`
 * collects from the other members.
 *
 * Merging adds the counts and keeps the largest `upMs`; it is commutative and associative. Limits: STATISTICS_MINUTES
 * per-minute entries, and the size of the histograms.
 */

import { EMPTY_HISTOGRAM, Histogram, type HistogramData } from "../../../base/histogram.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";

/** The 30 complete minutes used for metrics over time (paper, figure 6), plus the current minute. */
export const STATISTICS_MINUTES = 31;
/** A node is out of balance if its load differs from the mean by more than this (paper, section 6.2). */
export const BALANCE_THRESHOLD = 0.15;
/** Gets are grouped by whether they returned 0, 1, 2, 3, or at least 4 versions. */
export const VERSIONS_SEEN = 5;

/** Other counters, all since the node started. */
export const COUNTED = [
  /** Requests coordinated here, for this node's clients and for others. */
  "coordinated",
  /** Requests of this node's clients that another node coordinates. */
  "forwarded",
  /** Coordinated requests for keys for which this node is neither an owner nor a quorum member. */
  "stood-in",
  /** Requests that their clients abandoned. They appear in no other counter. */
  "abandoned",
  /** Reads and writes of this node's own records for any client. This is the load that the placement distributes. */
  "served",
  "hints-kept",
  "hints-delivered",
  "hints-refused",
  "read-repairs",
  "damaged-records",
  /** Writes that were acknowledged from memory, delayed by a full buffer, or possibly lost in a crash or failure. */
  "buffered",
  "buffer-full",
  "buffer-lost",
  "late-messages",
  /** Tombstone-only records dropped from this node after that was proved safe; see `reaping.ts`. */
  "tombstones-reaped",
  /** Messages refused because a peer exceeded its rate limit; see `peer-limits.ts`. */
  "limited",
] as const;
export type Counted = (typeof COUNTED)[number];

/** All codes of `RequestFailure` in message.ts. */
export const FAILURE_CODES = ["quorum", "too-many-siblings", "not-ready", "overloaded", "storage"] as const;
export type FailureCode = (typeof FAILURE_CODES)[number];

/** Statistics for either the gets or the puts of this node's own clients. */
export interface OperationStatistics {
  readonly answered: number;
  /** Failed requests, by failure code. */
  readonly failed: Readonly<Record<FailureCode, number>>;
  /** The failed requests that timed out. */
  readonly timedOut: number;
  /** Request latency in microseconds. Includes failures, but not requests that were rejected immediately. */
  readonly latencyMicros: HistogramData;
  /** The same latency, for requests that ended in the last 60 to 70 seconds. */
  readonly recentMicros: HistogramData;
}

export interface MinuteStatistics {
  /** Client gets and puts that ended in this minute. */
  readonly requests: number;
  /** How many of those requests were answered; see `answeredShare`. */
  readonly answered: number;
  /** Reads and writes of this node's own records in this minute. */
  readonly served: number;
}

export interface StatisticsSnapshot {
  /** Time since the node last started. */
  readonly upMs: Millis;
  readonly gets: OperationStatistics;
  readonly puts: OperationStatistics;
  /**
   * Gets by number of versions returned, including tombstones. The last of the VERSIONS_SEEN entries means "or more".
   */
  readonly versionsSeen: readonly number[];
  readonly counts: Readonly<Record<Counted, number>>;
  /** Newest first, beginning with the current minute. At most STATISTICS_MINUTES. */
  readonly minutes: readonly MinuteStatistics[];
  /** The period that `minutes` covers. */
  readonly minutesMs: Millis;
}

export function noCounts<Name extends string>(names: readonly Name[]): Record<Name, number> {
  return Object.fromEntries(names.map((name) => [name, 0])) as Record<Name, number>;
}

export const NO_OPERATIONS: OperationStatistics = {
  answered: 0,
  failed: noCounts(FAILURE_CODES),
  timedOut: 0,
  latencyMicros: EMPTY_HISTOGRAM,
  recentMicros: EMPTY_HISTOGRAM,
};

export const NO_STATISTICS: StatisticsSnapshot = {
  upMs: 0,
  gets: NO_OPERATIONS,
  puts: NO_OPERATIONS,
  versionsSeen: Array.from({ length: VERSIONS_SEEN }, () => 0),
  counts: noCounts(COUNTED),
  minutes: [],
  minutesMs: 0,
};

// Merging

function added<Name extends string>(
  names: readonly Name[],
  a: Readonly<Record<Name, number>>,
  b: Readonly<Record<Name, number>>,
): Record<Name, number> {
  const sum = noCounts(names);
  for (const name of names) sum[name] = a[name] + b[name];
  return sum;
}

function mergedHistogram(a: HistogramData, b: HistogramData): HistogramData {
  return new Histogram().include(a).include(b).data;
}

function mergedOperations(a: OperationStatistics, b: OperationStatistics): OperationStatistics {
  return {
    answered: a.answered + b.answered,
    failed: added(FAILURE_CODES, a.failed, b.failed),
    timedOut: a.timedOut + b.timedOut,
    latencyMicros: mergedHistogram(a.latencyMicros, b.latencyMicros),
    recentMicros: mergedHistogram(a.recentMicros, b.recentMicros),
  };
}

/** Merges two nodes' counts. Minutes are matched by age, so they may be misaligned by up to a minute. */
export function mergeStatistics(a: StatisticsSnapshot, b: StatisticsSnapshot): StatisticsSnapshot {
  const longer = Math.max(a.minutes.length, b.minutes.length);
  return {
    upMs: Math.max(a.upMs, b.upMs),
    gets: mergedOperations(a.gets, b.gets),
    puts: mergedOperations(a.puts, b.puts),
    versionsSeen: a.versionsSeen.map((count, i) => count + (b.versionsSeen[i] ?? 0)),
    counts: added(COUNTED, a.counts, b.counts),
    minutes: Array.from({ length: longer }, (_, age) => {
      const one = a.minutes[age];
      const other = b.minutes[age];
      return {
        requests: (one?.requests ?? 0) + (other?.requests ?? 0),
        answered: (one?.answered ?? 0) + (other?.answered ?? 0),
        served: (one?.served ?? 0) + (other?.served ?? 0),
      };
    }),
    minutesMs: Math.max(a.minutesMs, b.minutesMs),
  };
}

// Metrics

/**
 * Latencies in milliseconds. Percentiles have the precision of base/histogram.ts; the mean and maximum are exact. All
 * values are 0 if `count` is 0.
 */
export interface LatencySummary {
  readonly count: number;
  readonly meanMs: Millis;
  readonly p50Ms: Millis;
  readonly p90Ms: Millis;
  readonly p99Ms: Millis;
  readonly p999Ms: Millis;
  readonly maxMs: Millis;
}

export function latencySummary(micros: HistogramData): LatencySummary {
  const histogram = new Histogram().include(micros);
  const ms = (percent: number) => histogram.percentile(percent) / 1_000;
  return {
    count: histogram.count,
    meanMs: histogram.mean / 1_000,
    p50Ms: ms(50),
    p90Ms: ms(90),
    p99Ms: ms(99),
    p999Ms: ms(99.9),
    maxMs: histogram.max / 1_000,
  };
}

/** The number of finished requests, whether answered or failed. */
export function requestsOf({ answered, failed }: OperationStatistics): number {
  return FAILURE_CODES.reduce((sum, code) => sum + failed[code], answered);
}

/**
 * The fraction of requests that were answered, from 0 to 1, or undefined if there were none. A put that is refused
 * because its key has too many siblings counts as answered, since the store is working and tells the caller what to do.
 */
export function answeredShare(...operations: readonly OperationStatistics[]): number | undefined {
  const requests = operations.reduce((sum, each) => sum + requestsOf(each), 0);
  const answered = operations.reduce((sum, each) => sum + each.answered + each.failed["too-many-siblings"], 0);
  return requests === 0 ? undefined : answered / requests;
}

/** The fraction of requests that did not time out (paper, section 7: 99.9995 percent). Undefined if there were none. */
export function inTimeShare(...operations: readonly OperationStatistics[]): number | undefined {
  const requests = operations.reduce((sum, each) => sum + requestsOf(each), 0);
  const timedOut = operations.reduce((sum, each) => sum + each.timedOut, 0);
  return requests === 0 ? undefined : 1 - timedOut / requests;
}

/** `versionsSeen` as fractions of all gets (paper, section 6.3). All 0 if there were no gets. */
export function versionShares({ versionsSeen }: StatisticsSnapshot): readonly number[] {
  const gets = versionsSeen.reduce((sum, count) => sum + count, 0);
  return versionsSeen.map((count) => (gets === 0 ? 0 : count / gets));
}

export interface NodeLoad {
  readonly node: NodeId;
  readonly capacity: number;
  readonly statistics: StatisticsSnapshot;
}

export interface NodeBalance {
  readonly node: NodeId;
  /** The number of complete minutes considered: 30, or fewer if the node has not run that long. */
  readonly minutes: number;
  /** Requests that the node served per minute. */
  readonly perMinute: number;
  /**
   * The node's fair share, by capacity, of the requests served in those minutes by all nodes that ran at least as long.
   */
  readonly sharePerMinute: number;
  /** The relative deviation from the fair share: 0.2 is 20 percent above it, and -1 is no load at all. */
  readonly off: number;
}

export interface Balance {
  /** All nodes that have capacity and have run for at least a minute. */
  readonly nodes: readonly NodeBalance[];
  /** Nodes that deviate from their fair share by more than BALANCE_THRESHOLD. */
  readonly outOfBalance: readonly NodeId[];
}

/**
 * Finds the nodes that were out of balance over the last half hour (paper, figure 6). Nodes without capacity are
 * excluded. So is the current minute, because minute boundaries differ between nodes.
 */
export function balanceOf(loads: readonly NodeLoad[]): Balance {
  const minutesOf = ({ statistics }: NodeLoad) =>
    Math.min(STATISTICS_MINUTES - 1, Math.floor(statistics.minutesMs / 60_000));
  const servedIn = ({ statistics }: NodeLoad, minutes: number) =>
    statistics.minutes.slice(1, 1 + minutes).reduce((sum, minute) => sum + minute.served, 0);
  const able = loads.filter((load) => load.capacity > 0 && minutesOf(load) > 0);
  const nodes = able.map((load) => {
    const minutes = minutesOf(load);
    const alike = able.filter((other) => minutesOf(other) >= minutes);
    const capacity = alike.reduce((sum, other) => sum + other.capacity, 0);
    const served = alike.reduce((sum, other) => sum + servedIn(other, minutes), 0);
    const perMinute = servedIn(load, minutes) / minutes;
    const sharePerMinute = (served * load.capacity) / (capacity * minutes);
    return {
      node: load.node,
      minutes,
      perMinute,
      sharePerMinute,
      off: sharePerMinute === 0 ? 0 : perMinute / sharePerMinute - 1,
    };
  });
  return { nodes, outOfBalance: nodes.filter(({ off }) => Math.abs(off) > BALANCE_THRESHOLD).map(({ node }) => node) };
}

export interface OperationFigures {
  readonly requests: number;
  readonly answered: number;
  readonly failed: Readonly<Record<FailureCode, number>>;
  readonly timedOut: number;
  /** Latency since the node started. */
  readonly latency: LatencySummary;
  /** Latency over the last 60 to 70 seconds. */
  readonly lastMinute: LatencySummary;
}

/** The paper's metrics, computed from a snapshot. */
export interface StatisticsFigures {
  readonly upMs: Millis;
  readonly gets: OperationFigures;
  readonly puts: OperationFigures;
  readonly answeredShare: number | undefined;
  readonly inTimeShare: number | undefined;
  /** The number of gets that saw 0, 1, 2, 3, or at least 4 versions, and the same as fractions. */
  readonly versionsSeen: readonly number[];
  readonly versionShares: readonly number[];
  readonly counts: StatisticsSnapshot["counts"];
  /** Newest first, beginning with the current minute. */
  readonly minutes: readonly MinuteStatistics[];
}

function operationFigures(operations: OperationStatistics): OperationFigures {
  const { answered, failed, timedOut, latencyMicros, recentMicros } = operations;
  return {
    requests: requestsOf(operations),
    answered,
    failed,
    timedOut,
    latency: latencySummary(latencyMicros),
    lastMinute: latencySummary(recentMicros),
  };
}

export function figuresOf(snapshot: StatisticsSnapshot): StatisticsFigures {
  const { upMs, gets, puts, versionsSeen, counts, minutes } = snapshot;
  return {
    upMs,
    gets: operationFigures(gets),
    puts: operationFigures(puts),
    answeredShare: answeredShare(gets, puts),
    inTimeShare: inTimeShare(gets, puts),
    versionsSeen,
    versionShares: versionShares(snapshot),
    counts,
    minutes,
  };
}
