/** Tests that the labels of nodes leave the ring and each other uncovered. */

import { expect, test } from "vitest";
import { NODES_RADIUS, SIZE, TOKENS_INNER, pointAt } from "./ring-geometry.ts";
import { tagPlaces, tagWidth } from "./tag-places.ts";

/** How far the corner of a label may reach into the ring. */
const MARGIN = 8;

test.each([
  ["one label at each of six nodes", [1, 1, 1, 1, 1, 1]],
  ["three labels at each of three nodes", [3, 3, 3]],
  ["two siblings at three of five nodes, and a hint", [2, 0, 2, 2, 1]],
  ["two siblings at three neighbours", [2, 2, 2, 0, 0]],
])("%s stay inside the ring and apart", (_, labels) => {
  const width = tagWidth("one book");
  const nodes = labels.map((_, i) => pointAt((i + 0.5) / labels.length, NODES_RADIUS));
  const sizes = labels.map((count) => ({ width, height: 32 * count }));
  const boxes = tagPlaces(nodes, sizes, 43)
    .map((place, i) => ({ ...place, ...sizes[i]! }))
    .filter(({ height }) => height > 0);
  for (const [i, { x, y, height }] of boxes.entries()) {
    const corner = Math.hypot(Math.abs(x - SIZE / 2) + width / 2, Math.abs(y - SIZE / 2) + height / 2);
    expect(corner, `the farthest corner of box ${i}`).toBeLessThan(TOKENS_INNER + MARGIN);
    for (const other of boxes.slice(0, i)) {
      const gap = Math.max(Math.abs(x - other.x) - width, Math.abs(y - other.y) - (height + other.height) / 2);
      expect(gap, `the gap at box ${i}`).toBeGreaterThan(-2);
    }
  }
});
