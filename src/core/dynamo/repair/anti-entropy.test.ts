/** Anti-entropy scheduling: peers are compared round-robin, one at a time, with reconnected peers first. */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { AntiEntropy } from "./anti-entropy.ts";
import type { NodeId, Partition } from "../protocol/identifiers.ts";
import { Ring } from "../ring/ring.ts";
import { StubEnvironment, type ViewOptions, nodeNamed, viewOf } from "../testing/stub-environment.ts";

const EVERY_MS = 60_000;
const AFTER_LINK_UP_MS = 2_000;
const EVERYTHING: readonly Partition[] = [0, 1, 2, 3, 4, 5, 6, 7];

interface Options {
  /** Defaults to every node holding every partition. */
  readonly holds?: NonNullable<ViewOptions["holds"]>;
  /** Whether nodes keep logs of recent writes. Without logs, trees are compared immediately. */
  readonly logs?: boolean;
  readonly everyMs?: number;
}

/** Node 1 in a cluster of `nodes` nodes. */
function world(nodes: number, { holds = () => true, logs = false, everyMs = EVERY_MS }: Options = {}) {
  const env = new StubEnvironment(nodeNamed(1), viewOf({ nodes, n: 3, r: 2, w: 2, holds }), { antiEntropyMs: everyMs });
  const begun: { readonly peer: NodeId; readonly partitions: readonly Partition[] }[] = [];
  /** The actions since the test last drained this array, each with the peer's number. */
  const steps: string[] = [];
  /** Peers for which starting an exchange fails. */
  const busy = new Set<NodeId>();
  const tried: NodeId[] = [];
  const recent = {
    start: (peer: NodeId, _: readonly Partition[], changes: boolean) => {
      if (logs) steps.push(`${changes ? "catch up" : "ask"} ${Number.parseInt(peer, 16)}`);
      return logs;
    },
  };
  const exchange = {
    start: (peer: NodeId, partitions: readonly Partition[]) => {
      tried.push(peer);
      if (busy.has(peer)) return false;
      begun.push({ peer, partitions });
      steps.push(`compare ${Number.parseInt(peer, 16)}`);
      return true;
    },
  };
  const antiEntropy = new AntiEntropy(env, recent, exchange);
  /** Advances time, firing the timer when it is due. */
  const pass = (spanMs: number): string[] => {
    const until = env.now + spanMs;
    for (let due = env.timers.earliest(); due !== undefined && due <= until; due = env.timers.earliest())
      for (const name of env.pass(due - env.now)) {
        expect(name).toBe("anti-entropy");
        antiEntropy.onTimer();
      }
    env.now = until;
    return steps.splice(0);
  };
  const peers = (): NodeId[] => begun.map(({ peer }) => peer);
  return { env, antiEntropy, begun, busy, tried, pass, peers };
}

