/** A cart as a shopper sees it: the number of copies of each item. All three cart strategies use this type. */

/** Maps each item id to its quantity, a positive integer. Sorted by item. */
export type Quantities = ReadonlyMap<string, number>;

export const NO_QUANTITIES: Quantities = new Map();

export function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Returns the entries sorted by key, so that equal maps encode to equal bytes. */
export function sortedMap<T>(entries: Iterable<readonly [string, T]>): Map<string, T> {
  return new Map([...entries].sort((a, b) => compareText(a[0], b[0])));
}

export function quantitiesEqual(a: Quantities, b: Quantities): boolean {
  return a.size === b.size && [...a].every(([item, copies]) => b.get(item) === copies);
}
