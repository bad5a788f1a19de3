/**
 * Places the nodes of a cluster in a box, in pixels. Each side of a network partition gets a column of its own, in
 * which its nodes form a circle, or a grid if that leaves room for much larger type.
 */

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

export interface ClusterLayout {
  /** The font size at which no two cells overlap. */
  readonly em: number;
  /** The centre of each node's cell, in the order of `groups`. */
  readonly places: readonly Point[];
  /** The x of each cut between two groups. */
  readonly cuts: readonly number[];
  /** How far to the side of `place` a node's labels of this height must begin, to clear the backdrop. */
  readonly clearance?: (place: Point, height: number) => number;
}

/** The centres of cells, from 0 to 1 in both directions. */
type Pattern = readonly Point[];

/** A circle keeps messages clear of other nodes, so a grid has to allow type this much larger. */
const GRID_GAIN_MIN = 1.3;
/** In em: the width of a cut, and the furthest that a group spreads beyond one cell for each node. */
const [CUT_WIDTH, SPREAD_MAX] = [1.4, 8];
/** How much higher than wide a circle may be, where the labels leave a choice. */
const STRETCH_MAX = 1.3;

function stretched(points: readonly Point[]): Pattern {
  const along = (values: number[]): number[] => {
    const [low, high] = [Math.min(...values), Math.max(...values)];
    return values.map((value) => (high - low < 1e-6 ? 0.5 : (value - low) / (high - low)));
  };
  const ys = along(points.map(({ y }) => y));
  return along(points.map(({ x }) => x)).map((x, i) => ({ x, y: ys[i]! }));
}

function circle(count: number, offset: number): Pattern {
  const angles = Array.from({ length: count }, (_, i) => (2 * Math.PI * (i - offset)) / count);
  return stretched(angles.map((angle) => ({ x: Math.sin(angle), y: -Math.cos(angle) })));
}

function grid(count: number, columns: number): Pattern {
  return stretched(Array.from({ length: count }, (_, i) => ({ x: i % columns, y: Math.floor(i / columns) })));
}

/** Two cells that are `share` of the free room apart do not overlap if share * (room - cell) >= cell. */
function largestEm(pattern: Pattern, room: Size, cell: Size): number {
  const [across, down] = [room.width / cell.width, room.height / cell.height];
  let em = Math.min(across, down);
  pattern.forEach((a, i) => {
    for (const b of pattern.slice(0, i)) {
      const [x, y] = [Math.abs(a.x - b.x), Math.abs(a.y - b.y)];
      em = Math.min(em, Math.max((across * x) / (1 + x), (down * y) / (1 + y)));
    }
  });
  return em;
}

function bestPattern(count: number, room: Size, cell: Size, emMax: number): { pattern: Pattern; em: number } {
  const rated = (pattern: Pattern, handicap: number) => {
    const em = Math.min(emMax, largestEm(pattern, room, cell));
    return { pattern, em, score: em / handicap };
  };
  return [
    // Two nodes stand above each other, along a cut. Three read from left to right.
    rated(circle(count, count <= 3 ? 1 : count % 2 === 0 ? 0.5 : 0), 1),
    rated(circle(count, count <= 3 || count % 2 === 1 ? 0.5 : 0), 1.2),
    ...Array.from({ length: Math.min(count, 16) }, (_, i) => rated(grid(count, i + 1), GRID_GAIN_MIN)),
  ].reduce((best, each) => (each.score > best.score ? each : best));
}

/** `groups` has the group of each node. `cell` is the room that a node needs with its labels, in em. */
export function clusterLayout(groups: readonly number[], box: Size, cell: Size, emMax: number): ClusterLayout {
  const sides = [...new Set(groups)]
    .sort((a, b) => a - b)
    .map((group) => groups.flatMap((each, i) => (each === group ? [i] : [])));
  const gap = Math.min(CUT_WIDTH * emMax, box.width / 4 / sides.length);
  const weights = sides.map(({ length }) => (length <= 2 ? 1 : length ** 0.65));
  const unit = (box.width - gap * (sides.length - 1)) / weights.reduce((sum, weight) => sum + weight, 0);
  const fits = sides.map(({ length }, i) => bestPattern(length, { ...box, width: unit * weights[i]! }, cell, emMax));
  const em = Math.min(emMax, ...fits.map((fit) => fit.em));

  const places: Point[] = [];
  const cuts: number[] = [];
  let left = 0;
  sides.forEach((side, i) => {
    const width = unit * weights[i]!;
    const { pattern } = fits[i]!;
    const free = (room: number, length: number): number =>
      Math.min(room - length * em, ((side.length - 1) * length + SPREAD_MAX) * em);
    const across = free(width, cell.width);
    let down = free(box.height, cell.height);
    const rounder = { width: across + cell.width * em, height: STRETCH_MAX * across + cell.height * em };
    if (side.length > 2 && largestEm(pattern, rounder, cell) >= em - 1e-6) down = Math.min(down, STRETCH_MAX * across);
    pattern.forEach(({ x, y }, member) => {
      // Single nodes alternate between low and high, so that no line between two sides runs through a third.
      const level = side.length === 1 && sides.length > 2 ? (i + 1) % 2 : y;
      places[side[member]!] = { x: left + width / 2 + (x - 0.5) * across, y: box.height / 2 + (level - 0.5) * down };
    });
    if (i > 0) cuts.push(left - gap / 2);
    left += width + gap;
  });
  return { em, places, cuts };
}
