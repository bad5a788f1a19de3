import { expect, test } from "vitest";
import { clusterLayout } from "./cluster-layout.ts";

const CELL = { width: 6, height: 6.5 };
const [PHONE, WALL] = [
  { width: 340, height: 260 },
  { width: 1_300, height: 850 },
];
const groupsOf = (sizes: readonly number[]) => sizes.flatMap((size, group) => Array<number>(size).fill(group));

test.each([[[1]], [[2]], [[5]], [[4, 1]], [[3, 1, 1]], [[13]], [[48]], [[24, 24]], [[47, 1]]])(
  "groups of %j stay in the box and on their side of each cut, and no two nodes overlap",
  (sizes) => {
    const groups = groupsOf(sizes);
    for (const box of [PHONE, WALL]) {
      const { em, places, cuts } = clusterLayout(groups, box, CELL, 40);
      const [width, height] = [CELL.width * em - 1e-6, CELL.height * em - 1e-6];
      const edges = [0, ...cuts, box.width];
      expect(cuts).toHaveLength(sizes.length - 1);
      places.forEach(({ x, y }, i) => {
        expect(Math.min(x - edges[groups[i]!]!, edges[groups[i]! + 1]! - x)).toBeGreaterThan(width / 2);
        expect(Math.min(y, box.height - y)).toBeGreaterThan(height / 2);
        const near = places.filter((other) => Math.abs(other.x - x) < width && Math.abs(other.y - y) < height);
        expect(near).toHaveLength(1);
      });
    }
  },
);

test("48 listed nodes on a wall have legible type, with and without a cut", () => {
  for (const sizes of [[48], [24, 24], [30, 18]])
    expect(clusterLayout(groupsOf(sizes), WALL, { width: 11, height: 2.8 }, 40).em).toBeGreaterThan(20);
});
