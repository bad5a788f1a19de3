/**
 * Parses a bookshop cart from a string value without using Yjs: who saved it, the quantity of each book, and the
 * observed-remove set.
 *
 * The string uses the shop's own encoding (`reconcile/cart.ts`), so the lab's nodes hold real carts. Only the parts
 * that are parsed here are validated.
 */

import { pairsOf, positiveOf, decodeJson } from "../../../src/reconcile/canonical-json.ts";
import {
  type ObservedCart,
  observedQuantities,
  observedRemoveCart,
  rangesOf,
  seenCopies,
} from "../../../src/reconcile/observed-remove-cart.ts";
import { unionCart } from "../../../src/reconcile/cart-union.ts";
import { NO_QUANTITIES, type Quantities, sortedMap } from "../../../src/reconcile/quantities.ts";

export interface PlainCart {
  readonly by: string;
  readonly items: Quantities;
  readonly observed: ObservedCart;
}

export const BOOKS: readonly { readonly id: string; readonly title: string }[] = [
  { id: "dune", title: "Dune" },
  { id: "emma", title: "Emma" },
  { id: "ulysses", title: "Ulysses" },
  { id: "walden", title: "Walden" },
];

export function titleOf(id: string): string {
  return BOOKS.find((book) => book.id === id)?.title ?? id;
}

/** The books of the other carts that this cart has seen but lacks, because they were removed from it. */
export function removedFrom(cart: PlainCart, others: readonly PlainCart[]): readonly string[] {
  return others
    .flatMap(({ observed }) => [...observed.copies])
    .filter(([id, copies]) => !cart.items.has(id) && seenCopies(copies, cart.observed.seen).length > 0)
    .map(([id]) => id);
}

/** Undefined if the text is not a cart. */
export function plainCart(text: string): PlainCart | undefined {
  const json = decodeJson(new TextEncoder().encode(text), Infinity);
  if (!Array.isArray(json) || json[0] !== 1 || typeof json[1] !== "string") return undefined;
  const items = pairsOf(json[2], positiveOf);
  const seen = pairsOf(json[3], positiveOf);
  const copies = pairsOf(json[4], rangesOf);
  if (items === undefined || seen === undefined || copies === undefined) return undefined;
  return { by: json[1], items: sortedMap(items), observed: { seen: sortedMap(seen), copies: sortedMap(copies) } };
}

/** The paper's merge of these values: the union. Values that are not carts are left out. */
export function unionOf(texts: readonly string[]): Quantities {
  const carts = texts.flatMap((text) => plainCart(text) ?? []);
  return carts.length === 0 ? NO_QUANTITIES : unionCart(carts.map(({ items }) => items));
}

/** The observed-remove merge of these values. Values that are not carts are left out. */
export function observedOf(texts: readonly string[]): Quantities {
  const carts = texts.flatMap((text) => plainCart(text) ?? []);
  return carts.length === 0
    ? NO_QUANTITIES
    : observedQuantities(observedRemoveCart(carts.map((cart) => cart.observed)));
}

/** For example "Dune, 2 of Emma", or "nothing". */
export function quantitiesWords(quantities: Quantities): string {
  const books = [...quantities].map(([id, copies]) => (copies === 1 ? titleOf(id) : `${copies} of ${titleOf(id)}`));
  return books.join(", ") || "nothing";
}
