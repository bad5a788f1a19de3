/** Copies of a list with one change. The oldest supported browsers lack `toSpliced` and `with`. */

/** Puts any number of items in place of the one at `index`. */
export function replacedAt<Item>(list: readonly Item[], index: number, ...items: readonly Item[]): Item[] {
  return [...list.slice(0, index), ...items, ...list.slice(index + 1)];
}
