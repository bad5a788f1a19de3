import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { sample } from "../../../src/base/testing/sample.ts";
import { optionsWith, nodesNamed } from "../lessons/lesson.ts";
import { SimulatedWorld } from "../model/worlds/simulated-world.ts";
import { actsOfCutOff, actsOfMove, groupsOf } from "./node-groups.ts";

const names = (groups: readonly (readonly { readonly name: string }[])[]) =>
  groups.map((group) => group.map(({ name }) => name).join(""));
const worldOf = (count: number) => new SimulatedWorld(optionsWith({ nodes: nodesNamed(count) }));
const groupsIn = (world: SimulatedWorld) => groupsOf(world.nodes, world.cuts);
function move(world: SimulatedWorld, name: string, to: "alone" | number): void {
  const { nodes, cuts } = world;
  for (const act of to === "alone" ? actsOfCutOff(nodes, cuts, name) : actsOfMove(nodes, cuts, name, to))
    world.act(act);
}

describe("groups", () => {
  test("nodes that are cut off one by one are each alone, until one moves to the other's side", () => {
    const world = worldOf(5);
    move(world, "b", "alone");
    move(world, "d", "alone");
    expect(names(groupsIn(world))).toEqual(["ace", "b", "d"]);
    move(world, "d", 1);
    expect(names(groupsIn(world))).toEqual(["ace", "bd"]);
    expect(world.cuts).toHaveLength(12);
    move(world, "b", 0);
    move(world, "d", 0);
    expect(world.cuts).toEqual([]);
  });

  test("moving a node to its own group, or cutting off one that is alone, does nothing", () => {
    const world = worldOf(2);
    expect(actsOfMove(world.nodes, world.cuts, "a", 0)).toEqual([]);
    move(world, "b", "alone");
    expect(actsOfCutOff(world.nodes, world.cuts, "b")).toEqual([]);
    expect(actsOfMove(world.nodes, world.cuts, "nobody", 0)).toEqual([]);
  });

  test("a one-way cut does not split a group, and stays when another node is moved", () => {
    const world = worldOf(4);
    world.act({ do: "cut-one-way", from: ["a"], to: ["b"] });
    expect(names(groupsIn(world))).toEqual(["abcd"]);
    move(world, "d", "alone");
    expect(names(groupsIn(world))).toEqual(["abc", "d"]);
    expect(world.cuts).toHaveLength(7);
    move(world, "d", 0);
    expect(world.cuts).toEqual([{ from: world.nodes[0]!.id, to: world.nodes[1]!.id }]);
  });

  test("after any moves, the cuts are exactly those between the groups of a naive model", async () => {
    const step = fc.record({ node: fc.nat(4), to: fc.oneof(fc.constant("alone" as const), fc.nat(2)) });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 8 }), (steps) => {
        const world = worldOf(5);
        for (const { node, to } of steps) {
          const { name } = world.nodes[node]!;
          const before = groupsIn(world).map((group) => group.map((each) => each.name));
          const target = to === "alone" ? before.length : to;
          move(world, name, to);
          const isMoved = to === "alone" || to < before.length;
          const picture = before.map((group) => group.filter((each) => !isMoved || each !== name));
          if (isMoved) (picture[target] ??= []).push(name);
          const groupOf = (each: string) => picture.findIndex((group) => group.includes(each));
          for (const a of world.nodes)
            for (const b of world.nodes) {
              const isCut = world.cuts.some(({ from, to: heard }) => from === a.id && heard === b.id);
              expect(isCut).toBe(groupOf(a.name) !== groupOf(b.name));
            }
        }
      }),
      { numRuns: sample(25) },
    );
  });
});
