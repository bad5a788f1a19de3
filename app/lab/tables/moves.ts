/** The moves of "side by side": the same call to a bucket and a table, and a partition that shows how they differ. */

import { type CallAction, type LabAction, STORES } from "../model/worlds/actions.ts";
import { type LabWorld, isServing } from "../model/worlds/world.ts";

/** One call for each store. */
export function callBoth(node: string, how: CallAction["how"], key: string, value = ""): readonly CallAction[] {
  return STORES.map((store) => ({ do: "call", node, store, how, key, value }));
}

/**
 * Partitions off at most half of the nodes: one voter that is not the leader, plus non-voters. That side has a copy of
 * the table but no majority. A single server stays out of it. Returns undefined with fewer than three nodes.
 */
export function cutOf(world: LabWorld): Extract<LabAction, { do: "cut" }> | undefined {
  const hasOneServer = world.nodes.filter(({ isServer }) => isServer).length === 1;
  const nodes = world.nodes.filter((node) => isServing(node) && !(node.isServer && hasOneServer));
  if (nodes.length < 3) return undefined;
  const tables = nodes.map(({ id }) => world.viewOf(id)?.tables).find((view) => view?.role === "leading");
  const seats = new Set([...(tables?.reached ?? []), ...(tables?.missing ?? [])].map(({ node }) => node));
  const follower = nodes.findLast(({ id }) => seats.has(id) && id !== tables?.leader);
  const others = nodes.filter(({ id }) => !seats.has(id)).reverse();
  const side = [...(follower ? [follower] : []), ...others].slice(0, nodes.length >> 1).map(({ name }) => name);
  return { do: "cut", side, other: world.nodes.map(({ name }) => name).filter((name) => !side.includes(name)) };
}
