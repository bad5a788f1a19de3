/**
 * Applies the change from `base` to `mine` to the newer JSON value `theirs`: objects field by field, and arrays by
 * their inserted and removed items. It is pure, and changes none of its arguments.
 *
 * A merge that loses an edit is worse than a conflict, so doubt counts as a collision. Two changes of one number always
 * collide, because two increments have the same result as one. So do two insertions of equal items.
 *
 * Limit: it recurses, so a value that is nested thousands of levels deep throws a RangeError.
 */

import { type Fields, fieldOf, isEqual, isFields } from "../../values/copies.ts";
import { BIGINT_TAG, MAP_TAG } from "../type-tags.ts";

export const COLLISION = Symbol("collision");

/** Returns the merged value, or COLLISION. Undefined stands for a value or field that does not exist. */
export function mergeJson(base: unknown, mine: unknown, theirs: unknown, name?: string): unknown {
  if (isEqual(base, mine)) return theirs;
  if (isEqual(base, theirs)) return mine;
  if (isFields(mine) && isFields(theirs)) {
    const fields = base ?? {};
    if (isFields(fields)) return mergeFields(fields, mine, theirs);
  }
  if (Array.isArray(mine) && Array.isArray(theirs)) {
    const items = base ?? [];
    // Without a base, two lists of numbers may well be positions or tallies, which must not be joined.
    const mayBeTuples = items !== base && hasNumber(mine) && isTupleLike(mine, theirs);
    if (Array.isArray(items) && !mayBeTuples) return mergeItems(items, mine, theirs, name === MAP_TAG);
  }
  return isEqual(mine, theirs) && !hasNumber(mine, name) ? theirs : COLLISION;
}

function hasNumber(value: unknown, name?: string): boolean {
  if (typeof value !== "object" || value === null) return typeof value === "number" || name === BIGINT_TAG;
  return Object.entries(value).some(([inner, part]) => hasNumber(part, inner));
}

function mergeFields(base: Fields, mine: Fields, theirs: Fields): unknown {
  const fields = [...new Set([...Object.keys(theirs), ...Object.keys(mine)])].map(
    (name) => [name, mergeJson(fieldOf(base, name), fieldOf(mine, name), fieldOf(theirs, name), name)] as const,
  );
  if (fields.some(([, value]) => value === COLLISION)) return COLLISION;
  // Unlike an assignment, this keeps a field named `__proto__` an ordinary field.
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}

/** What one side has done to an array. A gap has the index of the base's item that follows it. */
interface Edits {
  /** The side's version of each item of the base that it has kept, by the item's index. */
  readonly kept: Map<number, unknown>;
  /** The new items in each gap. Those that replace a run of items are in the gap before that run. */
  readonly inserted: Map<number, unknown[]>;
  /** The indexes of the items that were replaced or moved, rather than just removed. */
  readonly replaced: Set<number>;
  readonly insertedNames: Set<string>;
  /** The side has only replaced items in their places, as in a board or a tally. */
  readonly isInPlace: boolean;
}

function mergeItems(base: unknown[], mine: unknown[], theirs: unknown[], arePairs: boolean): unknown {
  const nameOf = (item: unknown) => identityOf(arePairs && Array.isArray(item) ? item[0] : item);
  const names = base.map(nameOf);
  const [own, other] = [mine, theirs].map((side) => editsOf(base, names, side, side.map(nameOf))) as [Edits, Edits];
  const isRepeated = (name: string) =>
    other.insertedNames.has(name) && (hasId(name) || !own.isInPlace || !other.isInPlace);
  if ([...own.insertedNames].some(isRepeated)) return COLLISION;
  const twins = placesOf(names, 0, names.length);
  const merged: unknown[][] = [];
  for (let at = 0; at <= base.length; at++) {
    const [owns = [], others = []] = [own.inserted.get(at), other.inserted.get(at)];
    // My change comes later, so it goes behind theirs, except at the front. A replacement stays in its item's place.
    const replaces = (side: Edits) => side.replaced.has(at);
    const isFirst = replaces(own) === replaces(other) ? at === 0 && base.length > 0 : replaces(other);
    merged.push(...(isFirst ? [owns, others] : [others, owns]));
    if (at === base.length) break;
    const [item, kept] = [base[at], [own, other].filter((side) => side.kept.has(at))];
    if (kept.length === 2) merged.push([mergeJson(item, own.kept.get(at), other.kept.get(at))]);
    else if (kept.length === 1 && !isEqual(item, kept[0]!.kept.get(at))) return COLLISION;
    // If the item has a twin, the two sides may each have meant to remove one.
    else if (kept.length === 0 && (replaces(own) || replaces(other) || twins.get(names[at]!)!.length > 1))
      return COLLISION;
  }
  const items = merged.flat();
  return items.includes(COLLISION) ? COLLISION : items;
}

