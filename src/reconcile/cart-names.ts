/**
 * Validation of item ids and shopper names, and the names of the cart strategies. They are in a separate module so that
 * a page can use them before it loads the rest of the cart code.
 */

const ITEM = /^[a-z0-9-]{1,64}$/;
const SHOPPER = /^[\p{L}\p{N}_-]{1,24}$/u;

/** The largest quantity that a shopper can set for an item. Reconciliation may produce a larger one. */
export const QUANTITY_MAX = 99;

/** Whether the string is a valid item id: 1 to 64 characters from a-z, 0-9 and `-`. */
export function isItemId(text: string): boolean {
  return ITEM.test(text);
}

/** Whether the string is a valid shopper name: 1 to 24 letters, digits, `_` or `-`. */
export function isShopperName(text: string): boolean {
  return SHOPPER.test(text);
}

/** The three ways to merge carts: `cart-union.ts`, `observed-remove-cart.ts`, `yjs-cart.ts`. */
export const cartStrategies = ["union", "observed-remove", "yjs"] as const;
export type CartStrategy = (typeof cartStrategies)[number];
export const defaultCartStrategy: CartStrategy = "observed-remove";
