/**
 * Places the nodes on the projector. The nodes keep their order on the ring, but are spaced evenly from top to bottom,
 * so that every name has a line of its own. During a cut, each side of the room moves to its own half of the ring.
 */

import type { Side } from "./room-messages.ts";

/** All lengths are in pixels. */
export interface Spot {
  readonly x: number;
  readonly y: number;
  readonly column: Side;
}

export interface RingLayout {
  readonly centre: { readonly x: number; readonly y: number };
  readonly radius: { readonly x: number; readonly y: number };
  /** How far each half has moved away from the centre. */
  readonly gap: number;
  readonly fontSize: number;
  /** One for each node, in the given order. */
  readonly spots: readonly Spot[];
}

/** The space above the ring, for the cart. */
const TOP_SHARE = 0.09;
const FONT_SIZE_MAX = 34;

/** `sides` has each node's side of the room, clockwise from the cart. */
export function ringLayout(sides: readonly Side[], isCut: boolean, width: number, height: number): RingLayout {
  const columns = isCut ? sides : sides.map((_, i): Side => (i < sides.length / 2 ? "right" : "left"));
  const rowsIn = (column: Side, before = columns.length) =>
    columns.slice(0, before).filter((each) => each === column).length;
  const y = (height * (1 - TOP_SHARE)) / 2 - 2;
  const radius = { x: Math.min(y, width * 0.19), y };
  const centre = { x: width / 2, y: height - y - 2 };
  const gap = isCut ? width * 0.03 : 0;
  const spots = columns.map((column, i) => {
    const down = (2 * rowsIn(column, i) + 1) / rowsIn(column) - 1;
    const sine = column === "left" && !isCut ? -down : down;
    const out = gap + radius.x * Math.sqrt(1 - sine ** 2);
    return { x: centre.x + (column === "left" ? -out : out), y: centre.y + radius.y * sine, column };
  });
  const rowHeight = (2 * radius.y) / Math.max(rowsIn("left"), rowsIn("right"));
  const fontSize = Math.min(rowHeight * 0.84, Math.max(12, width / 30), FONT_SIZE_MAX);
  return { centre, radius, gap, fontSize, spots };
}
