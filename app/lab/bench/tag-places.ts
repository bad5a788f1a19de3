/** Finds a place next to each node for its labels, where they cover neither the ring nor nodes nor other labels. */

import { type Point, SIZE, TOKENS_INNER, TOKENS_OUTER } from "./ring-geometry.ts";

export interface Size {
  readonly width: number;
  readonly height: number;
}

/** `x` and `y` are its centre. */
type Box = Point & Size;

/** In turns from straight down. Below the node is preferred, then above it, and beside it last. */
const DIRECTIONS = Array.from({ length: 48 }, (_, i) => i / 48).sort((a, b) =>
  Math.round(100 * (Math.sin(2 * Math.PI * a) ** 2 - Math.sin(2 * Math.PI * b) ** 2)),
);

export function tagWidth(words: string): number {
  return words.length * 12 + 26;
}

/** Returns the centre of each node's labels. `reach` is the radius of a node including its badge. */
export function tagPlaces(nodes: readonly Point[], sizes: readonly Size[], reach: number): readonly Point[] {
  const bodies = nodes.map((node) => ({ ...node, width: 2 * reach, height: 2 * reach }));
  const options = nodes.map((node, i) => DIRECTIONS.map((turn) => boxBeside(node, sizes[i]!, reach, turn)));
  const placed: Box[] = [];
  // In the second pass, a node can make room for those that came after it.
  for (let pass = 0; pass < 2; pass++)
    options.forEach((boxes, i) => {
      const obstacles = [...bodies, ...placed.filter((_, other) => other !== i)];
      const costs = boxes.map((box) => obstacles.reduce((sum, other) => sum + 3 * overlap(box, other), onRing(box)));
      placed[i] = boxes[costs.indexOf(Math.min(...costs))]!;
    });
  return placed;
}

function boxBeside(node: Point, size: Size, reach: number, turn: number): Box {
  const [across, down] = [Math.sin(2 * Math.PI * turn), Math.cos(2 * Math.PI * turn)];
  const longer = Math.max(Math.abs(across), Math.abs(down));
  const within = (at: number, length: number): number => Math.max(length / 2, Math.min(SIZE - length / 2, at));
  // Along the edge of the node, the labels move only so far that they still clearly belong to it.
  const offset = (share: number, length: number): number =>
    Math.abs(share) > 0.999 ? Math.sign(share) * (reach + length / 2) : share * (length / 2 + reach / 2);
  return {
    ...size,
    x: within(node.x + offset(across / longer, size.width), size.width),
    y: within(node.y + offset(down / longer, size.height), size.height),
  };
}

function overlap(a: Box, b: Box): number {
  const shared = (apart: number, one: number, other: number): number =>
    Math.max(0, Math.min(one, other, Math.floor((one + other) / 2 - Math.abs(apart))));
  return shared(a.x - b.x, a.width, b.width) * shared(a.y - b.y, a.height, b.height);
}

/** Grows with the square of the depth to which the box reaches into the ring. */
function onRing({ x, y, width, height }: Box): number {
  const [across, down] = [Math.abs(x - SIZE / 2), Math.abs(y - SIZE / 2)];
  const farthest = Math.hypot(across + width / 2, down + height / 2);
  const nearest = Math.hypot(Math.max(0, across - width / 2), Math.max(0, down - height / 2));
  return 3 * Math.max(0, Math.min(farthest - TOKENS_INNER, TOKENS_OUTER - nearest)) ** 2;
}
