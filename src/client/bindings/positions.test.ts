/** Fractional positions, alone and in a bucket of records. */

import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { positionAt, record, sortedByPosition } from "../../crdt.ts";
import { testCluster } from "../../testing.ts";

const sorted = (positions: readonly string[]) => sortedByPosition(positions, (position) => position);

test("every item sorts to the index at which it was inserted", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(), { maxLength: 200, size: "max" }), (draws) => {
      const positions: string[] = [];
      for (const draw of draws) {
        const index = draw % (positions.length + 1);
        positions.splice(index, 0, positionAt(positions, index));
      }
      expect(sorted([...new Set(positions)])).toEqual(positions);
    }),
  );
});

test("two devices that fill the same gap get different positions, with room between them", () => {
  const [first, second] = sorted([positionAt(["a0", "a1"], 1), positionAt(["a0", "a1"], 1)]) as [string, string];
  const list = ["a0", first, positionAt([first, second], 1), second, "a1"];
  expect(sorted([...new Set(list)])).toEqual(list);
});

test("equal positions keep their order, and an item that is put between them goes behind both", () => {
  const items = [..."abcd"].map((key, at) => ({ key, position: ["a1", "a1", "a2", "a0"][at]! }));
  items.push({ key: "N", position: positionAt(["a0", "a1", "a1", "a2"], 2) });
  expect(sortedByPosition(items, ({ position }) => position).map(({ key }) => key)).toEqual([..."dabNc"]);
});

test("invalid positions are ignored, and an index outside the list throws", () => {
  expect(positionAt(["a0", "", "a10", "a1 ", 7 as never, "zebra", "a2"], 3)).toMatch(/^a1\w{5}$/);
  expect(() => positionAt(["a0"], 2)).toThrow("index");
});

test("positions stay short while 1,000 items are added at either end", () => {
  const positions: string[] = [];
  for (let count = 0; count < 1_000; count++) {
    positions.push(positionAt(positions));
    positions.unshift(positionAt(positions, 0));
  }
  expect(Math.max(...positions.map(({ length }) => length))).toBeLessThanOrEqual(8);
});

test("of two concurrent moves, a nested place shows one whole move on both devices", async () => {
  const cluster = await testCluster(2);
  onTestFinished(() => cluster.close());
  const buckets = cluster.stores.map((store) => store.bucket("cards", record<{ place: object }>()));
  await buckets[0]!.put("tent", { place: { column: "todo", position: "a0" } });
  // Each move changes only one part, so a merge of the parts would give a place that nobody has chosen.
  const moves = [
    { column: "done", position: "a0" },
    { column: "todo", position: "a5" },
  ];
  cluster.cut([0], [1]);
  for (const [at, place] of moves.entries()) await buckets[at]!.update("tent", () => ({ place }));
  cluster.heal();
  await cluster.pass(30_000);
  const [ada, bob] = await Promise.all(buckets.map(async (cards) => (await cards.get("tent")).value!.place));
  expect(moves).toContainEqual(ada);
  expect(bob).toEqual(ada);
});