/** An object with an `id` stays the same item when its other fields change. Any other item is known by its content. */
function identityOf(item: unknown): string {
  const id = isFields(item) ? fieldOf(item, "id") : undefined;
  if (typeof id === "string" || typeof id === "number") return `id ${JSON.stringify(id)}`;
  const sorted = (fields: Fields) => Object.fromEntries(Object.entries(fields).sort(([a], [b]) => (a < b ? -1 : 1)));
  return JSON.stringify(item, (_, part: unknown) => (isFields(part) ? sorted(part) : part));
}

const hasId = (name: string): boolean => name.startsWith("id ");

/** Whether the arrays differ only in numbers other than ids. Increments can then look like a shift of the items. */
function isTupleLike(a: unknown[], b: unknown[]): boolean {
  const shapeOf = (items: unknown[]) =>
    JSON.stringify(items, (name, part: unknown) => (typeof part === "number" && name !== "id" ? 0 : part));
  return a.length === b.length && shapeOf(a) === shapeOf(b);
}

function editsOf(base: unknown[], names: string[], side: unknown[], sideNames: string[]): Edits {
  const inPlace = names.flatMap((name, at): Match[] => (name === sideNames[at] ? [[at, at]] : []));
  const moved = isTupleLike(base, side) ? [] : matchesOf(names, sideNames);
  const isInPlace = base.length === side.length && inPlace.length >= moved.length;
  const matches = isInPlace ? inPlace : moved;
  const edits: Edits = {
    kept: new Map(),
    inserted: new Map(),
    replaced: new Set(),
    insertedNames: new Set(),
    isInPlace,
  };
  let [gap, next] = [0, 0];
  for (const [at, sideAt] of [...matches, [base.length, side.length] as const]) {
    if (next < sideAt) edits.inserted.set(gap, side.slice(next, sideAt));
    for (let removed = gap; removed < at && next < sideAt; removed++) edits.replaced.add(removed);
    while (next < sideAt) edits.insertedNames.add(sideNames[next++]!);
    if (at < base.length) edits.kept.set(at, side[sideAt]);
    [gap, next] = [at + 1, sideAt + 1];
  }
  for (const [at, name] of names.entries())
    if (!edits.kept.has(at) && edits.insertedNames.has(name)) edits.replaced.add(at);
  return edits;
}

/** The indexes of each name within this range, in descending order. */
function placesOf(names: string[], from: number, to: number): Map<string, number[]> {
  const places = new Map<string, number[]>();
  for (let at = to - 1; at >= from; at--) {
    if (!places.has(names[at]!)) places.set(names[at]!, []);
    places.get(names[at]!)!.push(at);
  }
  return places;
}

/** The indexes of one item in the base and in a side. */
type Match = readonly [number, number];

/**
 * The items that both arrays have in the same order. Between their common ends, the nth occurrence of a name is paired
 * with its nth occurrence, and the longest increasing run of those pairs is kept, as in patience diff: O(n log n).
 */
function matchesOf(base: string[], side: string[]): Match[] {
  const shorter = Math.min(base.length, side.length);
  let [head, tail] = [0, 0];
  while (head < shorter && base[head] === side[head]) head++;
  while (head + tail < shorter && base.at(-1 - tail) === side.at(-1 - tail)) tail++;
  const range = (from: number, length: number) => Array.from({ length }, (_, at) => from + at);
  const places = placesOf(base, head, base.length - tail);
  type Run = { readonly match: Match; readonly before: Run | undefined };
  // For each length, the run that ends earliest in the base.
  const runs: Run[] = [];
  for (const sideAt of range(head, side.length - head - tail)) {
    const at = places.get(side[sideAt]!)?.pop();
    if (at === undefined) continue;
    let [low, high] = [0, runs.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (runs[middle]!.match[0] < at) low = middle + 1;
      else high = middle;
    }
    runs[low] = { match: [at, sideAt], before: runs[low - 1] };
  }
  const between: Match[] = [];
  for (let run = runs.at(-1); run !== undefined; run = run.before) between.push(run.match);
  return [
    ...range(0, head).map((at): Match => [at, at]),
    ...between.reverse(),
    ...range(-tail, tail).map((back): Match => [base.length + back, side.length + back]),
  ];
}

/** An update's input and result. */
export type Step = readonly [base: unknown, result: unknown];

/**
 * Merges the steps that collide neither with `theirs` nor with the absence of an earlier step that does. Each step is
 * merged whole or not at all. `accept` gets the value after each, and may reject it. Returns how many are merged.
 */
export function mergeSteps(steps: readonly Step[], theirs: unknown, accept: (value: unknown) => boolean): number {
  const [base] = steps[0]!;
  let [mine, count] = [base, 0];
  for (const [given, result] of steps) {
    const next = mergeJson(given, result, mine);
    const value = next === COLLISION ? next : mergeJson(base, next, theirs);
    if (value !== COLLISION && accept(value)) [mine, count] = [next, count + 1];
  }
  return count;
}
