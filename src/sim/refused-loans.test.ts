import { expect, test } from "vitest";
import type { Actor, Key } from "../core/protocol/identifiers.ts";
import { ringOf } from "../core/ring/ring.ts";
import { idOf } from "./scenarios/scenario-words.ts";
import { ForgettingCluster } from "./testing/forgetting-cluster.ts";

test("a member stands in for an owner that lends it a dot and then refuses the put for its rate limit", () => {
  // A put that borrows takes two requests, so the fourth request is the second put with its lent dot.
  const config = { spareClockEntriesMax: 0, peerRequestsBurst: 3, peerRequestsPerSecond: 0.001 };
  const world = new ForgettingCluster(["a", "b"], { n: 1, r: 1, w: 1 }, config);
  const ring = ringOf(world.simulator.viewOf(idOf("a"))!);
  const key = "abcdefghijklmnop".split("").find((name) => ring.listOf(name as Key).counted[0] === idOf("a"))!;
  const actor = "c".repeat(48) as Actor;
  world.put("a", key, "replaced", { actor });
  world.put("a", key, "first", { context: [{ actor, counter: 1 }] });

  world.put("b", key, "second");
  world.put("b", key, "third");
  world.wait(20_000);
  expect(world.count("a", "peer-limited")).toBeGreaterThan(0);
  expect(world.stored("a", key)).toEqual(["first", "second", "third"]);
});
