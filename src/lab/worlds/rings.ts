/** Preference lists and plans from a view of the members, for both worlds. Each view's ring is built once. */

import { Prng } from "../../base/prng.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import { type Plan, type PlannedChange, planOf } from "../../core/membership/membership-plan.ts";
import type { View } from "../../core/membership/membership.ts";
import { type PreferenceList, ringOf } from "../../core/ring/ring.ts";

export function listIn(view: View | undefined, key: Key): PreferenceList | undefined {
  return view === undefined ? undefined : ringOf(view).listOf(key);
}

/** For each partition, in order; empty without a view. */
export function listsIn(view: View | undefined): readonly PreferenceList[] {
  return view === undefined ? [] : view.claims.map((_, partition) => ringOf(view).preferenceList(partition));
}

/** In placements 1 and 2, this generates tokens for the new node. The real node will generate different ones. */
export function planIn(view: View | undefined, change: PlannedChange): Plan | undefined {
  return view === undefined ? undefined : planOf(view, change, Prng.fromNumber(1));
}
