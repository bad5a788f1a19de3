/** Tests that the labels of nodes leave the ring and each other uncovered. */

import { expect, test } from "vitest";
import { NODES_RADIUS, SIZE, TOKENS_INNER, pointAt } from "./ring-geometry.ts";
import { tagPlaces, tagWidth } from "./tag-places.ts";

test.each([2, 3, 4, 5, 6])("two labels at each of %i nodes stay inside the ring and apart", (count) => {
  const size = { width: tagWidth("one book"), height: 64 };
  const nodes = Array.from({ length: count }, (_, i) => pointAt((i + 0.5) / count, NODES_RADIUS));
  const places = tagPlaces(nodes, Array<typeof size>(count).fill(size), 43);
  for (const [i, { x, y }] of places.entries()) {
    const corner = Math.hypot(Math.abs(x - SIZE / 2) + size.width / 2, Math.abs(y - SIZE / 2) + size.height / 2);
    expect(corner, `the farthest corner at node ${i}`).toBeLessThan(TOKENS_INNER + 8);
    for (const other of places.slice(0, i))
      expect(Math.abs(x - other.x) >= size.width - 2 || Math.abs(y - other.y) >= size.height - 2).toBe(true);
  }
});
