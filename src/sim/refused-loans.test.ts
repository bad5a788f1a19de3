/** Puts that are lent a dot whose predecessors only the owner has, and that the owner then refuses. */

import { describe, expect, test } from "vitest";
import type { Config } from "../core/dynamo/protocol/config.ts";
import type { Effect } from "../core/protocol/effect.ts";
import type { Actor, Key } from "../core/dynamo/protocol/identifiers.ts";
import { ringOf } from "../core/dynamo/ring/ring.ts";
import { idOf } from "./scenarios/scenario-words.ts";
import { ForgettingCluster } from "./testing/forgetting-cluster.ts";

const [a, b] = [idOf("a"), idOf("b")];

/** A put that borrows takes two requests, so the fourth request is the second put with its lent dot. */
const limitedTo = (peerRequestsBurst: number) => ({ peerRequestsBurst, peerRequestsPerSecond: 0.1 });

/** Member a is the only owner of the key, and has lent the first dot of an actor to `writer`. */
function afterOneLoan(writer: string, ofOwner: Partial<Config>) {
  const world = new ForgettingCluster(["a"], { n: 1, r: 1, w: 1 }, { spareClockEntriesMax: 0, ...ofOwner });
  for (const name of new Set(["b", writer])) world.add(name, { spareClockEntriesMax: 0 }, "a");
  world.wait(8_000);
  const ring = ringOf(world.simulator.viewOf(a)!);
  const key = "abcdefghijklmnop".split("").find((name) => ring.listOf(name as Key).counted[0] === a)!;
  const actor = "c".repeat(48) as Actor;
  world.put("a", key, "replaced", { actor });
  world.put("a", key, "first", { context: [{ actor, counter: 1 }] });
  world.put(writer, key, "second");
  return { world, key };
}

describe.each([
  ["a member", "b"],
  ["a light client", "light"],
])("the put of %s goes to a fallback", (_, writer) => {
  test.each([1, 200_000])("if the owner is at its rate limit, with a value of %i bytes", (bytes) => {
    const { world, key } = afterOneLoan(writer, limitedTo(3));
    // The owner must also refuse the member that relays the put.
    if (writer !== "b") for (let i = 0; i < 3; i++) world.get("b", key);
    world.put(writer, key, "t".repeat(bytes));
    world.wait(20_000);
    expect(world.count("a", "peer-limited")).toBeGreaterThan(0);
    expect(world.stored("a", key).map(({ length }) => length)).toEqual(["first".length, "second".length, bytes]);
  });

  test("if the owner's disk fails", () => {
    const { world, key } = afterOneLoan(writer, { cachedRecordsMax: 1, cachedBytesMax: 1 });
    const disk = world.simulator.diskOf(a);
    const isLoan = (effect: Effect) => effect.kind === "send" && JSON.stringify(effect.message).includes('"lent"');
    world.onStep = (node, effects) => void (node === a && effects.some(isLoan) && disk.failReads(1_000));
    world.put(writer, key, "third");
    expect(world.count("b", "stand-in")).toBeGreaterThan(0);
    disk.failReads(0);
    world.wait(20_000);
    expect(world.stored("a", key)).toEqual(["first", "second", "third"]);
  });
});

describe("a duplicated frame", () => {
  /** Calls `seen` when b sends a put with a lent dot, with a function that sends that frame again. */
  function onLentPut(world: ForgettingCluster, seen: (duplicate: () => void) => void): void {
    world.onStep = (node, effects) => {
      for (const effect of node === b ? effects : []) {
        if (effect.kind !== "send" || effect.message.kind !== "coordinate-put" || !effect.message.write.after) continue;
        seen(() => world.simulator.network.send(b, a, effect.epoch, effect.lane, effect.message));
      }
    };
  }

  test("does not write a put that was refused for the rate limit, and has since got another dot", () => {
    const { world, key } = afterOneLoan("b", limitedTo(3));
    const duplicates: (() => void)[] = [];
    onLentPut(world, (duplicate) => duplicates.push(duplicate));
    world.put("b", key, "third");
    world.wait(30_000);
    const found = world.get("a", key);
    world.put("a", key, "last", { context: found.outcome === "got" ? found.set.clock : [] });
    expect(duplicates).toHaveLength(1);
    duplicates[0]!();
    world.wait(1_000);
    expect(world.stored("a", key)).toEqual(["last"]);
  });

  test("is not refused for the rate limit if the put has been written, which would give it a second dot", () => {
    const { world, key } = afterOneLoan("b", limitedTo(4));
    onLentPut(world, (duplicate) => duplicate());
    world.put("b", key, "third");
    expect([world.count("a", "peer-limited"), world.count("b", "stand-in")]).toEqual([1, 0]);
  });
});
