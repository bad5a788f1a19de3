/**
 * Fractional positions: strings that order the items of a list, so that moving an item writes only that item. The
 * package `fractional-indexing` finds a string between two others. This file makes it safe for concurrent writers.
 *
 * Limit: a position has 7 characters at first, and grows as items are put into the same gap again and again.
 */

import { BASE_62_DIGITS, generateKeyBetween } from "fractional-indexing";
import { FUNCTION, kind, parseArgument, rejectOptions } from "../../host/driver/arguments.ts";
import { compareTexts } from "../../reconcile/field-record.ts";

const RANDOM_DIGITS = 5;
const LIST = kind("an array", Array.isArray);
const NOTHING = "Nothing was computed.";

/**
 * Returns a position that puts an item at `index` of a list. `positions` are those of the list's other items, in their
 * order. By default, the item goes to the end. Throws an `InvalidArgumentError` if `index` is outside the list.
 *
 * A position ends in random digits, so two devices that fill the same gap get different ones. If the neighbours are
 * equal anyway, as after copying an item, the new item goes behind both. Invalid positions are ignored.
 *
 * ```ts
 * import { positionAt } from "tabring/crdt";
 *
 * const first = positionAt([]);
 * const last = positionAt([first]);
 * const between = positionAt([first, last], 1);
 * ```
 */
export function positionAt(positions: readonly string[], index?: number): string {
  rejectOptions("positionAt", arguments[2]);
  parseArgument("The first argument of positionAt", positions, LIST, NOTHING);
  const at = index ?? positions.length;
  const isInside = () => Number.isInteger(at) && at >= 0 && at <= positions.length;
  parseArgument("The index of positionAt", at, kind(`a whole number from 0 to ${positions.length}`, isInside), NOTHING);
  const lower = positions.slice(0, at).findLast(isPosition);
  const upper = positions.slice(at).find((each) => isPosition(each) && each > (lower ?? ""));
  let position = generateKeyBetween(lower, upper);
  // Digits that are appended to a prefix of the upper neighbour could sort behind it.
  while (upper?.startsWith(position)) position = generateKeyBetween(lower, position);
  // The digit 0 is left out, because a position must not end in it.
  const random = crypto.getRandomValues(new Uint8Array(RANDOM_DIGITS));
  return position + Array.from(random, (byte) => BASE_62_DIGITS[1 + (byte % 61)]).join("");
}

/**
 * Returns a copy of a list that is sorted by position. Items with equal positions keep their order, which for a
 * bucket's entries is that of their keys, so all devices agree. Do not sort positions with `localeCompare`.
 *
 * ```ts
 * import { sortedByPosition } from "tabring/crdt";
 *
 * const entries = await store.bucket<{ position: string }>("steps").list();
 * const sorted = sortedByPosition(entries, ({ value }) => value.position);
 * ```
 */
export function sortedByPosition<Item>(items: readonly Item[], positionOf: (item: Item) => string): Item[] {
  rejectOptions("sortedByPosition", arguments[2]);
  parseArgument("The first argument of sortedByPosition", items, LIST, NOTHING);
  parseArgument("The second argument of sortedByPosition", positionOf, FUNCTION, NOTHING);
  return [...items].sort((a, b) => compareTexts(positionOf(a), positionOf(b)));
}

/** An imported or hand-edited item may have any value as its position. */
function isPosition(given: unknown): boolean {
  try {
    return typeof given === "string" && /^[0-9A-Za-z]+$/.test(given) && generateKeyBetween(given, null) > given;
  } catch {
    return false;
  }
}
