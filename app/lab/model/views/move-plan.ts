/**
 * Previews what would happen if an operator moved tokens now to balance the load: which tokens are swapped, each node's
 * load before and after, and what has to be copied. `core/dynamo/load/load-plan.ts` finds the swaps. The preview sends
 * no messages, whereas a real operator's node queries the holders.
 *
 * Demand is estimated from the requests in the last minute of the trace. Limit: records that were dropped from the
 * trace are not counted.
 */

import { Prng } from "../../../../src/base/prng.ts";
import { partitionOf, positionOf } from "../../../../src/core/dynamo/ring/address.ts";
import type { Millis, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { type LoadPlan, planForLoad } from "../../../../src/core/dynamo/load/load-plan.ts";
import { type Plan, planOf } from "../../../../src/core/dynamo/membership/membership-plan.ts";
import type { LabWorld } from "../worlds/world.ts";

const LOOKS_BACK_MS: Millis = 60_000;
const SPAN_MS_MIN: Millis = 1_000;

export interface MovePlan extends LoadPlan {
  readonly plan: Plan;
  /** The number of requests considered. */
  readonly requests: number;
  /** The length of the period in which those requests were sent. */
  readonly spanMs: Millis;
}

/**
 * Plans a move from the node's view of the ring, with loads in requests per second. Returns undefined if the node is
 * not running or has no view. The plan has no swaps if the load is even or the cluster uses placement 1 or 2.
 */
export function movePlanAt(world: LabWorld, node: NodeId): MovePlan | undefined {
  const seen = world.viewOf(node);
  if (seen?.view === undefined) return undefined;
  const { view } = seen;
  const from = Math.max(world.now - LOOKS_BACK_MS, world.trace[0]?.at ?? world.now);
  const demand = view.claims.map(() => 0);
  let requests = 0;
  for (const { at, key, event } of world.trace) {
    if (event.what !== "asked" || key === undefined || at < from) continue;
    demand[partitionOf(positionOf(key), demand.length)]! += 1;
    requests++;
  }
  const { swaps, load } = planForLoad(view, demand, new Set(seen.slowByMost));
  const spanMs = Math.max(SPAN_MS_MIN, world.now - from);
  const perSecond = (count: number): number => (1_000 * count) / spanMs;
  return {
    swaps,
    load: load.map((each) => ({ node: each.node, before: perSecond(each.before), after: perSecond(each.after) })),
    plan: planOf(view, { kind: "move", swaps }, Prng.fromNumber(0)),
    requests,
    spanMs,
  };
}
