/** Lists a range of keys from an index in memory. */

import { type Keyed, type SortedList, keyOf } from "../../base/sorted-list.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";

/** The first `countMax` keys of the range that are not omitted, in the range's order. */
export function keysInRange<Item extends Keyed>(
  index: SortedList<Item>,
  { from, before, reverse, countMax }: KeyRange,
  omits?: (item: Item) => boolean,
): string[] {
  const keys: string[] = [];
  for (const item of index.between(from, before, reverse)) {
    if (keys.length >= countMax) break;
    if (keyOf(item) !== before && omits?.(item) !== true) keys.push(keyOf(item));
  }
  return keys;
}
