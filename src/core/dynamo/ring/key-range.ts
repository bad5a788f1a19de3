/** Ranges in key order. Records are stored in ring order, so a disk serves these ranges from an index. */

/** The first `countMax` keys with `from` ≤ key < `before`, by UTF-16 code units; with `reverse`, the last ones. */
export interface KeyRange {
  readonly from: string;
  readonly before: string;
  readonly reverse: boolean;
  readonly countMax: number;
}

/** Selects the keys that the range covers, without duplicates and in the range's order. */
export function keysIn<Key extends string>({ from, before, reverse, countMax }: KeyRange, keys: Iterable<Key>): Key[] {
  const found = new Set<Key>();
  for (const key of keys) if (key >= from && key < before) found.add(key);
  const sorted = [...found].sort();
  return (reverse ? sorted.reverse() : sorted).slice(0, countMax);
}
