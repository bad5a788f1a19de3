/**
 * A list of tuples, sorted by their unique first element. It is split into leaves, so that an insert or a delete moves
 * only the elements of one leaf.
 */

const LEAF_MAX = 512;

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

export class SortedList<Item extends readonly [key: string, ...rest: unknown[]]> {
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
    const [leaf, at] = this.#find((each) => each < key);
    const item = this.#leaves[leaf]?.[at];
    return item?.[0] === key ? item : undefined;
  }

  /** The last item whose key is not greater than this one. */
  atOrBefore(key: string): Item | undefined {
    const [leaf, at] = this.#find((each) => each <= key);
    return at > 0 ? this.#leaves[leaf]![at - 1] : this.#leaves[leaf - 1]?.at(-1);
  }

  /** Returns the item that it has replaced. */
  set(item: Item): Item | undefined {
    const [key] = item;
    let [leaf, at] = this.#find((each) => each < key);
    if (this.#leaves.length === 0) this.#leaves.push([]);
    else if (leaf === this.#leaves.length) at = this.#leaves[--leaf]!.length;
    const items = this.#leaves[leaf]!;
    if (items[at]?.[0] === key) return items.splice(at, 1, item)[0];
    items.splice(at, 0, item);
    this.size++;
    if (items.length > LEAF_MAX) this.#leaves.splice(leaf + 1, 0, items.splice(LEAF_MAX / 2));
    return undefined;
  }

  /** Returns the item that it has removed. */
  delete(key: string): Item | undefined {
    const [leaf, at] = this.#find((each) => each < key);
    const items = this.#leaves[leaf];
    if (items?.[at]?.[0] !== key) return undefined;
    this.size--;
    if (items.length === 1) this.#leaves.splice(leaf, 1);
    return items.splice(at, 1)[0];
  }

  /** Both bounds are included. The list must not change during the iteration. */
  *between(first: string, last: string, isReverse = false): Generator<Item> {
    const [fromLeaf, from] = this.#find((key) => key < first);
    const [toLeaf, to] = this.#find((key) => key <= last);
    for (let i = 0; i <= toLeaf - fromLeaf; i++) {
      const leaf = isReverse ? toLeaf - i : fromLeaf + i;
      const items = this.#leaves[leaf] ?? [];
      const [start, end] = [leaf === fromLeaf ? from : 0, leaf === toLeaf ? to : items.length];
      for (let j = 0; j < end - start; j++) yield items[isReverse ? end - 1 - j : start + j]!;
    }
  }

  /** The place of the first item whose key does not satisfy `isBefore`; past the last leaf if there is none. */
  #find(isBefore: (key: string) => boolean): [leaf: number, at: number] {
    const leaf = lowerBound(this.#leaves, (items) => isBefore(items.at(-1)![0]));
    return [leaf, lowerBound(this.#leaves[leaf] ?? [], (item) => isBefore(item[0]))];
  }
}
