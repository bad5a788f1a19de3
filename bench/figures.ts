/**
 * Turns the tabs' samples into the reported metrics: medians across rounds, and ratios between the two systems within a
 * round. These are the least sensitive to noise on a shared machine.
 */

import type { Sample } from "./closed-loop.ts";
import type { Traffic } from "./traffic.ts";

/** The metrics of one system in one round, or the medians of several rounds. */
export interface Figures {
  /** Requests completed per second by all tabs together. */
  readonly throughput: number;
  readonly getP50Ms: number;
  readonly getP99Ms: number;
  readonly putP50Ms: number;
  readonly putP99Ms: number;
  /** CPU time per request, summed over all browser processes. */
  readonly cpuMicrosPerRequest: number;
}

/** The disk and network cost of a request, and how well requests are batched, over all tabs. */
export interface Grouping {
  readonly recordsPerTransaction: number;
  readonly readsPerTransaction: number;
  readonly transactionsPerRequest: number;
  readonly messagesPerFrame: number;
  readonly framesPerRequest: number;
  readonly bytesPerRequest: number;
}

/** A cost compared with a reference cost from the same run. */
export interface RatioRow {
  readonly kind: "ratio";
  readonly what: string;
  readonly value: number;
  readonly base: string;
  readonly baseValue: number;
  /** The median and the range of the turns' ratios, if the two costs were measured in turns. */
  readonly ratio?: number;
  readonly spread?: readonly [number, number];
}

const FIGURES = ["throughput", "getP50Ms", "getP99Ms", "putP50Ms", "putP99Ms", "cpuMicrosPerRequest"] as const;

/** The middle value, or the mean of the two middle values. NaN for an empty array. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return (sorted[Math.floor(middle)]! + sorted[Math.ceil(middle)]!) / 2;
}

/** The nearest-rank percentile, with `share` from 0 to 1. NaN for an empty array. */
export function percentile(values: readonly number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? Number.NaN;
}

/** Computes the metrics of one round from the samples of the driving tabs and the CPU time. */
export function figuresOf(samples: readonly Sample[], cpuSeconds: number): Figures {
  const gets = samples.flatMap((sample) => sample.gets);
  const puts = samples.flatMap((sample) => sample.puts);
  const requests = gets.length + puts.length;
  return {
    throughput: samples.reduce(
      (sum, each) => sum + (each.gets.length + each.puts.length) / (each.elapsedMs / 1_000),
      0,
    ),
    getP50Ms: percentile(gets, 0.5),
    getP99Ms: percentile(gets, 0.99),
    putP50Ms: percentile(puts, 0.5),
    putP99Ms: percentile(puts, 0.99),
    cpuMicrosPerRequest: (cpuSeconds * 1_000_000) / requests,
  };
}

export const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

function ofEach(figure: (name: keyof Figures) => number): Figures {
  return Object.fromEntries(FIGURES.map((name) => [name, figure(name)])) as unknown as Figures;
}

/** The median of each field. */
export function medians<Round extends Record<keyof Round, number>>(rounds: readonly Round[]): Round {
  const names = Object.keys(rounds[0]!) as (keyof Round)[];
  return Object.fromEntries(names.map((name) => [name, median(rounds.map((round) => round[name]))])) as Round;
}

/**
 * Divides `ours` by `base`, which hold the same rounds of two systems. Returns the median of the per-round ratios,
 * because a disturbance during a round affects both systems.
 */
export function ratios(ours: readonly Figures[], base: readonly Figures[]): Figures {
  return ofEach((name) => median(ours.map((figures, round) => figures[name] / base[round]![name])));
}

/** The lowest and the highest ratio of throughput in these rounds. */
export function spreadOf(ours: readonly Figures[], base: readonly Figures[]): [number, number] {
  return rangeOf(ours.map(({ throughput }, round) => throughput / base[round]!.throughput));
}

export const rangeOf = (values: readonly number[]): [number, number] => [Math.min(...values), Math.max(...values)];

/** `values` and `baseValues` hold the same turns of two systems. */
export function ratioRow(
  what: string,
  values: readonly number[],
  base: string,
  baseValues: readonly number[],
): RatioRow {
  const ratios = values.map((value, turn) => value / baseValues[turn]!);
  const compared = { ratio: median(ratios), spread: rangeOf(ratios) };
  return { kind: "ratio", what, value: median(values), base, baseValue: median(baseValues), ...compared };
}

/** Whether the last `span` rates of consecutive rounds are at most 5 % above the `span` rates before them. */
export function hasStoppedRising(rates: readonly number[], span: number): boolean {
  return rates.length >= 2 * span && sum(rates.slice(-span)) <= 1.05 * sum(rates.slice(-2 * span, -span));
}

export function groupingOf(tabs: readonly Traffic[], requests: number): Grouping {
  const all = (name: keyof Traffic): number => sum(tabs.map((tab) => tab[name] ?? 0));
  return {
    recordsPerTransaction: all("recordsWritten") / all("writeTransactions"),
    readsPerTransaction: all("recordsRead") / all("readTransactions"),
    transactionsPerRequest: (all("writeTransactions") + all("readTransactions")) / requests,
    messagesPerFrame: all("messages") / all("frames"),
    framesPerRequest: all("frames") / requests,
    bytesPerRequest: all("frameBytes") / requests,
  };
}

/** Rounds to three significant digits, for readability and compact JSON. A non-finite value becomes `null`. */
export function rounded(value: number): number | null {
  return Number.isFinite(value) ? Number(value.toPrecision(3)) : null;
}
