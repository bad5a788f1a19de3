/**
 * Merges the carts returned by a read with each strategy, and compares what each strategy loses or resurrects.
 *
 * The reference is the observed-remove set. It is the only strategy that knows, for each copy of a book, whether a
 * version removed it or never saw it, so it is closest to what the shoppers intended.
 *
 * This file imports Yjs, so it is loaded only with its panel.
 */

import {
  compareStrategies,
  differences,
  type Comparison,
  type Outcome,
} from "../../../src/reconcile/cart-comparison.ts";
import { cartStrategies, type CartStrategy } from "../../../src/reconcile/cart-names.ts";
import {
  type Cart,
  type CartWriter,
  EMPTY_CART,
  MalformedCartError,
  decodeCart,
  encodeCart,
  reconcileCarts,
  reconciledQuantities,
  setCopies,
} from "../../../src/reconcile/cart.ts";
import type { Quantities } from "../../../src/reconcile/quantities.ts";
import { type Written, latest } from "./shoppers.ts";

export const strategies = ["last-write-wins", ...cartStrategies] as const;
export type Strategy = (typeof strategies)[number];

export interface ReadCart extends Written {
  readonly text: string;
  readonly cart: Cart;
}

export interface Board {
  readonly outcomes: readonly (Omit<Outcome, "strategy"> & { readonly strategy: Strategy })[];
  readonly comparison: Comparison;
}

/** The cart in this value; undefined if the value is not a cart. */
export function cartOf(text: string): Cart | undefined {
  try {
    return decodeCart(new TextEncoder().encode(text));
  } catch (error) {
    if (error instanceof MalformedCartError) return undefined;
    throw error;
  }
}

export function textOf(cart: Cart): string {
  return new TextDecoder().decode(encodeCart(cart));
}

/** The values that are carts, with the time of each write. */
export function readCarts(texts: readonly string[], writes: ReadonlyMap<string, Written>): readonly ReadCart[] {
  return texts.flatMap((text) => {
    const cart = cartOf(text);
    const write = writes.get(text);
    return cart === undefined || write === undefined ? [] : [{ text, cart, ...write }];
  });
}

/** Needs at least one cart. */
export function boardOf(read: readonly ReadCart[]): Board {
  const carts = read.map(({ cart }) => cart);
  const comparison = compareStrategies(carts);
  const last = { strategy: "last-write-wins" as const, ...differences(carts, latest(read).cart.items) };
  return { outcomes: [last, ...comparison.outcomes], comparison };
}

/** The cart that a shopper writes to replace all versions read, merged by this strategy. */
export function reconciled(read: readonly ReadCart[], strategy: Strategy, writer: CartWriter, by: string): string {
  if (strategy === "last-write-wins") return textOf({ ...latest(read).cart, by });
  return textOf(merged(read, strategy, writer, by));
}

/** The cart that a shopper writes to replace all versions read, with the chosen number of copies of each book. */
export function chosen(read: readonly ReadCart[], quantities: Quantities, writer: CartWriter, by: string): string {
  let cart = merged(read, "observed-remove", writer, by);
  for (const item of new Set([...cart.items.keys(), ...quantities.keys()]))
    cart = setCopies(cart, item, quantities.get(item) ?? 0, writer, by);
  return textOf(cart);
}

/** The shopper's current cart with this quantity of a book. Multiple versions are merged first, as in the shop. */
export function edited(texts: readonly string[], item: string, copies: number, writer: CartWriter, by: string): string {
  return textOf(setCopies(inHand(texts, writer, by), item, copies, writer, by));
}

/** What a shopper sees after reading these values. */
export function shown(texts: readonly string[]): Quantities {
  const carts = texts.flatMap((text) => cartOf(text) ?? []);
  return carts.length === 0 ? EMPTY_CART.items : reconciledQuantities(carts, "observed-remove");
}

function inHand(texts: readonly string[], writer: CartWriter, by: string): Cart {
  const carts = texts.flatMap((text) => cartOf(text) ?? []);
  const [first] = carts;
  if (first === undefined) return { ...EMPTY_CART, by };
  return carts.length === 1 ? first : reconcileCarts(carts, "observed-remove", writer, by);
}

function merged(read: readonly ReadCart[], strategy: CartStrategy, writer: CartWriter, by: string): Cart {
  const carts = read.map(({ cart }) => cart);
  return reconcileCarts(carts, strategy, writer, by);
}
