/**
 * The cart merge from the paper (section 4.4): the union of the items, each with its largest quantity in any sibling.
 * An added item is never lost, but the union cannot distinguish "removed here" from "not yet added here". As a result,
 * removed items reappear, lowered quantities go back up, and only the larger of two concurrent additions of an item
 * counts.
 */

import { sortedMap, type Quantities } from "./quantities.ts";
import { pairwise, type Reconcile } from "./strategy.ts";

export const unionCart: Reconcile<Quantities> = pairwise((a, b) => {
  const union = new Map(a);
  for (const [item, copies] of b) union.set(item, Math.max(copies, union.get(item) ?? 0));
  return sortedMap(union);
});
