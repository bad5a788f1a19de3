/** Rendezvous hashing (Thaler and Ravishankar, 1998). */

import { hash52 } from "./hash52.ts";

/**
 * The nodes in the order in which `key` prefers them. Each node is first for an equal share of all keys, and adding or
 * removing a node leaves the order of the others unchanged. Members place data by this order, so it must never change.
 */
export function rendezvousOrder<Node extends string>(key: string | number, nodes: Iterable<Node>): Node[] {
  return [...nodes]
    .map((node) => ({ node, score: hash52(`${key} ${node}`) }))
    .sort((a, b) => a.score - b.score || (a.node < b.node ? -1 : 1))
    .map(({ node }) => node);
}
