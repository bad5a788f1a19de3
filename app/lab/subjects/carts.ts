/** The subject of CRDTs: the carts of two devices book by book, and their merge beside what the shopper wanted. */

import type { LabWorld } from "../model/worlds/world.ts";
import type { Quantities } from "../../../src/reconcile/quantities.ts";
import { BOTH_HAVE, LAPTOP_HAS, PHONE_HAS } from "../carts/cart-story.ts";
import { BOOKS, observedOf, plainCart } from "../carts/cart-text.ts";
import { writesOf } from "../carts/shoppers.ts";
import { lastFound } from "../lessons/lesson.ts";
import type { Subject, SubjectOf } from "./subject.ts";

type BookState = "in cart" | "added" | "removed" | "never seen" | "lost" | "came back";

export interface Cart {
  readonly label: string;
  /** Empty if the cart is still unknown. `tag` is empty unless the merge uses tags. */
  readonly books: readonly { readonly title: string; readonly state: BookState; readonly tag: string }[];
}

export interface Carts extends Subject {
  readonly devices: readonly Cart[];
  readonly isCut: boolean;
  readonly merged: Cart | undefined;
  /** What the read found, if there is no merge yet. */
  readonly note: string;
}

interface Merge {
  readonly name: string;
  readonly hasTags?: boolean;
  result(world: LabWorld): Quantities;
}

const STORY_BOOKS = BOOKS.filter(({ id }) => plainCart(LAPTOP_HAS)!.items.has(id));

/** Draws the story of `cart-story.ts`. */
export function carts(merge?: Merge): SubjectOf {
  const cartOf = (label: string, stateOf: (book: string) => BookState): Cart => ({
    label,
    books: STORY_BOOKS.map(({ id, title }, i) => {
      const state = stateOf(id);
      return { title, state, tag: merge?.hasTags && state !== "never seen" ? `#${i + 1}` : "" };
    }),
  });
  return (world, { key, phase }): Carts => {
    const written = writesOf(world.trace, key);
    const before = plainCart(BOTH_HAVE)!.items;
    const devices = Object.entries({ Laptop: LAPTOP_HAS, Phone: PHONE_HAS }).map(([label, text]) => {
      const items = written.has(text) ? plainCart(text)!.items : before;
      return cartOf(label, (id) => {
        if (items.has(id)) return before.has(id) ? "in cart" : "added";
        return before.has(id) ? "removed" : "never seen";
      });
    });
    const found = lastFound(world, key);
    let merged: Cart | undefined = merge && { label: merge.name, books: [] };
    if (merge && phase === "answered") {
      // The observed-remove merge knows whether a cart lacks a book because it removed it or because it never saw it.
      const [items, wanted] = [merge.result(world), observedOf(found)];
      merged = cartOf(merge.name, (id) => {
        if (items.has(id)) return wanted.has(id) ? "in cart" : "came back";
        return wanted.has(id) ? "lost" : "removed";
      });
    }
    const note = !merge && found.length > 1 ? "A read returns both, as siblings" : "";
    const says = [...devices, ...(merged?.books.length ? [merged] : [])].map(
      ({ label, books }) => `${label}: ${books.map(({ title, state }) => `${title} ${state}`).join(", ")}.`,
    );
    return { of: "Carts", says: [...says, note].join(" "), devices, isCut: world.cuts.length > 0, merged, note };
  };
}
