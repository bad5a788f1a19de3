/**
 * Computes preference lists and plans from a membership view, for both simulated and recorded worlds. Each view's ring
 * is built only once.
 */

import { Prng } from "../../../../src/base/prng.ts";
import type { Key } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { type Plan, type PlannedChange, planOf } from "../../../../src/core/dynamo/membership/membership-plan.ts";
import type { View } from "../../../../src/core/dynamo/membership/membership.ts";
import { pointOf, positionOf } from "../../../../src/core/dynamo/ring/address.ts";
import { type PreferenceList, ringOf } from "../../../../src/core/dynamo/ring/ring.ts";

/** The key's place on the ring, as a part of a full turn. */
export function hashOf(key: Key): number {
  return pointOf(positionOf(key));
}

export function listIn(view: View | undefined, key: Key): PreferenceList | undefined {
  return view === undefined ? undefined : ringOf(view).listOf(key);
}

/** The preference list of each partition, in order; empty if there is no view. */
export function listsIn(view: View | undefined): readonly PreferenceList[] {
  return view === undefined ? [] : view.claims.map((_, partition) => ringOf(view).preferenceList(partition));
}

/**
 * Previews a membership change. In placements 1 and 2, the preview generates its own tokens for a new node, so they
 * differ from those that the real node will generate.
 */
export function planIn(view: View | undefined, change: PlannedChange): Plan | undefined {
  return view === undefined ? undefined : planOf(view, change, Prng.fromNumber(1));
}
