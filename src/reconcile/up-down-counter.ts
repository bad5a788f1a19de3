/**
 * A counter that can increase and decrease. Each actor has its own sum, and a merge takes the later sum for each actor.
 * Concurrent additions therefore add up, and an addition that arrives twice counts once.
 *
 * Limit: one entry for each actor that has changed the counter. The line's entry sums those that were dropped.
 */

import { type Era, LINE, agingOf, isBelow } from "./actor-ages.ts";
import { type Json, pairsOf, positiveOf } from "./canonical-json.ts";
import type { OwnActors, Step } from "./own-actors.ts";

const FORMAT = "counter/1";

type Share = readonly [step: number, sum: number];
/** Maps each actor to its latest step and its sum. */
export type Shares = ReadonlyMap<string, Share>;

/** Returns the total. It is summed as a BigInt, so the result does not depend on the order of the actors. */
export function totalOf(shares: Shares): number {
  return Number([...shares.values()].reduce((total, [, sum]) => total + BigInt(sum), 0n));
}

/** Returns the counter with `by` added, or undefined if a sum would exceed the safe integer range. */
export function added(shares: Shares, by: number, actors: OwnActors): Shares | undefined {
  const sumOf = (actor: string): number => shares.get(actor)?.[1] ?? 0;
  const [actor, step] = actors.next(stepsOf(shares), sumOf);
  const sum = sumOf(actor) + by;
  const next = new Map(shares).set(actor, [step, sum]);
  return Number.isSafeInteger(sum) && Number.isSafeInteger(totalOf(next)) ? aged(next, actors.era) : undefined;
}

export function mergeShares(a: Shares, b: Shares): Shares {
  const merged = new Map(a);
  for (const [actor, share] of b) if (share[0] > (a.get(actor)?.[0] ?? 0)) merged.set(actor, share);
  return withoutDropped(merged);
}

const stepsOf = (shares: Shares): Step[] => [...shares].map(([actor, [step]]) => [actor, step]);

function aged(shares: Shares, era: Era | undefined): Shares {
  const { line, marks } = agingOf(new Map(stepsOf(shares)), era);
  const sum = totalOf(new Map([...shares].filter(([actor]) => actor === LINE || isBelow(actor, line))));
  if (marks.length === 0 || !Number.isSafeInteger(sum)) return shares;
  const entries = marks.map(([actor, step]): [string, Share] => [actor, [step, actor === LINE ? sum : 0]]);
  return withoutDropped(new Map([...shares, ...entries]));
}

function withoutDropped(shares: Shares): Shares {
  const line = shares.get(LINE)?.[0];
  return line === undefined ? shares : new Map([...shares].filter(([actor]) => !isBelow(actor, line)));
}

export function sharesToJson(shares: Shares): Json {
  return [FORMAT, [...shares].sort(([a], [b]) => (a < b ? -1 : 1))];
}

/** Reads a counter from parsed JSON. Returns undefined if the JSON is not a valid counter. */
export function sharesFromJson(json: unknown): Shares | undefined {
  if (!Array.isArray(json) || json[0] !== FORMAT) return undefined;
  const shares = pairsOf(json[1], (share): Share | undefined =>
    Array.isArray(share) && positiveOf(share[0]) !== undefined && Number.isSafeInteger(share[1])
      ? [share[0] as number, share[1] as number]
      : undefined,
  );
  return shares && withoutDropped(new Map(shares));
}
