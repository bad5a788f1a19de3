/** Lists a range of keys from an index in memory. */

import type { SortedList } from "../../base/sorted-list.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";

/** The first `countMax` keys of the range, in the range's order. */
export function keysInRange(index: SortedList<string>, { from, before, reverse, countMax }: KeyRange): string[] {
  const keys: string[] = [];
  for (const key of index.between(from, before, reverse)) {
    if (keys.length >= countMax) break;
    if (key !== before) keys.push(key);
  }
  return keys;
}
