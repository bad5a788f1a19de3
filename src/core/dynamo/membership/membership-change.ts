/**
 * Decides which membership changes an operator may make (paper, section 4.8.1: membership changes are explicit). This
 * is a pure function of the view, so a preview agrees with the change itself.
 *
 * Removing a node is like losing its disk: its copies are unavailable unless it returns and hands them over. A removal
 * is therefore rejected if it leaves fewer copies of a partition than acknowledged writes need to survive. `force` is
 * for disks that are permanently lost.
 */

import type { NodeId, RingDigest } from "../protocol/identifiers.ts";
import { type TokenSwap, areSwaps } from "../load/load-plan.ts";
import { type Member, hasDeparted, holds, isGone, memberOf, stays } from "./membership.ts";
import type { Ring } from "../ring/ring.ts";
import { placementDigest } from "../ring/placement-digest.ts";

export type MembershipChange = {
  /** `placementDigest` of the view for which the change was planned; undefined accepts any view. */
  readonly planned: RingDigest | undefined;
} & (
  | { readonly kind: "leave" }
  | /** These tokens change owners to balance the load; see `load-plan.ts`. */ {
      readonly kind: "move";
      readonly swaps: readonly TokenSwap[];
    }
  | {
      readonly kind: "remove";
      readonly node: NodeId;
      /** Removes the node even if it is reachable, or if it has the only copies of some data, which are then lost. */
      readonly force: boolean;
    }
);

export type ChangeRefusal =
  | { readonly code: "not-ready" }
  | { readonly code: "unknown-node"; readonly node: NodeId }
  | { readonly code: "already-departed"; readonly node: NodeId }
  | /** In placements 1 and 2 tokens cannot change owners. */ { readonly code: "drawn-tokens" }
  | /** There is no other member to take over. */ { readonly code: "last-member" }
  | /** Too few others have a copy of `partitions` partitions: only `holders` of the worst one. */ {
      readonly code: "too-few-copies";
      readonly partitions: number;
      readonly holders: number;
      readonly needed: number;
    }
  | /** A node that answers can leave by itself without losing data. */ {
      readonly code: "still-reachable";
      readonly node: NodeId;
    }
  | /** The ring has changed since the change was planned. */ { readonly code: "outdated" };

/** Why the change is refused; undefined when it is allowed. */
export function changeRefusal(
  ring: Ring,
  self: NodeId,
  change: MembershipChange,
  reachable: (node: NodeId) => boolean,
): ChangeRefusal | undefined {
  if (change.kind === "move") return moveRefusal(ring, change.swaps, change.planned);
  const node = change.kind === "leave" ? self : change.node;
  const member = memberOf(ring.view, node);
  if (member === undefined) return { code: "unknown-node", node };
  if (hasDeparted(member) || (change.kind === "leave" && !stays(member))) return { code: "already-departed", node };
  if (change.planned !== undefined && change.planned !== placementDigest(ring.view)) return { code: "outdated" };
  const takers = ring.view.members.filter((other) => other !== member && stays(other) && other.capacity > 0);
  if (takers.length === 0) return { code: "last-member" };
  // A leaving node hands over its data first, so no copies are lost.
  if (change.kind === "leave" || change.force) return undefined;
  if (node === self || reachable(node)) return { code: "still-reachable", node };
  return copiesRefusal(ring, member);
}

/** A token plan is valid only for the claims that it was made for. Otherwise it could give any token to any node. */
function moveRefusal(
  { view }: Ring,
  swaps: readonly TokenSwap[],
  planned: RingDigest | undefined,
): ChangeRefusal | undefined {
  if (view.parameters.placement !== 3) return { code: "drawn-tokens" };
  return planned === placementDigest(view) && areSwaps(view.claims, swaps) ? undefined : { code: "outdated" };
}

/** Enough copies must be left for acknowledged writes: W or, in a smaller cluster, one on each other member. */
function copiesRefusal(ring: Ring, leaver: Member): ChangeRefusal | undefined {
  const { parameters, claims } = ring.view;
  const others = ring.view.members.filter((member) => member !== leaver && !isGone(member));
  const takers = others.filter((member) => stays(member) && member.capacity > 0).length;
  const needed = Math.min(parameters.w, takers);
  let partitions = 0;
  let fewest = Infinity;
  for (let partition = 0; partition < claims.length; partition++) {
    if (!holds(leaver, partition)) continue;
    const holders = others.filter((member) => holds(member, partition)).length;
    if (holders >= needed) continue;
    partitions++;
    fewest = Math.min(fewest, holders);
  }
  return partitions === 0 ? undefined : { code: "too-few-copies", partitions, holders: fewest, needed };
}
