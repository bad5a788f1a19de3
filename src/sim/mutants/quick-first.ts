/**
 * Orders the seeds that are run to catch a mutant. Most seeds take less than a second, while those with many nodes or
 * requests take up to a hundred times as long. Quick seeds catch most mutants, so they run first.
 */

import { Prng } from "../../base/prng.ts";
import { sampleBucketSeed } from "../seed-plan.ts";

/** Sorting all seeds by cost would begin with many clusters of two nodes, in which little can go wrong. */
const WINDOW = 50;
const QUICK_SHARE = 0.5;
/** The approximate duration of a request, and its cost relative to simulating one link for a second. */
const REQUEST_MS = 40;
const REQUEST_COST = 3;

/** Returns `count` seeds, starting at `first` and `step` apart: the quick seeds of each window first, then the rest. */
export function quickFirst(first: number, count: number, step = 1): number[] {
  const seeds = Array.from({ length: count }, (_, i) => first + i * step);
  const costs = new Map(seeds.map((seed) => [seed, costOf(seed)]));
  const byCost = (a: number, b: number): number => costs.get(a)! - costs.get(b)! || a - b;
  const quick = new Set<number>();
  for (let begin = 0; begin < count; begin += WINDOW) {
    const window = seeds.slice(begin, begin + WINDOW).sort(byCost);
    for (const seed of window.slice(0, window.length * QUICK_SHARE)) quick.add(seed);
  }
  return [...quick, ...seeds.filter((seed) => !quick.has(seed)).sort(byCost)];
}

/**
 * Estimates a seed's cost: throughout the fault phase, all pairs of nodes exchange messages and clients send requests.
 */
function costOf(seed: number): number {
  const { plan, buckets } = sampleBucketSeed(seed, Prng.fromNumber(seed).fork(), {});
  const [{ cluster }, { requests }] = [plan, buckets];
  const requestsPerSecond = (1_000 * requests.callers) / (requests.thinkMsMax / 2 + REQUEST_MS);
  return ((1 + cluster.joins.length) ** 2 + REQUEST_COST * requestsPerSecond) * cluster.faultsUntil;
}
