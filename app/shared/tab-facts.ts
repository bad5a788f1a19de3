/** State that lasts as long as a tab. If storage is blocked or full, nothing is saved and no error is thrown. */

/**
 * What a tab remembers per cluster: the `shopper`, their own `cart`, and any open `shared-cart`. `founding` means that
 * this tab is bootstrapping the cluster and must resume after a reload. `rare-book` means that the glass case is open,
 * and holds the tab's last purchase. `teacher` is the teacher's link, which the address bar does not show.
 * `cut` is the id of the tab's partition, `cart-at-cut` is the cart when that began, and `left-at` is when the tab's
 * previous page left. `servers-shop` belongs to no cluster; see `start/servers-shop.ts`.
 */
type TabFact =
  | "shopper"
  | "cart"
  | "shared-cart"
  | "founding"
  | "rare-book"
  | "teacher"
  | "cut"
  | "cart-at-cut"
  | "left-at"
  | "servers-shop";

function factName(cluster: string, fact: TabFact): string {
  return `tabring-${fact}-${cluster}`;
}

export function tabFact(cluster: string, fact: TabFact): string | undefined {
  try {
    return sessionStorage.getItem(factName(cluster, fact)) ?? undefined;
  } catch {
    return undefined; // storage is blocked
  }
}

export function rememberTabFact(cluster: string, fact: TabFact, text: string | undefined): void {
  try {
    if (text === undefined) sessionStorage.removeItem(factName(cluster, fact));
    else sessionStorage.setItem(factName(cluster, fact), text);
  } catch {
    // Storage is blocked or full: after a reload the page asks again.
  }
}
