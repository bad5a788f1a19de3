/**
 * The horizon of a cluster that forgets: how far its generations have advanced, and below which one it has dropped
 * tombstones and clock entries. `src/core/README.md` explains the mechanism. The view carries it to every node.
 */

import type { Generation, Horizon } from "../membership/cluster-state.ts";
import type { View } from "../membership/membership.ts";

export type { Generation, Horizon };

/** Undefined in a cluster in which forgetting has never been switched on. */
export function horizonOf(view: Pick<View, "state"> | undefined): Horizon | undefined {
  return view?.state?.horizon;
}

/** 0 if the cluster has forgotten nothing. */
export function floorOf(view: Pick<View, "state"> | undefined): Generation {
  return horizonOf(view)?.floor ?? 0;
}
