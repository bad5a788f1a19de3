/**
 * Previews a membership change (paper, sections 4.9 and 6.2): which nodes would own each partition, and what must be
 * copied to which node. All functions are pure. The real change uses the same functions (`token-claims.ts`), so it
 * follows the plan if the view has not changed in between.
 */

import type { NodeId, Partition, RingDigest } from "../protocol/identifiers.ts";
import { type Member, type View, memberOf, mergeView, stays } from "./membership.ts";
import { noHolders } from "./member-entries.ts";
import { type TokenSwap, claimsAfterSwaps } from "../load/load-plan.ts";
import { generateTokens } from "../ring/random-tokens.ts";
import type { Prng } from "../../../base/prng.ts";
import { Ring, tokenCounts } from "../ring/ring.ts";
import { placementDigest } from "../ring/placement-digest.ts";
import { claimsAfterDepartures, claimsAfterJoin } from "../ring/token-claims.ts";
import { NEWCOMER } from "./newcomer.ts";

export type PlannedChange =
  | { readonly kind: "leave" | "remove"; readonly node: NodeId }
  | { readonly kind: "move"; readonly swaps: readonly TokenSwap[] }
  | { readonly kind: "join"; readonly capacity: number; readonly zone: string };

/** A copy of a partition that the node `to` will have to make. */
export interface PlannedMove {
  readonly partition: Partition;
  readonly to: NodeId;
}

export interface Plan {
  /** The `placementDigest` of the view. The change is rejected if the digest differs by the time it is applied. */
  readonly planned: RingDigest;
  /** Sorted by partition, then by node. */
  readonly moves: readonly PlannedMove[];
  /** Each node's tokens before and after, sorted by node. */
  readonly tokens: readonly { readonly node: NodeId; readonly before: number; readonly after: number }[];
}

/** In placements 1 and 2, `random` generates sample tokens for a joining node. The real node will get other tokens. */
export function planOf(view: View, change: PlannedChange, random: Prng): Plan {
  const after = changedView(view, change, random);
  const ringBefore = new Ring(view);
  const ringAfter = new Ring(after);
  const moves: PlannedMove[] = [];
  for (let partition = 0; partition < view.claims.length; partition++) {
    const { owners } = ringBefore.preferenceList(partition);
    for (const to of ringAfter
      .preferenceList(partition)
      .owners.filter((node) => !owners.includes(node))
      .sort())
      moves.push({ partition, to });
  }
  const before = tokenCounts(view);
  const now = tokenCounts(after);
  const nodes = [...new Set([...before.keys(), ...now.keys()])].sort();
  const tokens = nodes.map((node) => ({ node, before: before.get(node) ?? 0, after: now.get(node) ?? 0 }));
  return { planned: placementDigest(view), moves, tokens: tokens.filter((each) => each.before + each.after > 0) };
}

function changedView(view: View, change: PlannedChange, random: Prng): View {
  if (change.kind === "move") return { ...view, claims: claimsAfterSwaps(view.claims, change.swaps) };
  if (change.kind !== "join") {
    const member = memberOf(view, change.node);
    if (member === undefined || !stays(member)) return view;
    const departure = { standing: "leaving", by: change.node, at: 0 } as const;
    const going = mergeView(view, [{ ...member, version: member.version + 1, departure }], undefined, undefined);
    return view.parameters.placement === 3 ? { ...going, claims: claimsAfterDepartures(going) } : going;
  }
  const { capacity, zone } = change;
  const newcomer: Member = {
    node: NEWCOMER,
    incarnation: 1,
    version: 1,
    capacity,
    zone,
    holders: noHolders(view.parameters.partitions),
    tokens: generateTokens(view.parameters, capacity, view.members.filter(stays), random),
    isServer: false,
    acquaintance: "newcomer",
    hidden: false,
  };
  const joined = mergeView(view, [newcomer], undefined, undefined);
  return view.parameters.placement === 3 ? { ...joined, claims: claimsAfterJoin(joined, NEWCOMER) } : joined;
}
