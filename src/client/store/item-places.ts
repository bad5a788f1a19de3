/**
 * Finds the items of one array in another version of it, for `conversions.ts`. Items have no ids that a store could
 * know, so an object is recognized by the strings, numbers and booleans among its fields.
 */

import { contentOf, isEqual, isFields } from "../values/copies.ts";

/** A field that more items than this have in common tells none of them apart. Skipping it keeps the search linear. */
const SHARERS_MAX = 16;

type Scalar = readonly [name: string, text: string];

function scalarsOf(item: unknown): Scalar[] {
  const fields = isFields(item) ? Object.entries(item) : [];
  const scalars = fields.filter(([, part]) => ["string", "number", "boolean"].includes(typeof part));
  return scalars.map(([name, part]) => [name, JSON.stringify([name, part])]);
}

function placesBy(keysOfItems: readonly (readonly string[])[]): Map<string, number[]> {
  const places = new Map<string, number[]>();
  for (const [at, keys] of keysOfItems.entries())
    for (const key of keys) if (places.get(key)?.push(at) === undefined) places.set(key, [at]);
  return places;
}

/** Returns a function that gives the places of the items that equal its argument. It stops at `countMax`. */
export function finderOf(items: readonly unknown[]): (item: unknown, countMax?: number) => number[] {
  const hashOf = (item: unknown): string => {
    if (typeof item !== "object" || item === null) return String(item);
    const texts = scalarsOf(item).map(([, text]) => text);
    return item instanceof Date ? String(contentOf(item)) : texts.sort().join();
  };
  const places = placesBy(items.map((item) => [hashOf(item)]));
  return (item, countMax = 1) => {
    const found: number[] = [];
    for (const at of places.get(hashOf(item)) ?? []) if (isEqual(items[at], item) && found.push(at) === countMax) break;
    return found;
  };
}

/** Fills the gaps in `places` with the most similar of the `others` that is not taken, or else the one in place. */
function withSimilar(
  places: (number | undefined)[],
  items: readonly (readonly Scalar[])[],
  others: readonly (readonly Scalar[])[],
): (number | undefined)[] {
  const taken = new Set(places);
  const sharers = placesBy(others.map((scalars, at) => (taken.has(at) ? [] : scalars.map(([, text]) => text))));
  const pairs = items.flatMap((scalars, at) => {
    if (places[at] !== undefined) return [];
    const scores = new Map(at < others.length ? [[at, 0.5]] : []);
    for (const [, text] of scalars) {
      const found = sharers.get(text) ?? [];
      for (const other of found.length > SHARERS_MAX ? [] : found) scores.set(other, (scores.get(other) ?? 0) + 1);
    }
    return [...scores].map(([other, score]) => ({ at, other, score }));
  });
  for (const { at, other } of pairs.sort((a, b) => b.score - a.score))
    if (places[at] === undefined && !taken.has(other)) taken.add((places[at] = other));
  return places;
}

/** For each item that a page writes, its place among the `shown` ones. Undefined for a new item. */
export function formerPlaces(items: readonly unknown[], shown: readonly unknown[]): (number | undefined)[] {
  const find = finderOf(shown);
  const inPlace = items.map((item, at) => (at < shown.length && isEqual(item, shown[at]) ? at : undefined));
  const taken = new Set(inPlace);
  const places = inPlace.map((at, i) => {
    const place = at ?? find(items[i], SHARERS_MAX).find((other) => !taken.has(other));
    taken.add(place);
    return place;
  });
  return withSimilar(places, items.map(scalarsOf), shown.map(scalarsOf));
}

/** For each item that a schema has returned, the place of its input. The schema may have sorted or filtered them. */
export function inputPlaces(outputs: readonly unknown[], inputs: readonly unknown[]): (number | undefined)[] {
  const [after, before] = [outputs.map(scalarsOf), inputs.map(scalarsOf)];
  const given = new Set(before.flat().map(([, text]) => text));
  // A converted field may by chance equal that field in the input of another item.
  const converted = new Set(after.flat().flatMap(([name, text]) => (given.has(text) ? [] : name)));
  const unconverted = after.map((scalars) => scalars.filter(([name]) => !converted.has(name)));
  return withSimilar([], unconverted, before);
}
