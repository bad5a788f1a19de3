/**
 * Places nodes on the ring, in the order in which a clockwise walk from the key meets them. Each node owns many of the
 * partitions, so that walk covers only a few percent of the ring. The drawing enlarges that part.
 *
 * A share is a part of a full turn, clockwise from the top, where the key is.
 */

import type { ClusterLayout, Point, Size } from "../../cluster/cluster-layout.ts";

/** Each node stands on the right or the left, where its labels have room. The upper left is for the ring's rest. */
const SLOTS_IN_DEGREES = [
  [],
  [90],
  [65, 245],
  [50, 135, 245],
  [45, 130, 220, 290],
  [28, 90, 152, 220, 285],
  [28, 90, 152, 208, 258, 302],
  [28, 90, 152, 200, 241, 277, 313],
];
export const SHOWN_MAX = SLOTS_IN_DEGREES.length - 1;
/** How far the last node's partition reaches beyond that node. */
const TAIL = 0.04;
/** In em: the width of a node's labels, and the room for half a node and the key's name. */
export const LABEL_WIDTH = 8.2;
const [SIDE, TOP, BOTTOM] = [2.2, 2.6, 1.9];
/** In em: how far the partitions reach to each side of the radius, and those that are marked. */
export const [BAND, MARKED_BAND] = [0.5, 0.9];

export interface RingLayout extends ClusterLayout {
  readonly centre: Point;
  readonly radius: number;
}

export const slotsOf = (count: number): number[] => SLOTS_IN_DEGREES[count]!.map((degrees) => degrees / 360);

/** A light client is not on the ring. It comes after the `count` members, in the middle. */
export function ringLayout(count: number, { width, height }: Size): RingLayout {
  const em = Math.min(18, width / 31, height / (count > 4 ? 18 : 15));
  const radius = Math.min(width / 2 - (LABEL_WIDTH + SIDE) * em, (height - (TOP + BOTTOM) * em) / 2);
  const centre = { x: width / 2, y: (height + (TOP - BOTTOM) * em) / 2 };
  const places = slotsOf(count).map((share) => ({
    x: centre.x + radius * Math.sin(2 * Math.PI * share),
    y: centre.y - radius * Math.cos(2 * Math.PI * share),
  }));
  // Above and below its middle, the ring bulges out beside a node, into the first or last line of the node's labels.
  const clearance = ({ x, y }: Point, labelHeight: number): number => {
    const nearestY = Math.max(0, Math.abs(y - centre.y) - labelHeight / 2);
    return Math.sqrt(Math.max(0, (radius + (MARKED_BAND + 0.1) * em) ** 2 - nearestY ** 2)) - Math.abs(x - centre.x);
  };
  return { em, centre, radius, places: [...places, centre], cuts: [], clearance };
}

/** Maps a number of partitions from the key to a share, such that each of the `nodes` stands on its first partition. */
export function enlarged(firsts: readonly string[], nodes: readonly string[]): (steps: number) => number {
  const slots = slotsOf(nodes.length);
  const anchors: [steps: number, share: number][] = [[0, 0]];
  for (const [i, node] of nodes.entries()) {
    const steps = firsts.indexOf(node);
    if (steps < 0) continue;
    if (steps > anchors.at(-1)![0]) anchors.push([steps, slots[i]! - TAIL]);
    const isLast = !nodes.slice(i + 1).some((later) => firsts.includes(later));
    anchors.push([steps + 1, isLast ? slots[i]! + TAIL : (slots[i]! + slots[i + 1]!) / 2]);
  }
  anchors.push([firsts.length, 1]);
  return (steps) => {
    const after = Math.max(
      1,
      anchors.findIndex(([at]) => at >= steps),
    );
    const [[from, start], [to, end]] = [anchors[after - 1]!, anchors[after]!];
    // The partitions shrink gradually, so that the first few after a node can still be told apart.
    return start + ((end - start) * Math.log1p((steps - from) / 2)) / Math.log1p((to - from) / 2);
  };
}
