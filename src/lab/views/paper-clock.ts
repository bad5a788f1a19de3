/** Formats clocks as the Dynamo paper does. */

import { withoutMarkers } from "../../core/forgetting/markers.ts";
import type { Clock } from "../../core/replica/dvvset.ts";

/** For example "[A:2 C:1]". A tab writes under a new actor after each reload, so its entries are added up. */
export function clockText(clock: Clock, labelOf: (actor: string) => string): string {
  const sums = new Map<string, number>();
  for (const { actor, counter } of withoutMarkers(clock))
    sums.set(labelOf(actor), (sums.get(labelOf(actor)) ?? 0) + counter);
  const entries = [...sums].map(([label, sum]) => `${label}:${sum}`);
  return `[${entries.sort().join(" ")}]`;
}
