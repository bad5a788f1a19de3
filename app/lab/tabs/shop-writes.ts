/** What a tab does when the lab wants to write one of the shop's keys: it adds a book to a cart, or refuses. */

import type { Store } from "../../../src/client/api.ts";
import { TabringError } from "../../../src/base/errors.ts";
import { defaultCartStrategy } from "../../../src/reconcile/cart-names.ts";
import { CartWriter, EMPTY_CART, decodeCart, encodeCart } from "../../../src/reconcile/cart.ts";
import { reconcileCarts, setCopies } from "../../../src/reconcile/cart.ts";
import { books } from "../../shop/books.ts";
import { randomHex } from "../../state/hash.ts";
import { ADD_A_BOOK, isCartKey } from "./shop-keys.ts";

const SHOPPER = "lab";
const writer = new CartWriter(() => randomHex(8));

/** `value` is undefined for a delete. Siblings are merged as in the shop when a shopper goes on without choosing. */
export async function writeShopKey(
  store: Pick<Store, "get" | "put">,
  key: string,
  value: string | undefined,
  w: number | undefined,
): Promise<void> {
  if (!isCartKey(key) || value !== ADD_A_BOOK)
    throw new TabringError(
      "shop-key",
      `${key} holds data of the shop, which this would destroy. Nothing was written. Use a key such as notes/1.`,
    );
  const { siblings, context } = await store.get(key, { ...(w && { r: w }) });
  const carts = siblings.flatMap((sibling) => (sibling.value === null ? [] : [decodeCart(sibling.value)]));
  const cart = carts.length === 0 ? EMPTY_CART : reconcileCarts(carts, defaultCartStrategy, writer, SHOPPER);
  // A random book, so that two sides of a network partition add different ones.
  const absent = books.filter(({ id }) => !cart.items.has(id));
  const { id } = absent[Math.floor(Math.random() * absent.length)] ?? books[0]!;
  const changed = setCopies(cart, id, cart.items.get(id) ?? 1, writer, SHOPPER);
  await store.put(key, encodeCart(changed), { context, ...(w && { w }) });
}
