/** Reads and changes carts in the shop's encoding. This file imports Yjs, so it is loaded only with its panel. */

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

/** Omits the values that are not carts. */
export function cartsIn(texts: readonly string[]): readonly Cart[] {
  return texts.flatMap((text) => cartOf(text) ?? []);
}

/** The shopper's current cart with this quantity of a book. Multiple versions are merged first, as in the shop. */
export function edited(texts: readonly string[], item: string, copies: number, writer: CartWriter, by: string): string {
  return textOf(setCopies(inHand(texts, writer, by), item, copies, writer, by));
}

/** What a shopper sees after reading these values. */
export function shown(texts: readonly string[]): Quantities {
  const carts = cartsIn(texts);
  return carts.length === 0 ? EMPTY_CART.items : reconciledQuantities(carts, "observed-remove");
}

function inHand(texts: readonly string[], writer: CartWriter, by: string): Cart {
  const carts = cartsIn(texts);
  const [first] = carts;
  if (first === undefined) return { ...EMPTY_CART, by };
  return carts.length === 1 ? first : reconcileCarts(carts, "observed-remove", writer, by);
}
