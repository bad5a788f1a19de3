import { expect, test } from "vitest";
import { tableHeat } from "../views/table-heat.ts";
import { defaultLabOptions } from "../worlds/options.ts";
import { SimulatedWorld } from "../worlds/simulated-world.ts";
import { Calls } from "./calls.ts";

const OPTIONS = { ...defaultLabOptions, nodes: defaultLabOptions.nodes.slice(0, 3) };
const LOAD = { do: "table-load", perSecond: 2, keys: "one", forMs: 2_000 } as const;

test("writes that reach no majority count as failed, not as throttled, and their partition has no leader", () => {
  const world = new SimulatedWorld(OPTIONS, Calls);
  const splits = { splitAtBytes: undefined, splitAtWrites: undefined };
  world.act({ do: "table-settings", node: "a", writes: 10, mode: "global", burstSeconds: 1, ...splits });
  world.runUntil(5_000);
  world.act(LOAD);
  world.runUntil(8_000);
  expect(tableHeat(world, 3).seconds.map(({ admitted }) => admitted)).toEqual([0, 2, 2]);
  expect(world.traffic!.partitions).toEqual([{ from: 0, to: 1, leaders: [world.idOf("a")] }]);

  for (const node of ["a", "b"]) world.act({ do: "crash", node });
  world.act(LOAD);
  world.runUntil(20_000);
  expect(world.traffic!.writes.slice(4).map(({ outcome }) => outcome)).toEqual(Array(4).fill("failed"));
  expect(world.traffic!.partitions).toEqual([{ from: 0, to: 1, leaders: [] }]);
});

test("a world without tables refuses the load", () => {
  expect(() => new SimulatedWorld(OPTIONS).act(LOAD)).toThrow(/no tables/);
});
