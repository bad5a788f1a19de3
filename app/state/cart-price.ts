/** The price of a cart, if the prices of all its books are known. */

import type { Quantities } from "../../src/reconcile/quantities.ts";
import type { Book } from "../shop/books.ts";

export interface CartPrice {
  /** Undefined while a price is missing, because a sum without it would be wrong. */
  readonly cents: number | undefined;
  /** Books without a price. */
  readonly unpriced: readonly string[];
}

export function priceOfCart(items: Quantities, listed: (book: string) => Pick<Book, "cents"> | undefined): CartPrice {
  const unpriced = [...items.keys()].filter((book) => listed(book) === undefined);
  const cents = [...items].reduce((sum, [book, copies]) => sum + copies * (listed(book)?.cents ?? 0), 0);
  return { cents: unpriced.length === 0 ? cents : undefined, unpriced };
}