describe("the comparison of trees", () => {
  test("begins at a random time within the first interval", () => {
    const { env, antiEntropy } = world(2);
    const dues = new Set<number>();
    for (let start = 0; start < 20; start++) {
      antiEntropy.start();
      dues.add(env.timers.earliest()!);
    }
    expect(Math.max(...dues)).toBeLessThan(EVERY_MS);
    expect(dues.size).toBeGreaterThan(10);
  });

  // Paper: D29.
  test("takes each peer in turn, with all partitions that both hold", () => {
    const { antiEntropy, pass, peers, begun } = world(4);
    antiEntropy.start();
    for (let turn = 0; turn < 6; turn++) {
      pass(EVERY_MS);
      antiEntropy.onEnded(begun.at(-1)!.peer);
    }
    expect(peers()).toEqual([2, 3, 4, 2, 3, 4].map(nodeNamed));
    for (const { partitions } of begun) expect(partitions).toEqual(EVERYTHING);
  });

  test("leaves out partitions that only one of the two holds, and peers that share none", () => {
    const { antiEntropy, pass, begun } = world(4, {
      holds: (node, partition) => node === 1 || (node === 2 && partition > 5) || (node === 3 && partition === 0),
    });
    antiEntropy.start();
    for (let turn = 0; turn < 3; turn++) {
      pass(EVERY_MS);
      antiEntropy.onEnded(begun.at(-1)!.peer);
    }
    expect(begun).toEqual([
      { peer: nodeNamed(2), partitions: [6, 7] },
      { peer: nodeNamed(3), partitions: [0] },
      { peer: nodeNamed(2), partitions: [6, 7] },
    ]);
  });

  test("waits until the previous comparison has ended, ignoring other exchanges", () => {
    const { antiEntropy, pass, peers } = world(4);
    antiEntropy.start();
    pass(3 * EVERY_MS);
    expect(peers()).toEqual([nodeNamed(2)]);
    antiEntropy.onEnded(nodeNamed(3));
    pass(EVERY_MS);
    expect(peers()).toEqual([nodeNamed(2)]);
    antiEntropy.onEnded(nodeNamed(2));
    pass(EVERY_MS);
    expect(peers()).toEqual([2, 3].map(nodeNamed));
  });

  test("moves on to the next peer if an exchange cannot start, and skips the turn if none can", () => {
    const { antiEntropy, busy, pass, peers, tried } = world(3);
    busy.add(nodeNamed(2));
    antiEntropy.start();
    pass(EVERY_MS);
    expect(peers()).toEqual([nodeNamed(3)]);
    antiEntropy.onEnded(nodeNamed(3));
    busy.add(nodeNamed(3));
    pass(EVERY_MS);
    expect([peers().length, tried.length]).toEqual([1, 4]);
    // A comparison that never started does not block the next turn.
    busy.clear();
    pass(EVERY_MS);
    expect(peers()).toHaveLength(2);
  });

  test("pauses while no peer is reachable or the node has no ring, then resumes", () => {
    const { env, antiEntropy, pass, peers } = world(2);
    const { ring } = env;
    env.ring = undefined;
    antiEntropy.start();
    pass(2 * EVERY_MS);
    env.ring = ring;
    env.down.add(nodeNamed(2));
    pass(2 * EVERY_MS);
    expect(peers()).toEqual([]);
    env.down.clear();
    pass(EVERY_MS);
    expect(peers()).toEqual([nodeNamed(2)]);
  });

  test("does not start while this node is not a member", () => {
    const { env, antiEntropy, pass, peers } = world(3);
    const { members, ...view } = env.ring!.view;
    env.ring = new Ring({ ...view, members: members.filter(({ node }) => node !== nodeNamed(1)) });
    antiEntropy.start();
    pass(3 * EVERY_MS);
    expect(peers()).toEqual([]);
  });
});

describe("a peer whose link comes up", () => {
  test("is compared next, after two seconds that leave time for hints", () => {
    const { env, antiEntropy, pass, peers } = world(4);
    env.timers.set("anti-entropy", EVERY_MS);
    antiEntropy.onPeerUp(nodeNamed(4));
    pass(AFTER_LINK_UP_MS - 1);
    expect(peers()).toEqual([]);
    pass(1);
    expect(peers()).toEqual([nodeNamed(4)]);
    antiEntropy.onEnded(nodeNamed(4));
    pass(EVERY_MS);
    expect(peers()).toEqual([4, 2].map(nodeNamed));
  });

  test("does not delay a comparison that is due sooner", () => {
    const { env, antiEntropy, pass, peers } = world(3);
    antiEntropy.onPeerUp(nodeNamed(2));
    expect(env.timers.earliest()).toBe(AFTER_LINK_UP_MS);
    pass(AFTER_LINK_UP_MS / 2);
    antiEntropy.onPeerUp(nodeNamed(3));
    expect(env.timers.earliest()).toBe(AFTER_LINK_UP_MS);
    pass(AFTER_LINK_UP_MS / 2);
    expect(peers()).toEqual([nodeNamed(3)]);
  });
});

