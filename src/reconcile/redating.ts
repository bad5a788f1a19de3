/**
 * Moves the changes of a write that has never been sent to new actors, because the cluster's values may ignore the old
 * ones by now (`actor-ages.ts`). It works on the stored JSON, since the outbox delivers writes without their buckets.
 */

import { CLOSED, LINE, birthFor, birthOf, successorOf } from "./actor-ages.ts";

/** The changes of one actor that a write adds to the value. */
export interface OwnSteps {
  readonly actor: string;
  /** The actor's last step before them, and its sum in a counter at that step. */
  readonly after: number;
  readonly sum: number;
}

type Pair<Value> = [string, Value];
type Stored =
  | ["counter/1", Pair<[step: number, sum: number]>[]]
  | ["set/1", Pair<number>[], [item: unknown, Pair<number>[]][]]
  | ["record/1", Pair<number>[], Pair<[place: number, step: number][]>[]];

/** Changes `json` in place. Returns the new actor, or undefined if the value has none of these steps. */
export function redate(json: unknown, { actor, after, sum }: OwnSteps, generation: number): string | undefined {
  const stored = (Array.isArray(json) ? json : (json as { $tabring?: unknown } | null)?.$tabring) as Stored | undefined;
  if (stored?.[0] !== "counter/1" && stored?.[0] !== "set/1" && stored?.[0] !== "record/1") return undefined;
  const [line = 0] = [stored[1].find(([name]) => name === LINE)?.[1] ?? []].flat();
  const successor = successorOf(actor, after, birthFor(generation, line));
  // Any other actor keeps an entry that cancels the steps, in case a copy of the write has them under the old name.
  const isRenamed = birthOf(actor) === 0 && after === 0;
  if (stored[0] === "counter/1") {
    const entry = stored[1].find(([name, [step]]) => name === actor && step > after && step < CLOSED / 2);
    if (entry === undefined) return undefined;
    const moved: typeof entry = [successor, [entry[1][0], entry[1][1] - sum]];
    if (!isRenamed) stored[1].push([actor, [CLOSED - after, sum]]);
    Object.assign(entry, moved);
    return successor;
  }
  let isChanged = false;
  for (const [place, entry] of [...stored[1].entries()]) {
    const [name, last] = entry;
    if (name.replace(/^\^+/, "") !== actor || last <= after) continue;
    const next = name.slice(0, -actor.length) + successor;
    const [from, to] = stored[0] === "set/1" ? [name, next] : [place, isRenamed ? place : stored[1].length];
    const steps = stored[2].flatMap(([, list]): [string | number, number][] => list);
    const own = steps.filter(([who, step]) => who === from && step > after);
    if (own.length === 0 && !isRenamed) continue;
    for (const step of own) step[0] = to;
    if (isRenamed) entry[0] = next;
    else stored[1].push([next, last]);
    isChanged = true;
  }
  return isChanged ? successor : undefined;
}
