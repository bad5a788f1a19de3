/**
 * An observed-remove set (OR-Set): a removal undoes only the additions that it has seen. Each item carries the changes
 * that added it, and the set records all changes that it has seen. If a set has seen an addition but does not contain
 * it, the addition was removed, so removed items need no tombstones.
 *
 * Limit: one entry for each actor that has added an item, until `actor-ages.ts` drops it.
 */

import { agedSeen, hasSeen, mergeSeen, withoutStale } from "./actor-ages.ts";
import { type Json, pairsOf, positiveOf } from "./canonical-json.ts";
import type { OwnActors, Step } from "./own-actors.ts";

const FORMAT = "set/1";

export type SetItem = string | number;

export interface ObservedSet {
  /** The latest change of each actor. */
  readonly seen: ReadonlyMap<string, number>;
  readonly items: ReadonlyMap<SetItem, readonly Step[]>;
}

export function isItem(given: unknown): given is SetItem {
  return typeof given === "string" || Number.isFinite(given);
}

/** Returns the items in a deterministic order: numbers by value, then strings by code units. */
export function itemsOf({ items }: ObservedSet): SetItem[] {
  return [...items.keys()].sort((a, b) => ((typeof a === typeof b ? a < b : typeof a === "number") ? -1 : 1));
}

export function included(set: ObservedSet, given: readonly SetItem[], actors: OwnActors): ObservedSet {
  const step = actors.next([...set.seen]);
  const items = new Map(set.items);
  for (const item of given) items.set(item, [step]);
  const needed = () => [...items.values()].flat().map(([actor]) => actor);
  return { seen: agedSeen(new Map(set.seen).set(...step), actors.era, needed), items };
}

export function excluded(set: ObservedSet, given: readonly SetItem[]): ObservedSet {
  const items = new Map(set.items);
  for (const item of given) items.delete(item);
  return { seen: set.seen, items };
}

export function mergeSets(a: ObservedSet, b: ObservedSet): ObservedSet {
  const items = new Map<SetItem, readonly Step[]>();
  for (const item of new Set([...a.items.keys(), ...b.items.keys()])) {
    const [ofA, ofB] = [a.items.get(item) ?? [], b.items.get(item) ?? []];
    const isInBoth = ([actor, step]: Step) => ofB.some((other) => other[0] === actor && other[1] === step);
    const kept = [
      ...ofA.filter((one) => isInBoth(one) || !hasSeen(b.seen, one)),
      ...ofB.filter((one) => !hasSeen(a.seen, one)),
    ];
    if (kept.length > 0) items.set(item, kept);
  }
  return withActors(items, mergeSeen(a.seen, b.seen));
}

/** Drops the additions of actors that `seen` lacks. */
function withActors(items: ObservedSet["items"], seen: ObservedSet["seen"]): ObservedSet {
  const kept = [...items].map(([item, steps]) => [item, steps.filter(([actor]) => seen.has(actor))] as const);
  return { seen, items: new Map(kept.filter(([, steps]) => steps.length > 0)) };
}

export function setToJson(set: ObservedSet): Json {
  const sorted = (steps: readonly Step[]) =>
    steps.length < 2 ? steps : [...steps].sort(([a], [b]) => (a < b ? -1 : 1));
  return [FORMAT, sorted([...set.seen]), itemsOf(set).map((item) => [item, sorted(set.items.get(item)!)])];
}

function isStep(json: unknown): json is Step {
  return Array.isArray(json) && json.length === 2 && typeof json[0] === "string" && positiveOf(json[1]) !== undefined;
}

/** Reads a set from parsed JSON. Returns undefined if the JSON is not a valid set. */
export function setFromJson(json: unknown): ObservedSet | undefined {
  if (!Array.isArray(json) || json[0] !== FORMAT || !Array.isArray(json[2])) return undefined;
  const seen = pairsOf(json[1], positiveOf);
  if (seen === undefined) return undefined;
  const set = { seen: new Map(seen), items: new Map<SetItem, readonly Step[]>() };
  let hasDroppedActor = false;
  for (const entry of json[2] as unknown[]) {
    const [item, list] = Array.isArray(entry) ? (entry as unknown[]) : [];
    if (!isItem(item) || !Array.isArray(list) || list.length === 0 || !list.every(isStep)) return undefined;
    for (const step of list) {
      if (!hasSeen(set.seen, step)) return undefined;
      hasDroppedActor ||= !set.seen.has(step[0]);
    }
    set.items.set(item, list);
  }
  const current = withoutStale(set.seen);
  // Each reader parses the whole set after every change, so the usual case must not copy the items again.
  return hasDroppedActor || current.size < set.seen.size ? withActors(set.items, current) : set;
}