describe("with logs of recent writes", () => {
  const everyMs = 10_000;
  const [second, third] = [nodeNamed(2), nodeNamed(3)];
  const begin = () => {
    const made = world(3, { logs: true, everyMs });
    made.antiEntropy.start();
    return made;
  };

  test("a peer is asked for the position of its log before its trees are compared", () => {
    const { antiEntropy, pass } = begin();
    expect(pass(everyMs)).toEqual(["ask 2"]);
    antiEntropy.onCaughtUp(second, false);
    expect(pass(0)).toEqual(["compare 2"]);
    antiEntropy.onEnded(second);
    expect(pass(everyMs)).toEqual(["ask 3"]);
  });

  test("the next peer waits until both the log request and the comparison have ended", () => {
    const { antiEntropy, pass } = begin();
    pass(everyMs);
    expect(pass(3 * everyMs)).toEqual([]);
    antiEntropy.onCaughtUp(second, false);
    expect(pass(3 * everyMs)).toEqual(["compare 2"]);
    antiEntropy.onEnded(second);
    expect(pass(everyMs)).toEqual(["ask 3"]);
  });

  // Paper: E10.
  test("this node first catches up from a reconnected peer, then compares trees after a pause", () => {
    const { antiEntropy, pass } = begin();
    antiEntropy.onPeerUp(third);
    expect(pass(2_000)).toEqual(["catch up 3"]);
    antiEntropy.onCaughtUp(third, true);
    expect(pass(999)).toEqual([]);
    expect(pass(1)).toEqual(["compare 3"]);
  });

  test("the next reconnected peer follows promptly if the previous peer's log was sufficient", () => {
    const { antiEntropy, pass } = begin();
    antiEntropy.onPeerUp(third);
    antiEntropy.onPeerUp(second);
    expect(pass(2_000)).toEqual(["catch up 2"]);
    antiEntropy.onCaughtUp(second, true);
    expect(pass(1_000)).toEqual(["compare 2"]);
    antiEntropy.onEnded(second);
    expect(pass(100)).toEqual(["catch up 3"]);
    antiEntropy.onCaughtUp(third, false);
    expect(pass(1_000)).toEqual(["compare 3"]);
    antiEntropy.onEnded(third);
    expect(pass(everyMs - 1)).toEqual([]);
    expect(pass(1)).toEqual(["ask 2"]);
  });

  test("a peer that catches up from this node's log starts the comparison, if its own log was not enough", () => {
    const { antiEntropy, pass } = begin();
    antiEntropy.onPeerUp(third);
    pass(2_000);
    antiEntropy.onCaughtUp(third, false);
    antiEntropy.onServed(third);
    expect(pass(1_000)).toEqual([]);
    expect(pass(everyMs)).toEqual(["ask 2"]);
    // After that, turns continue in the normal order.
    antiEntropy.onCaughtUp(second, false);
    antiEntropy.onEnded(second);
    expect(pass(everyMs)).toEqual(["compare 2", "ask 3"]);
  });

  test("a peer that disconnects during the pause is skipped and does not delay the next peer", () => {
    const { env, antiEntropy, pass } = begin();
    antiEntropy.onPeerUp(third);
    pass(2_000);
    antiEntropy.onCaughtUp(third, true);
    env.down.add(third);
    antiEntropy.onPeerDown(third);
    expect(pass(everyMs)).toEqual(["ask 2"]);
  });
});

test("peers take turns in queue order, however their links go up and down", async () => {
  type Step = readonly ["up" | "down", number] | readonly ["tick"] | readonly ["end"];
  const peer = fc.integer({ min: 2, max: 6 });
  const step: fc.Arbitrary<Step> = fc.oneof(
    fc.tuple(fc.constantFrom("up" as const, "down" as const), peer),
    fc.constant(["tick"] as const),
    fc.constant(["tick"] as const),
    fc.constant(["end"] as const),
  );
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 60 }),
      fc.uniqueArray(peer, { maxLength: 3 }),
      fc.uniqueArray(peer, { maxLength: 2 }),
      (script, empty, busy) => {
        const { env, antiEntropy, begun, ...rest } = world(6, { holds: (node) => !empty.includes(node) });
        for (const node of busy) rest.busy.add(nodeNamed(node));
        let queue: number[] = [];
        let comparing: number | undefined;
        for (const [what, node = 0] of script)
          switch (what) {
            case "up":
              env.down.delete(nodeNamed(node));
              antiEntropy.onPeerUp(nodeNamed(node));
              queue = [node, ...queue.filter((other) => other !== node)];
              break;
            case "down":
              env.down.add(nodeNamed(node));
              antiEntropy.onPeerDown(nodeNamed(node));
              queue = queue.filter((other) => other !== node);
              break;
            case "end":
              if (comparing !== undefined) antiEntropy.onEnded(nodeNamed(comparing));
              comparing = undefined;
              break;
            case "tick": {
              const before = begun.length;
              env.now += EVERY_MS;
              antiEntropy.onTimer();
              if (comparing !== undefined) {
                expect(begun.length).toBe(before);
                break;
              }
              for (const one of [2, 3, 4, 5, 6])
                if (!queue.includes(one) && env.reachable(nodeNamed(one))) queue.push(one);
              const first = queue.findIndex((one) => !empty.includes(one) && !busy.includes(one));
              // The peers ahead of it also used up their turns, without starting an exchange.
              const passed = first < 0 ? queue.length : first + 1;
              queue = [...queue.slice(passed), ...queue.slice(0, passed)];
              comparing = first < 0 ? undefined : queue.at(-1);
              expect(begun.slice(before).map((one) => one.peer)).toEqual(
                comparing === undefined ? [] : [nodeNamed(comparing)],
              );
              break;
            }
          }
        expect(antiEntropy.size).toBe(queue.length);
      },
    ),
  );
});
