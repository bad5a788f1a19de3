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
  /** How many lines of text each node has room for. */
  readonly lines: number;
  /** One for each node, in the given order. */
  readonly spots: readonly Spot[];
}

/** The space above the ring, for the cart. */
export const CART_HEIGHT = 52;
const FONT_SIZE_MIN = 12;
const LINE_HEIGHT = 1.05;

/** `sides` has each node's side of the room, clockwise from the cart. */
export function ringLayout(sides: readonly Side[], isCut: boolean, width: number, height: number): RingLayout {
  const columns = isCut ? sides : sides.map((_, i): Side => (i < sides.length / 2 ? "right" : "left"));
  const rowsIn = (column: Side, before = columns.length) =>
    columns.slice(0, before).filter((each) => each === column).length;
  const rows = Math.max(rowsIn("left"), rowsIn("right"));
  const radiusMax = (height - CART_HEIGHT) / 2 - 4;
  const x = Math.min(radiusMax, width * 0.19);
  // The ring is nearly round, unless the names need more height.
  const radius = { x, y: Math.min(radiusMax, Math.max(1.3 * x, 50 * rows)) };
  const centre = { x: width / 2, y: (height + CART_HEIGHT) / 2 };
  const gap = isCut ? width * 0.03 : 0;
  const spots = columns.map((column, i) => {
    const down = (2 * rowsIn(column, i) + 1) / rowsIn(column) - 1;
    const sine = column === "left" && !isCut ? -down : down;
    const out = gap + radius.x * Math.sqrt(1 - sine ** 2);
    return { x: centre.x + (column === "left" ? -out : out), y: centre.y + radius.y * sine, column };
  });
  const rowHeight = (2 * radius.y) / rows;
  // Names are larger if a node's tags fit below its name, because they then need no room beside it.
  const [stacked, inline] = [Math.min(rowHeight / 2.2, width / 30), Math.min(rowHeight * 0.84, width / 40)];
  const fontSize = Math.max(stacked, inline, Math.min(rowHeight * 0.84, FONT_SIZE_MIN));
  return { centre, radius, gap, fontSize, lines: rowHeight / fontSize / LINE_HEIGHT, spots };
}
