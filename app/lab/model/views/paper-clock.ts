/** Formats clocks as the Dynamo paper does. */

import { withoutMarkers } from "../../../../src/core/dynamo/horizon/markers.ts";
import type { Clock } from "../../../../src/core/dynamo/replica/dvvset.ts";

/** A light client has a new name after each reload, so further entries are added up as "others". */
const ENTRIES_MAX = 6;

/** For example "[A:2 C:1]". A tab writes under a new actor after each reload, so its entries are added up. */
export function clockText(clock: Clock, labelOf: (actor: string) => string): string {
  const sums = new Map<string, number>();
  for (const { actor, counter } of withoutMarkers(clock))
    sums.set(labelOf(actor), (sums.get(labelOf(actor)) ?? 0) + counter);
  const entries = [...sums].sort(([a], [b]) => a.length - b.length || (a < b ? -1 : 1));
  if (entries.length > ENTRIES_MAX) {
    const rest = entries.splice(ENTRIES_MAX - 2);
    entries.push(["others", rest.reduce((all, [, sum]) => all + sum, 0)]);
  }
  return `[${entries.map((entry) => entry.join(":")).join(" ")}]`;
}
