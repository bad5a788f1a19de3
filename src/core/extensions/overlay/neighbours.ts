/**
 * Pure functions that choose which members a node stays linked to when the ring is too large for a full mesh.
 *
 * - **Co-owners**: the members that own or hold one of the node's partitions, so that a coordinator reaches its
 *   replicas directly. A balanced ring of S members has at most min(S - 1, 2 (N - 1) Q / S) of them.
 * - **Graph neighbours**: the node's neighbours in a skip graph of the live members (Aspnes and Shah, 2003). They keep
 *   the members connected, and let a message reach any member in about log S hops. The relation is symmetric, and a
 *   join changes only about log S links.
 */

import { hash52 } from "../../../base/hash52.ts";
import { holds, memberOf } from "../../dynamo/membership/membership.ts";
import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { Ring } from "../../dynamo/ring/ring.ts";

const PLACES = 2 ** 52;
/** Nearest neighbours kept on each side, so that the circle stays connected while one of them is being replaced. */
const NEAREST = 2;

/** A node and its position on the skip graph's circle, which is unrelated to the ring of partitions. */
export interface Placed {
  readonly node: NodeId;
  readonly place: number;
}

export const placeOf = (node: NodeId): number => hash52(node);

const clockwise = (from: number, to: number): number => (to >= from ? to - from : to - from + PLACES);

/** The shorter distance around the circle. */
export const distance = (a: number, b: number): number => Math.min(clockwise(a, b), clockwise(b, a));

/** How many links a node uses for members. The rest of its limit is reserved for joining nodes and light clients. */
export function linkBudget(linksMax: number): number {
  return linksMax - Math.max(2, linksMax >> 3);
}

export interface GraphNeighbours {
  /** Nearest first. */
  readonly nodes: readonly NodeId[];
  /**
   * Whether the position lies between the nearest neighbours. Every position is covered by at least one live member.
   */
  covers(place: number): boolean;
}

/** `others` are the live members, excluding the node at position `own`. */
export function graphNeighbours(own: number, others: readonly Placed[]): GraphNeighbours {
  const ahead = [...others].sort((a, b) => clockwise(own, a.place) - clockwise(own, b.place));
  const sides = [ahead, [...ahead].reverse()];
  const nodes = new Set(sides.flatMap((side) => side.slice(0, NEAREST).map(({ node }) => node)));
  for (const side of sides) {
    // Level i of the graph links each node to the nearest one on each side whose place ends in the same i bits.
    let level = 0;
    for (const { node, place } of side) {
      const differing = own ^ place;
      const common = differing === 0 ? 32 : 31 - Math.clz32(differing & -differing);
      if (common < level) continue;
      nodes.add(node);
      level = common + 1;
    }
  }
  const [next, previous] = sides.map((side) => side[NEAREST - 1]?.place);
  return {
    nodes: [...nodes],
    covers: (place) =>
      next === undefined ||
      clockwise(own, place) <= clockwise(own, next) ||
      clockwise(place, own) <= clockwise(previous!, own),
  };
}

/** The members that own or hold a partition together with `self`, ordered by most shared partitions first. */
export function coOwners(ring: Ring, self: NodeId): NodeId[] {
  const own = memberOf(ring.view, self);
  const shared = new Map<NodeId, number>();
  for (let partition = 0; partition < ring.view.claims.length; partition++) {
    if (!ring.owns(self, partition) && (own === undefined || !holds(own, partition))) continue;
    const { counted, joining } = ring.preferenceList(partition);
    for (const node of [...counted, ...joining]) if (node !== self) shared.set(node, (shared.get(node) ?? 0) + 1);
  }
  return [...shared].sort(([, a], [, b]) => b - a).map(([node]) => node);
}
