/** Tells the keys of the shop and the class apart from those that the lab may overwrite with text in real tabs. */

/** Their pages cannot read a value that is not in their own format. */
const DEMO_BUCKETS = [
  "carts",
  "sessions",
  "catalogue",
  "sales",
  "tabs",
  "links",
  "class",
  "closed",
  "groups",
  "answers",
  "pupils",
  "questions",
  "histories",
];

/** A put of this value to a cart adds a book. The tab makes the change, because only it can read the whole cart. */
export const ADD_A_BOOK = "one more book";

export const isCartKey = (key: string): boolean => key.startsWith("carts/");
export const isShopKey = (key: string): boolean => DEMO_BUCKETS.some((bucket) => key.startsWith(`${bucket}/`));
