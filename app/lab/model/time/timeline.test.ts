import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { sample } from "../../../../src/base/testing/sample.ts";
import { acts, aimed } from "../testing/action-arbitraries.ts";
import type { LabAction } from "../worlds/actions.ts";
import { type LabOptions, defaultLabOptions } from "../worlds/options.ts";
import { decodeRun, encodeRun } from "./run-link.ts";
import { Calls } from "../tables/calls.ts";
import { Timeline, tickAt } from "./timeline.ts";
import { LabError } from "../worlds/world.ts";

const options: LabOptions = {
  ...defaultLabOptions,
  nodes: ["a", "b", "c"].map((name) => ({ name, capacity: 1, zone: name })),
};
const begin = (seed = 1): Timeline => new Timeline({ options: { ...options, seed }, acts: [] }, Calls);
const put = (node: string, value: string): LabAction => ({ do: "put", node, key: "carts/ada", value, context: "seen" });

/** Performs the action, ignoring a rejection by the world. */
function attempt(timeline: Timeline, act: LabAction): void {
  try {
    timeline.act(act);
  } catch (error) {
    if (!(error instanceof LabError)) throw error;
  }
}

describe("a replay", () => {
  test("of a link from before tables existed has the same answers, whether the nodes have tables or not", () => {
    const { run, position } = decodeRun(
      "1.AQUBYQEAAWIBAAFjAQABZAEAAWUBAAMCAhADABQ8CgAABQABAWEJY2FydHMvYWRhBG1pbGsAAID3AggBY4D3AgEBYgljYXJ0cy9hZGEEZWdn" +
        "cwIAgPcCCgFjgPcCAwFlCWNhcnRzL2FkYQCA0w52WFMD",
    );
    const [without, withTables] = [new Timeline(run), new Timeline(run, Calls)];
    for (const timeline of [without, withTables]) timeline.playTo(position);
    expect(withTables.hash).toBe(without.hash);
    const read = without.world.trace.findLast(({ event }) => event.what === "answered")?.event;
    expect(read?.what === "answered" && [...read.values].map(String).sort()).toEqual(["eggs", "milk"]);
  });

  test("gives the same run, record for record, however it is played", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(acts, fc.constantFrom("wait", "step", "record", "now"), fc.nat(700)), { maxLength: 25 }),
        fc.nat(1_000),
        (script, seed) => {
          const first = begin(seed);
          for (const [act, how, much] of script) {
            if (how === "wait") first.playTo(first.now + much / 0.7);
            else if (how === "step") for (let i = 0; i < much % 20; i++) first.step();
            else if (how === "record") first.stepRecord();
            attempt(first, aimed(act, first.world));
          }
          first.playTo(tickAt(first.now) + 500);
          const { now, hash } = first;
          // The same run, decoded from its link and played in one call.
          const { run, position } = decodeRun(encodeRun({ run: first.run, position: now }));
          const second = new Timeline(run, Calls);
          second.playTo(position);
          expect(second.hash).toBe(hash);
          expect(second.world.trace).toEqual(first.world.trace);
          expect(second.world.flights).toEqual(first.world.flights);
          // Back and forward.
          second.seek(now / 3);
          second.seek(now);
          expect(second.hash).toBe(hash);
          // Step by step.
          const third = new Timeline(run, Calls);
          while ((third.world.nextAt ?? Infinity) <= now || third.upcoming.length > 0) third.step();
          third.playTo(now);
          expect(third.hash).toBe(hash);
        },
      ),
      { numRuns: sample(25) },
    );
  });

  test("runs the events that an action leaves for its own tick before the next action of that tick", () => {
    const timeline = begin();
    // A bucket setting that is invalid for this cluster size is rejected in the same tick, but in a separate event.
    timeline.act({ do: "bucket", node: "a", bucket: "carts", policy: "siblings", w: 200 });
    timeline.act({ do: "heal" });
    timeline.playTo(10);
    const told = timeline.world.trace.filter(({ event }) => event.what === "world").map(({ label }) => label);
    expect(told).toEqual(["a bucket carts siblings", expect.stringContaining("is not set"), "heal"]);
    const again = new Timeline(timeline.run);
    again.playTo(10);
    expect(again.hash).toBe(timeline.hash);
  });

  test("differs with another seed or another action", () => {
    const hashOf = (seed: number, value: string): string => {
      const timeline = begin(seed);
      timeline.act(put("a", value));
      timeline.playTo(2_000);
      return timeline.hash;
    };
    expect(hashOf(1, "milk")).toBe(hashOf(1, "milk"));
    expect(hashOf(1, "milk")).not.toBe(hashOf(2, "milk"));
    expect(hashOf(1, "milk")).not.toBe(hashOf(1, "eggs"));
  });
});

describe("time", () => {
  test("a step is one event, and a step of the trace adds at least one record", () => {
    const timeline = begin();
    const before = timeline.world.nextAt!;
    expect(timeline.step()).toBe(true);
    expect(timeline.now).toBe(before);
    const { traceCount } = timeline.world;
    expect(timeline.stepRecord()).toBe(true);
    expect(timeline.world.traceCount).toBeGreaterThan(traceCount);
  });

  test("after going back the later actions are still known, until a new action creates a fork", () => {
    const timeline = begin();
    timeline.act(put("a", "milk"));
    timeline.playTo(1_000);
    timeline.act({ do: "crash", node: "b" });
    timeline.playTo(2_000);
    const { hash } = timeline;
    timeline.seek(500);
    expect([timeline.now, timeline.endsAt]).toEqual([500, 2_000]);
    expect(timeline.upcoming).toEqual([{ at: 1_000, act: { do: "crash", node: "b" } }]);
    expect(timeline.world.nodes[1]!.state).toBe("running");
    timeline.playTo(2_000);
    expect(timeline.hash).toBe(hash);
    timeline.seek(500);
    timeline.act({ do: "freeze", node: "b", forMs: 100 });
    expect([timeline.endsAt, timeline.upcoming]).toEqual([500, []]);
    timeline.playTo(2_000);
    expect(timeline.hash).not.toBe(hash);
    expect(timeline.run.acts.map(({ act }) => act.do)).toEqual(["put", "freeze"]);
  });

  test("an action that the world refuses changes nothing and forgets no later actions", () => {
    const timeline = begin();
    timeline.playTo(100);
    timeline.act({ do: "crash", node: "b" });
    timeline.seek(50);
    const { hash } = timeline;
    expect(() => timeline.act({ do: "restart", node: "b" })).toThrow(LabError);
    expect(timeline.hash).toBe(hash);
    expect(timeline.upcoming).toHaveLength(1);
  });

  test("a run from a manipulated link is played without its impossible actions", () => {
    const crooked = new Timeline({ options, acts: [{ at: 0, act: { do: "thaw", node: "zz" } }] });
    const straight = new Timeline({ options, acts: [] });
    for (const timeline of [crooked, straight]) timeline.playTo(100);
    expect(crooked.hash).toBe(straight.hash);
    expect(() => new Timeline({ options, acts: [2, 1].map((at) => ({ at, act: { do: "heal" } })) })).toThrow(LabError);
  });
});
