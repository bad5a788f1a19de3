import { describe, expect, test } from "vitest";
import { parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import { DynamoNode } from "../../core/dynamo-node.ts";
import type { NodeOptions } from "../../core/node.ts";
import { exploredWorlds } from "./explored-worlds.ts";
import { explore } from "./explorer.ts";
import type { ExploredNode } from "./node-states.ts";
import { SmallWorld } from "./small-world.ts";
import type { ClientStep, SmallWorldOptions } from "./world-state.ts";

const STATES_MAX = 200_000;
const put = (at: number, key = "carts/ada"): ClientStep => ({ do: "put", at, key });
const shipped = (options: NodeOptions): ExploredNode => new DynamoNode(options);
/** Each key has one owner: a for carts/ada, b for carts/bob. */
const apart = { members: 2, parameters: parametersFrom({ n: 1, r: 1, w: 1, partitions: 2 }), makeNode: shipped };
/** a and b own carts/ada, and c is their fallback. */
const pair = { members: 3, parameters: parametersFrom({ n: 2, r: 1, w: 2, partitions: 4 }), makeNode: shipped };

function named(name: string): Omit<SmallWorldOptions, "makeNode"> {
  const found = exploredWorlds.find((world) => world.name === name);
  if (found === undefined) throw new Error(`no world ${name}`);
  return found;
}

/** A real node whose effects a test changes. */
function withChangedEffects(
  change: (node: DynamoNode, event: NodeEvent, effects: Effect[]) => Effect[],
): SmallWorldOptions["makeNode"] {
  return (options) => {
    const node = new DynamoNode(options);
    return {
      step: (event) => change(node, event, node.step(event)),
      wakeAt: () => node.wakeAt(),
      inspect: () => node.inspect(),
      get memory() {
        return node.memory;
      },
    };
  };
}

function violationOf(options: SmallWorldOptions): string {
  const { violation } = explore(new SmallWorld(options), STATES_MAX);
  return violation === undefined ? "none" : String((violation.error as Error).message);
}

describe("the states of a small world", () => {
  test("with one put at its only owner are: before, loading, storing, acknowledged", () => {
    const world = new SmallWorld({ ...apart, clients: [[put(0)]] });
    expect(explore(world, STATES_MAX)).toMatchObject({ states: 4, transitions: 3, finals: 1, complete: true });
  });

  test("with two independent puts are all combinations of their states", () => {
    const world = new SmallWorld({ ...apart, clients: [[put(0)], [put(1, "carts/bob")]] });
    expect(explore(world, STATES_MAX)).toMatchObject({
      states: 4 * 4,
      transitions: 2 * 3 * 4,
      finals: 1,
      depthMax: 6,
      complete: true,
    });
  });

  test("with one put and one crash of its owner include every point of the crash", () => {
    const world = new SmallWorld({ ...apart, members: 1, clients: [[put(0)]], faults: [{ kind: "crash", node: 0 }] });
    // Without a crash there are 4 states. A crash can happen at 5 points, each with the states "down" and "restarted":
    // before the put, during its load, during its commit (which is lost), during its commit (which survives), and after
    // the put. After a crash at the first point the put still runs, which adds 3 states: loading, storing,
    // acknowledged.
    expect(explore(world, STATES_MAX)).toMatchObject({ states: 4 + 2 * 5 + 3, finals: 6, complete: true });
  });

  test("are fewer if clients have the same script", () => {
    const clients = [[put(0)], [put(0)]];
    const alike = explore(new SmallWorld({ ...apart, clients }), STATES_MAX);
    const labelled = clients.map((script, i) => script.map((step) => ({ ...step, operation: `put ${i}` })));
    const different = explore(new SmallWorld({ ...apart, clients: labelled }), STATES_MAX);
    expect(alike.states).toBeLessThan(different.states);
    expect(2 * alike.states).toBeGreaterThan(different.states);
  });

  test("are the same in each run", () => {
    const run = () => {
      const world = new SmallWorld({ ...named("two-puts"), makeNode: shipped });
      return { ...explore(world, STATES_MAX), locals: world.localStates };
    };
    expect(run()).toEqual(run());
  });

  test("do not depend on the path to them", () => {
    const world = new SmallWorld({ ...named("two-puts"), makeNode: shipped, verifiesMemory: true });
    expect(explore(world, STATES_MAX)).toMatchObject({ complete: true, violation: undefined });
  });

  test("overflow if there are too many distinct node states", () => {
    const world = new SmallWorld({ ...named("two-puts"), makeNode: shipped, localStatesMax: 60 });
    expect(explore(world, STATES_MAX)).toMatchObject({ complete: false, overflowed: true, violation: undefined });
  });
});

// Paper: E13.
describe("every explored world", () => {
  test("has a unique name and a description", () => {
    expect(new Set(exploredWorlds.map((world) => world.name)).size).toBe(exploredWorlds.length);
    for (const world of exploredWorlds) expect(world.about).not.toBe("");
  });

  test.each(["deleted-stays-deleted", "failed-load", "wipe-beside-a-put"])(
    "%s holds every invariant in all states",
    (name) => {
      const world = new SmallWorld({ ...named(name), makeNode: shipped });
      expect(explore(world, STATES_MAX)).toMatchObject({ complete: true, violation: undefined });
    },
  );
});

describe("the search finds", () => {
  // Paper: E13.
  test("a put that is acknowledged before it is durable", () => {
    const makeNode = withChangedEffects((node, { at }, effects) =>
      effects.flatMap((effect) =>
        effect.kind === "store" ? [effect, ...node.step({ at, kind: "stored", ticket: effect.ticket })] : [effect],
      ),
    );
    expect(violationOf({ ...named("two-puts"), makeNode })).toContain("durable-before-ack");
  });

  test("a bug that already shows in the prepared steps", () => {
    const makeNode = withChangedEffects((_, event, effects) => {
      if (event.kind === "client-put") throw new Error("broken");
      return effects;
    });
    const world = new SmallWorld({ ...apart, prepared: [put(0)], clients: [[put(0)]], makeNode });
    const { violation, complete } = explore(world, STATES_MAX);
    expect({ complete, path: violation?.path }).toEqual({ complete: false, path: [] });
    expect(world.describePath([]).at(-1)).toContain("threw an exception in step() on client-put");
  });

  // Paper: E13.
  test("a hint that is acknowledged but not stored", () => {
    const makeNode = withChangedEffects((_, __, effects) =>
      effects.map((effect) =>
        effect.kind === "store"
          ? { ...effect, writes: effect.writes.filter((write) => write.store !== "hints") }
          : effect,
      ),
    );
    const world = { ...pair, clients: [[put(0)]], faults: [{ kind: "cut", links: [[0, 1]] }] } as const;
    expect(violationOf(world)).toBe("none");
    expect(violationOf({ ...world, makeNode })).toContain("durable-before-ack");
  });

  test("a write that was lost without being replaced", () => {
    const makeNode = withChangedEffects((_, __, effects) =>
      effects.map((effect) =>
        effect.kind === "send" && effect.message.kind === "replica-put" && effect.message.set.siblings.length > 1
          ? {
              ...effect,
              message: {
                ...effect.message,
                set: { ...effect.message.set, siblings: effect.message.set.siblings.slice(1) },
              },
            }
          : effect,
      ),
    );
    expect(violationOf({ ...named("two-puts"), makeNode })).toContain("no-vanishing");
  });

  test("a missing reply, and describes the path to it", () => {
    const makeNode = withChangedEffects((_, __, effects) => effects.filter((effect) => effect.kind !== "answer"));
    const world = new SmallWorld({ ...apart, clients: [[put(0)]], makeNode });
    const { violation } = explore(world, STATES_MAX);
    expect(String((violation!.error as Error).message)).toContain("client 1 has no reply");
    const story = world.describePath(violation?.path ?? []);
    expect(story[0]).toBe("1. client 1 begins its next step");
    expect(story[1]).toContain("client-put");
    expect(story.join("\n")).toContain("The cluster has settled.");
    expect(story.at(-1)).toContain("client 1 has no reply");
  });

  test("a node whose `step` throws", () => {
    const makeNode = withChangedEffects((_, event, effects) => {
      if (event.kind === "client-put") throw new Error("broken");
      return effects;
    });
    expect(violationOf({ ...apart, clients: [[put(0)]], makeNode })).toContain(
      "threw an exception in step() on client-put",
    );
  });
});
