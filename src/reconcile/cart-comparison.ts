/**
 * Computes which copies each cart strategy would lose or resurrect for a set of siblings. The observed-remove set is
 * the reference, because only it knows for every copy whether a version removed the copy or never saw it.
 */

import { cartStrategies, type CartStrategy } from "./cart-names.ts";
import { reconciledQuantities, type Cart } from "./cart.ts";
import { allCopies, countCopies, seenCopies, unseenCopies, type CopyRange } from "./observed-remove-cart.ts";
import { compareText, type Quantities } from "./quantities.ts";

export interface Difference {
  readonly item: string;
  readonly copies: number;
  /**
   * The indexes of the responsible siblings: those that removed the copies (for `broughtBack` and `removed`) or added
   * them (for `lost`).
   */
  readonly versions: readonly number[];
}

export interface Outcome {
  readonly strategy: CartStrategy;
  readonly quantities: Quantities;
  /** Copies in the result that a version had seen and removed. */
  readonly broughtBack: readonly Difference[];
  /** Copies that a version added and no version removed, but that are missing from the result. */
  readonly lost: readonly Difference[];
}

export interface Comparison {
  /** One outcome per strategy, in the order of `cartStrategies`. */
  readonly outcomes: readonly Outcome[];
  /** Copies that one version removed and another version still has. */
  readonly removed: readonly Difference[];
}

const copiesOf = (cart: Cart, item: string): readonly CopyRange[] => cart.observed.copies.get(item) ?? [];

function removedBy(carts: readonly Cart[], item: string): number[] {
  const all = allCopies(carts.map((cart) => copiesOf(cart, item)));
  return carts.flatMap((cart, i) =>
    countCopies(seenCopies(all, cart.observed.seen)) > countCopies(copiesOf(cart, item)) ? [i] : [],
  );
}

function addedBy(carts: readonly Cart[], item: string): number[] {
  return carts.flatMap((cart, i) =>
    carts.some((other) => unseenCopies(copiesOf(cart, item), other.observed.seen).length > 0) ? [i] : [],
  );
}

function itemsOf(carts: readonly Cart[]): readonly string[] {
  return [...new Set(carts.flatMap((cart) => [...cart.items.keys()]))].sort(compareText);
}

/** Compares quantities with the observed-remove reference, whichever strategy produced them. */
export function differences(
  carts: readonly Cart[],
  quantities: Quantities,
): Pick<Outcome, "quantities" | "broughtBack" | "lost"> {
  const reference = reconciledQuantities(carts, "observed-remove");
  const items = itemsOf(carts);
  const surplus = (item: string): number => (quantities.get(item) ?? 0) - (reference.get(item) ?? 0);
  return {
    quantities,
    broughtBack: items
      .filter((item) => surplus(item) > 0)
      .map((item) => ({ item, copies: surplus(item), versions: removedBy(carts, item) })),
    lost: items
      .filter((item) => surplus(item) < 0)
      .map((item) => ({ item, copies: -surplus(item), versions: addedBy(carts, item) })),
  };
}

/** Compares the three strategies for one or more siblings. */
export function compareStrategies(carts: readonly Cart[]): Comparison {
  const reference = reconciledQuantities(carts, "observed-remove");
  const removed = itemsOf(carts).flatMap((item) => {
    const all = countCopies(allCopies(carts.map((cart) => copiesOf(cart, item))));
    const copies = all - (reference.get(item) ?? 0);
    return copies > 0 ? [{ item, copies, versions: removedBy(carts, item) }] : [];
  });
  const outcomes = cartStrategies.map((strategy) => ({
    strategy,
    ...differences(carts, reconciledQuantities(carts, strategy)),
  }));
  return { outcomes, removed };
}
