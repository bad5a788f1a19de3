/** The cart as it was when the present cut began. The guide compares with it, also after a reload. */

import { rememberTabFact, tabFact } from "../shared/tab-facts.ts";

interface Contents {
  readonly copies: number;
  readonly contents: string;
}

/** `cart` is the id of the open cart, and `now` is read only at the start of a cut. */
export function cartAtCut(cluster: string, cart: string, isCut: boolean, now: () => Contents): Contents | undefined {
  const kept = JSON.parse(tabFact(cluster, "cart-at-cut") ?? "{}") as Record<string, Contents>;
  const atCut = isCut ? (new Map(Object.entries(kept)).get(cart) ?? now()) : undefined;
  rememberTabFact(cluster, "cart-at-cut", atCut && JSON.stringify({ ...kept, [cart]: atCut }));
  return atCut;
}
