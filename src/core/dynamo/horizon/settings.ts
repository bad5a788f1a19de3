/**
 * What an operator has decided about forgetting. Like the horizon, it is kept in the view, so that all servers of a
 * cluster follow one decision.
 */

import type { ClusterState, PurgeRequest } from "../membership/cluster-state.ts";
import type { View } from "../membership/membership.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import { type Generation, horizonOf } from "./horizon.ts";

export const FORGET_AFTER_MS: Millis = 30 * 86_400_000;
/** With less, a generation would be shorter than a round of gossip. */
export const FORGET_AFTER_MS_MIN: Millis = 30_000;

/** How much running time passes before deleted data is forgotten; Infinity if the cluster does not forget. */
export function forgetAfterMsOf(view: Pick<View, "state"> | undefined): Millis {
  return view?.state?.forgetting?.afterMs ?? Infinity;
}

export function forgetAfterChange({ state }: View, forgetAfterMs: Millis, setBy: NodeId): ClusterState {
  const afterMs = forgetAfterMs > Number.MAX_SAFE_INTEGER ? Infinity : Math.round(forgetAfterMs);
  return { forgetting: { version: (state?.forgetting?.version ?? 0) + 1, setBy, afterMs } };
}

/** The generation in which an operator last asked for a purge. The purge is done once the floor is above it. */
export function purgeOf(view: Pick<View, "state"> | undefined): Generation {
  return view?.state?.purge?.asked ?? 0;
}

/** The change that asks the servers to raise the floor above `since` now. None if that has been asked already. */
export function purgeChange(view: View | undefined, since: Generation): ClusterState | undefined {
  const begun = horizonOf(view)?.begun ?? 0;
  const isNew = purgeOf(view) < since && since <= begun && forgetAfterMsOf(view) < Infinity;
  return isNew ? { purge: { asked: begun, unpurged: undefined } } : undefined;
}

/** What one of the servers has left in the last purge; undefined if none has left anything. */
export function unpurgedOf(view: Pick<View, "state"> | undefined): PurgeRequest["unpurged"] {
  return view?.state?.purge?.unpurged;
}
