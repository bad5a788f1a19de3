/** Previews of membership changes (`plan`). This lazy chunk is loaded at the first call. */

import type { MembershipPlan, OperatorChange } from "../../api.ts";
import { ringOf } from "../../../core/dynamo/ring/ring.ts";
import { type LoadPlan, planForLoad } from "../../../core/dynamo/load/load-plan.ts";
import { type ChangeRefusal, changeRefusal } from "../../../core/dynamo/membership/membership-change.ts";
import { type Plan, type PlannedChange, planOf } from "../../../core/dynamo/membership/membership-plan.ts";
import type { View } from "../../../core/dynamo/membership/membership.ts";
import { configFault } from "../../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { PartitionSize } from "../../../core/dynamo/protocol/message.ts";
import { InvalidClusterOptionsError } from "../open-options.ts";
import { MembershipChangeError, nodeChange } from "./operator.ts";
import type { StoreHost } from "../parts.ts";

export async function planChange(host: StoreHost, change: OperatorChange, timeoutMs: Millis): Promise<MembershipPlan> {
  const { view } = host.driver();
  const self = host.parts().node;
  if (view === undefined) throw new MembershipChangeError({ code: "not-ready" });
  if (change.kind === "move") return movePlan(host, view.claims.length, timeoutMs);
  const plan = planOf(view, plannedChange(change, self), host.random());
  const partitions = [...new Set(plan.moves.map((move) => move.partition))];
  const sizes = await host.driver().sizes(partitions, timeoutMs);
  const ring = view && ringOf(view);
  const peers = host.driver().status()?.peers ?? [];
  const up = new Set(peers.flatMap((peer) => (peer.reachability === "up" ? [peer.node] : [])));
  const refusal =
    change.kind === "join" || ring === undefined
      ? undefined
      : changeRefusal(ring, self, nodeChange(change, plan.planned, false), (node) => up.has(node));
  return membershipPlan(change, plan, sizes, refusal);
}

async function movePlan(host: StoreHost, partitions: number, timeoutMs: Millis): Promise<MembershipPlan> {
  const sizes = await host.driver().sizes([...Array(partitions).keys()], timeoutMs);
  const { view } = host.driver();
  const ring = view && ringOf(view);
  if (view === undefined || ring === undefined) throw new MembershipChangeError({ code: "not-ready" });
  const { swaps, load } = swapsFor(view, sizes, new Set(host.driver().status()?.slowByMost));
  const plan = planOf(view, { kind: "move", swaps }, host.random());
  const change = { kind: "move", swaps, planned: plan.planned } as const;
  const refusal = changeRefusal(ring, host.parts().node, change, () => true);
  return membershipPlan({ kind: "move" }, plan, sizes, refusal, { swaps, load });
}

/** Chooses tokens to swap, based on each partition's requests in the last minute. Loads are in requests per second. */
function swapsFor(view: View, sizes: readonly PartitionSize[], slow: ReadonlySet<NodeId>): LoadPlan {
  const demand = view.claims.map(() => 0);
  for (const { partition, servedPerMinute } of sizes) demand[partition] = servedPerMinute;
  const { swaps, load } = planForLoad(view, demand, slow);
  return { swaps, load: load.map(({ node, before, after }) => ({ node, before: before / 60, after: after / 60 })) };
}

function plannedChange(change: Exclude<OperatorChange, { kind: "move" }>, self: NodeId): PlannedChange {
  if (change.kind === "join") {
    const { capacity = 1, zone = "a new zone" } = change;
    const fault = configFault({ capacity, zone });
    if (fault !== undefined)
      throw new InvalidClusterOptionsError(`Cannot plan this change: ${fault}. Nothing was changed.`);
    return { kind: "join", capacity, zone };
  }
  return change.kind === "leave" ? { kind: "leave", node: self } : { kind: "remove", node: change.node as NodeId };
}

/** Converts the plan to its public form. */
function membershipPlan(
  change: OperatorChange,
  plan: Plan,
  sizes: readonly PartitionSize[],
  refusal: ChangeRefusal | undefined,
  { swaps, load }: LoadPlan = { swaps: [], load: [] },
): MembershipPlan {
  const sizeOf = new Map(sizes.map((size) => [size.partition, size]));
  const moves = plan.moves.map(({ partition, to }) => ({ partition, to, size: sizeOf.get(partition) }));
  const knownSizes = moves.flatMap(({ size }) => size ?? []);
  return {
    change,
    planned: plan.planned,
    moves: moves.map(({ partition, to, size }) => ({ partition, to, keys: size?.keys, bytes: size?.bytes })),
    tokens: plan.tokens,
    swaps,
    load,
    partitions: moves.length,
    keys: knownSizes.reduce((sum, size) => sum + size.keys, 0),
    bytes: knownSizes.reduce((sum, size) => sum + size.bytes, 0),
    untold: moves.length - knownSizes.length,
    refusal: refusal === undefined ? undefined : new MembershipChangeError(refusal),
  };
}
