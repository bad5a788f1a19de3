/** Plans which tokens to swap, by the requests that each partition had in the last minute. */

import { type LoadPlan, planForLoad } from "./core/load/load-plan.ts";
import type { View } from "./core/membership/membership.ts";
import type { NodeId } from "./core/protocol/identifiers.ts";
import type { PartitionSize } from "./core/protocol/message.ts";

/** Its loads are requests per second. */
export function planMove(view: View, sizes: readonly PartitionSize[], slow: ReadonlySet<NodeId>): LoadPlan {
  const demand = view.claims.map(() => 0);
  for (const { partition, servedPerMinute } of sizes) demand[partition] = servedPerMinute;
  const { swaps, load } = planForLoad(view, demand, slow);
  return { swaps, load: load.map(({ node, before, after }) => ({ node, before: before / 60, after: after / 60 })) };
}
