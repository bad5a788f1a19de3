/**
 * The order in which a hunt for a mutant runs its seeds. Most seeds take less than a second, those with many nodes or
 * requests up to a hundred times as long, and most mutants fail in quick ones, too.
 */

import { Prng } from "../../base/prng.ts";
import { sampleSeedPlan } from "../seed-plan.ts";

/** Sorting all seeds by cost would begin with many clusters of two nodes, in which little can go wrong. */
const WINDOW = 50;
const QUICK_SHARE = 0.5;
/** A rough time of a request, and its cost compared with a second of one link. */
const REQUEST_MS = 40;
const REQUEST_COST = 3;

/** `count` seeds from `first` on, each `step` after the one before: the quick ones of each window, then the others. */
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

/** For as long as there are faults, every node talks to every other and clients send requests. */
function costOf(seed: number): number {
  const { cluster, workload } = sampleSeedPlan(seed, Prng.fromNumber(seed).fork(), {});
  const requestsPerSecond = (1_000 * workload.callers) / (workload.thinkMsMax / 2 + REQUEST_MS);
  return ((1 + cluster.joins.length) ** 2 + REQUEST_COST * requestsPerSecond) * cluster.faultsUntil;
}
