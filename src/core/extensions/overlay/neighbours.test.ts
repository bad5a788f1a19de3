import { describe, expect, test } from "vitest";
import { Prng } from "../../../base/prng.ts";
import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import { type Placed, distance, graphNeighbours, placeOf } from "./neighbours.ts";

const prng = Prng.fromNumber(1);
const drawn = (count: number): Placed[] =>
  Array.from({ length: count }, () => prng.hex(16) as NodeId).map((node) => ({ node, place: placeOf(node) }));

describe.each([1, 2, 3, 5, 60, 300])("the skip graph of %i live members", (count) => {
  const all = drawn(count);
  const places = new Map(all.map(({ node, place }) => [node, place]));
  const graphs = new Map(
    all.map((own) => [
      own.node,
      graphNeighbours(
        own.place,
        all.filter((other) => other !== own),
      ),
    ]),
  );

  test("is symmetric, and gives no member more than 24 neighbours", () => {
    for (const [node, { nodes }] of graphs) {
      expect(nodes.length).toBeLessThanOrEqual(24);
      expect(nodes.filter((other) => !graphs.get(other)!.nodes.includes(node))).toEqual([]);
    }
  });

  test("leads from every member to another within 16 greedy steps", () => {
    for (const { node: from } of all) {
      const to = prng.pick(all)!;
      const away = (node: NodeId): number => distance(places.get(node)!, to.place);
      let at = from;
      for (let steps = 0; steps < 16 && at !== to.node; steps++)
        at = graphs.get(at)!.nodes.reduce((best, node) => (away(node) < away(best) ? node : best));
      expect(at).toBe(to.node);
    }
  });

  test("has one to four watchers for every absent member", () => {
    for (const { place } of drawn(50)) {
      const watchers = [...graphs.values()].filter((graph) => graph.covers(place)).length;
      expect(watchers).toBe(Math.min(4, count));
    }
  });
});
