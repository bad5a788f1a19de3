/**
 * Places a cluster's nodes on the shop's ring. A node has many tokens all around the real ring. This picture shows each
 * node once, in the order of one key's preference list, clockwise from that key at the top.
 */

import type { NodeInfo, PreferenceEntry } from "../../src/api.ts";

export const RING_RADIUS = 66;
/** More nodes would overlap. */
const SHOWN_MAX = 7;

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface PlacedNode extends Point {
  readonly info: NodeInfo;
  /** The fraction of a full turn from the top. */
  readonly share: number;
  /** Undefined for a node that stores no data. */
  readonly role: PreferenceEntry["role"] | undefined;
}

/** The origin is the centre of the ring. */
export function pointAt(share: number): Point {
  const angle = share * 2 * Math.PI;
  return { x: RING_RADIUS * Math.sin(angle), y: -RING_RADIUS * Math.cos(angle) };
}

/** In a large cluster, the owners, this tab and the `wanted` nodes are shown before any others. */
export function placeNodes(
  nodes: readonly NodeInfo[],
  list: readonly PreferenceEntry[],
  wanted: readonly string[],
): readonly PlacedNode[] {
  const all = nodes
    .map((info) => {
      const index = list.findIndex(({ node }) => node === info.node);
      return { info, role: list[index]?.role, order: index < 0 ? list.length : index };
    })
    .sort((a, b) => a.order - b.order);
  const urgency = ({ info, role }: (typeof all)[number]): number =>
    info.self ? 3 : role === "owner" || role === "joining" ? 2 : Number(wanted.includes(info.node));
  const chosen = [...all].sort((a, b) => urgency(b) - urgency(a)).slice(0, SHOWN_MAX);
  return all
    .filter((one) => chosen.includes(one))
    .map(({ info, role }, i) => {
      // The key takes the first of the evenly spaced positions.
      const share = (i + 1) / (chosen.length + 1);
      return { info, role, share, ...pointAt(share) };
    });
}
