/**
 * A counter that goes up and down. Each actor has its own sum, and a merge takes the later sum of each actor. So
 * concurrent additions add up, and one that arrives twice counts once.
 *
 * Limit: one entry for each actor that ever counted.
 */

import { type Json, pairsOf, positiveOf } from "./canonical-json.ts";
import type { OwnActors } from "./own-actors.ts";

const FORMAT = "counter/1";

type Share = readonly [step: number, sum: number];
/** By actor. */
export type Shares = ReadonlyMap<string, Share>;

/** Exact in any order of the actors. */
export function totalOf(shares: Shares): number {
  return Number([...shares.values()].reduce((total, [, sum]) => total + BigInt(sum), 0n));
}

/** Undefined if a sum would be too large to be exact. */
export function added(shares: Shares, by: number, actors: OwnActors): Shares | undefined {
  const [actor, step] = actors.next([...shares].map(([actor, [step]]) => [actor, step]));
  const sum = (shares.get(actor)?.[1] ?? 0) + by;
  const next = new Map(shares).set(actor, [step, sum]);
  return Number.isSafeInteger(sum) && Number.isSafeInteger(totalOf(next)) ? next : undefined;
}

export function mergeShares(a: Shares, b: Shares): Shares {
  const merged = new Map(a);
  for (const [actor, share] of b) if (share[0] > (a.get(actor)?.[0] ?? 0)) merged.set(actor, share);
  return merged;
}

export function sharesToJson(shares: Shares): Json {
  return [FORMAT, [...shares].sort(([a], [b]) => (a < b ? -1 : 1))];
}

/** Undefined if it is something else. */
export function sharesFromJson(json: unknown): Shares | undefined {
  if (!Array.isArray(json) || json[0] !== FORMAT) return undefined;
  const shares = pairsOf(json[1], (share): Share | undefined =>
    Array.isArray(share) && positiveOf(share[0]) !== undefined && Number.isSafeInteger(share[1])
      ? [share[0] as number, share[1] as number]
      : undefined,
  );
  return shares && new Map(shares);
}
