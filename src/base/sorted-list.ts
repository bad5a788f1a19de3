/**
 * A list of items with unique keys, in the order of the keys' UTF-16 code units. It is split into leaves, so that an
 * insert or a delete moves only the items of one leaf.
 */

const LEAF_MAX = 512;

/** A key alone, or a tuple that starts with its key. */
export type Keyed = string | readonly [key: string, ...rest: unknown[]];

export const keyOf = (item: Keyed): string => (typeof item === "string" ? item : item[0]);
const hasKey = (item: Keyed | undefined, key: string): boolean => item !== undefined && keyOf(item) === key;
const precedes = (item: Keyed, key: string, orEquals: boolean): boolean =>
  orEquals ? keyOf(item) <= key : keyOf(item) < key;

/** Binary search: the first index in a sorted array whose element does not satisfy `isBefore`. */
export function lowerBound<T>(sorted: readonly T[], isBefore: (item: T) => boolean): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(sorted[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class SortedList<Item extends Keyed> {
  size = 0;
  /** No leaf is empty. */
  readonly #leaves: Item[][] = [];

  get first(): Item | undefined {
    return this.#leaves[0]?.[0];
  }

  all(): Item[] {
    // `flat` takes many times as long.
    return ([] as Item[]).concat(...this.#leaves);
  }

  get(key: string): Item | undefined {
    const [leaf, at] = this.#find(key);
    const item = this.#leaves[leaf]?.[at];
    return hasKey(item, key) ? item : undefined;
  }

  /** The last item whose key is not greater than this one. */
  atOrBefore(key: string): Item | undefined {
    const [leaf, at] = this.#find(key, true);
    return at > 0 ? this.#leaves[leaf]![at - 1] : this.#leaves[leaf - 1]?.at(-1);
  }

  /** Returns the item that it has replaced. */
  set(item: Item): Item | undefined {
    const key = keyOf(item);
    let [leaf, at] = this.#find(key);
    if (this.#leaves.length === 0) this.#leaves.push([]);
    else if (leaf === this.#leaves.length) at = this.#leaves[--leaf]!.length;
    const items = this.#leaves[leaf]!;
    if (hasKey(items[at], key)) return items.splice(at, 1, item)[0];
    items.splice(at, 0, item);
    this.size++;
    if (items.length > LEAF_MAX) this.#leaves.splice(leaf + 1, 0, items.splice(LEAF_MAX / 2));
    return undefined;
  }

  /** Returns the item that it has removed. */
  delete(key: string): Item | undefined {
    const [leaf, at] = this.#find(key);
    const items = this.#leaves[leaf];
    if (items === undefined || !hasKey(items[at], key)) return undefined;
    this.size--;
    if (items.length === 1) this.#leaves.splice(leaf, 1);
    return items.splice(at, 1)[0];
  }

  /** Both bounds are included. The list must not change during the iteration. */
  *between(first: string, last: string, isReverse = false): Generator<Item> {
    const [fromLeaf, from] = this.#find(first);
    const [toLeaf, to] = this.#find(last, true);
    for (let i = 0; i <= toLeaf - fromLeaf; i++) {
      const leaf = isReverse ? toLeaf - i : fromLeaf + i;
      const items = this.#leaves[leaf] ?? [];
      const [start, end] = [leaf === fromLeaf ? from : 0, leaf === toLeaf ? to : items.length];
      for (let j = 0; j < end - start; j++) yield items[isReverse ? end - 1 - j : start + j]!;
    }
  }

  /**
   * The place of the first item whose key is at least `key`, or with `isAfter`, greater. It is past the last leaf if
   * there is no such item. Every write comes here, so the searches avoid the callbacks of `lowerBound`.
   */
  #find(key: string, isAfter = false): [leaf: number, at: number] {
    let leaf = 0;
    for (let high = this.#leaves.length; leaf < high;) {
      const middle = (leaf + high) >> 1;
      const items = this.#leaves[middle]!;
      if (precedes(items[items.length - 1]!, key, isAfter)) leaf = middle + 1;
      else high = middle;
    }
    const items = this.#leaves[leaf] ?? [];
    let at = 0;
    for (let high = items.length; at < high;) {
      const middle = (at + high) >> 1;
      if (precedes(items[middle]!, key, isAfter)) at = middle + 1;
      else high = middle;
    }
    return [leaf, at];
  }
}
