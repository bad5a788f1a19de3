import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sample } from "../../../../src/base/testing/sample.ts";
import { Calls } from "../tables/calls.ts";
import { acts, aimed } from "../testing/action-arbitraries.ts";
import { type CallAction, type LabAction, STORES } from "../worlds/actions.ts";
import { defaultLabOptions } from "../worlds/options.ts";
import { SimulatedWorld } from "../worlds/simulated-world.ts";
import { LabError } from "../worlds/world.ts";
import { callsIn } from "./call-verdicts.ts";

const key = "carts/ada";

function begin() {
  const world = new SimulatedWorld(defaultLabOptions, Calls);
  const play = (act: LabAction, forMs = 9_000): void => {
    world.act(act);
    world.runUntil(world.now + forMs);
  };
  const call = (node: string, store: CallAction["store"], how: CallAction["how"], value = "", forMs?: number) => {
    play({ do: "call", node, store, how, key, value }, forMs);
    return callsIn(world.trace, key).at(-1)!;
  };
  return { world, play, call };
}

test.each(STORES)("in a whole network a %s answers all calls with the last write", (store) => {
  const { call } = begin();
  const answered = (outcome: string, ...values: string[]) => ({ verdict: "answers", answer: { outcome, values } });
  expect(call("a", store, "read")).toMatchObject(answered("read"));
  expect(call("b", store, "write-if-absent", "one")).toMatchObject(answered("written"));
  expect(call("c", store, "write-if-absent", "two")).toMatchObject(answered("taken", "one"));
  expect(call("d", store, "write", "three").verdict).toBe("answers");
  expect(call("e", store, "read")).toMatchObject(answered("read", "three"));
  expect(call("e", store, "read", "", 0).verdict).toBe("waits");
});

test("a read is old if it misses a write that was acknowledged before it began, also one without a call", () => {
  const { play, call } = begin();
  call("a", "bucket", "write", "one");
  play({ do: "cut", side: ["d", "e"], other: ["a", "b", "c"] });
  play({ do: "put", node: "a", key, value: "two", context: "none" }, 0);
  expect(call("d", "bucket", "read")).toMatchObject({ verdict: "answers", answer: { values: ["one"] } });
  expect(call("d", "bucket", "read")).toMatchObject({ verdict: "old", answer: { values: ["one"] } });
  call("d", "bucket", "write", "three");
  expect(call("d", "bucket", "read").verdict).toBe("answers");
  expect(call("a", "bucket", "read").verdict).toBe("old");
});

test("a write that was refused makes no answer old, and a table that was never founded refuses a minority", () => {
  const { play, call } = begin();
  play({ do: "cut", side: ["d", "e"], other: ["a", "b", "c"] });
  const refused = { verdict: "refuses", answer: { why: "no-majority", mayTakeEffect: false } };
  expect(call("d", "table", "write", "one")).toMatchObject(refused);
  expect(call("a", "table", "read")).toMatchObject({ verdict: "answers", answer: { values: [] } });
});

test("whatever a visitor breaks, only an eventual read of the table is old", async () => {
  const calls = fc.tuple(fc.constantFrom(..."abcde"), fc.constantFrom("write", "write-if-absent", "read"));
  const steps = fc.array(fc.tuple(acts, calls, fc.nat(2_000)), { minLength: 8, maxLength: 16 });
  await fc.assert(
    fc.property(steps, (script) => {
      const { world, play, call } = begin();
      call("a", "table", "write", "first", 1_000);
      for (const [i, [act, [node, how], forMs]] of script.entries())
        try {
          play(aimed(act, world), forMs);
          call(node, "table", how, how === "read" ? "" : `value ${i}`, 300);
        } catch (error) {
          if (!(error instanceof LabError)) throw error;
        }
      const strong = callsIn(world.trace, key).filter(({ act }) => act.store === "table" && act.how !== "read-any");
      expect(strong.filter(({ verdict }) => verdict === "old")).toEqual([]);
    }),
    { numRuns: sample(8) },
  );
});

test("a call whose node ends is refused", () => {
  const { world, play, call } = begin();
  for (const store of STORES) call("b", store, "write", "one", 0);
  play({ do: "crash", node: "b" });
  expect(callsIn(world.trace, key).map(({ answer }) => answer?.why)).toEqual(["ended", "ended"]);
});
