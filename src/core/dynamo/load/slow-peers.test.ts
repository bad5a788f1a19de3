/** Slow-peer detection from request outcomes: which peers are marked slow, which are not, and how they recover. */

import * as fc from "fast-check";
import { beforeEach, describe, expect, test } from "vitest";
import type { Key, NodeId } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";
import { OUTCOMES, OVERDUE_PROMPT, OVERDUE_SLOW, SlowPeers } from "./slow-peers.ts";
import { StubEnvironment, nodeNamed } from "../testing/stub-environment.ts";

const [gray, well, other] = [nodeNamed(2), nodeNamed(3), nodeNamed(4)];
const BOUND_MS = 400;

class Fixture {
  readonly env = new StubEnvironment(nodeNamed(1), undefined, { slowReplyMs: BOUND_MS });
  patience = 1;
  /** Peers whose other messages keep arriving. */
  talking: readonly NodeId[] = [];
  readonly overdue: NodeId[] = [];
  readonly peers = new SlowPeers(this.env, {
    patienceWith: () => this.patience,
    silentMs: (peer) => (this.talking.includes(peer) ? 0 : this.env.now),
    onOverdue: (peer) => this.overdue.push(peer),
  });
  #request = 0;

  ask(to: NodeId, kind: "replica-get" | "coordinate-get" = "replica-get"): number {
    const request = ++this.#request;
    const addressed = { request, ring: 0, ttlMs: 5_000, key: "k" as Key };
    const message: Message =
      kind === "replica-get" ? { kind, ...addressed, counts: true } : { kind, ...addressed, r: undefined, hops: 1 };
    this.peers.onSent(to, message);
    return request;
  }

  answer(from: NodeId, request: number): void {
    this.peers.onReceived(from, {
      kind: "replica-get-reply",
      request,
      ring: 0,
      outcome: "missing",
      owner: true,
      set: undefined,
      counted: [],
    });
  }

  pass(ms: number): void {
    for (let left = ms; left > 0; left -= 50)
      for (const name of this.env.pass(Math.min(50, left))) if (name === "slow-peers") this.peers.onTimer();
  }

  /** One request to each peer; only the healthy one answers. */
  round(): void {
    this.ask(gray);
    const request = this.ask(well);
    this.pass(20);
    this.answer(well, request);
    this.pass(BOUND_MS);
  }
}

let f: Fixture;
beforeEach(() => {
  f = new Fixture();
});

describe("a peer", () => {
  // Paper: D34, E16.
  test("that does not answer requests while others do is slow, and is pinged", () => {
    for (let i = 0; i < OVERDUE_SLOW - 1; i++) f.round();
    expect(f.peers.slow(gray)).toBe(false);
    f.round();
    expect(f.peers.slow(gray)).toBe(true);
    expect(f.peers.slow(well)).toBe(false);
    expect(f.overdue).toEqual([gray, gray, gray, gray]);
    expect(f.env.notes).toEqual([{ what: "peer-slow", peer: gray }]);
  });

  test("that answers too late is slow as well", () => {
    for (let i = 0; i < OVERDUE_SLOW; i++) {
      const late = f.ask(gray);
      f.answer(well, f.ask(well));
      f.pass(BOUND_MS + 100);
      f.answer(gray, late);
    }
    expect(f.peers.slow(gray)).toBe(true);
  });

  test("is prompt again when it answers in time", () => {
    for (let i = 0; i < OVERDUE_SLOW; i++) f.round();
    for (let i = 0; i < OUTCOMES - OVERDUE_PROMPT; i++) f.answer(gray, f.ask(gray));
    expect(f.peers.slow(gray)).toBe(false);
    expect(f.env.notes.at(-1)).toEqual({ what: "peer-prompt", peer: gray });
  });

  test("that got no requests for a while is no longer marked slow", () => {
    for (let i = 0; i < OVERDUE_SLOW; i++) f.round();
    f.pass(10_000);
    expect(f.peers.slow(gray)).toBe(false);
    f.round();
    expect(f.peers.slow(gray)).toBe(false);
    expect(f.env.notes.at(-1)).toEqual({ what: "peer-prompt", peer: gray });
  });

  test("that coordinates may take three times as long", () => {
    for (let i = 0; i < OVERDUE_SLOW; i++) f.ask(gray, "coordinate-get");
    f.pass(2.9 * BOUND_MS);
    expect(f.overdue).toEqual([]);
    f.pass(BOUND_MS);
    expect(f.overdue).toHaveLength(OVERDUE_SLOW);
  });

  test("that is down is forgotten", () => {
    for (let i = 0; i < OVERDUE_SLOW; i++) f.round();
    f.peers.onPeerDown(gray);
    expect(f.peers.slow(gray)).toBe(false);
    expect(f.peers.size).toBe(1);
  });
});

describe("local health", () => {
  // Paper: E16.
  test("if no peer answers, none is blamed", () => {
    for (let i = 0; i < 3 * OVERDUE_SLOW; i++) {
      for (const node of [gray, well, other]) f.ask(node);
      f.pass(BOUND_MS + 50);
    }
    for (const node of [gray, well, other]) expect(f.peers.slow(node)).toBe(false);
    expect(f.env.notes).toEqual([]);
  });

  test("a node with a larger timeout multiplier waits longer before it blames a peer", () => {
    f.patience = 3;
    for (let i = 0; i < OVERDUE_SLOW; i++) f.round();
    expect(f.overdue.length).toBeLessThan(OVERDUE_SLOW);
    expect(f.peers.slow(gray)).toBe(false);
  });
});

describe("the time after which a reply is overdue", () => {
  const all = [gray, well, other];
  const answeredAfter = (ms: number, peers: readonly NodeId[]): void => {
    const requests = peers.map((peer) => f.ask(peer));
    f.pass(ms);
    peers.forEach((peer, i) => f.answer(peer, requests[i]!));
  };

  test("tracks reply latency, up to a limit, when most peers are late, and recovers quickly", () => {
    answeredAfter(600, all);
    expect(f.peers.overdueMs).toBe(1_800);
    f.overdue.length = 0;
    answeredAfter(1_500, all);
    expect(f.overdue).toEqual([]);
    expect(f.peers.overdueMs).toBe(2_500);
    answeredAfter(50, all);
    expect(f.peers.overdueMs).toBe(BOUND_MS);
  });

  test("is unchanged when only two peers, or a minority, are late", () => {
    answeredAfter(600, [gray, well]);
    expect(f.peers.overdueMs).toBe(BOUND_MS);
    answeredAfter(600, all);
    answeredAfter(50, [5, 6, 7, 8].map(nodeNamed));
    expect(f.peers.overdueMs).toBe(BOUND_MS);
  });

  test.each([
    { talking: all, overdue: [] },
    { talking: [], overdue: all },
  ])("grows before the first reply only while the peers are still sending other messages", ({ talking, overdue }) => {
    f.talking = talking;
    for (const peer of all) f.ask(peer);
    f.pass(2 * BOUND_MS);
    expect(f.overdue).toEqual(overdue);
  });
});

test("slow-peer detection matches a simple model of recent outcomes", async () => {
  await fc.assert(
    fc.property(fc.array(fc.boolean(), { maxLength: 60 }), (outcomes) => {
      f = new Fixture();
      const all: boolean[] = [];
      let slow = false;
      for (const overdue of outcomes) {
        const request = f.ask(gray);
        f.answer(well, f.ask(well));
        if (overdue) f.pass(BOUND_MS + 50);
        else f.answer(gray, request);
        all.push(overdue);
        const bad = all.slice(-OUTCOMES).filter((each) => each).length;
        slow = slow ? bad > OVERDUE_PROMPT : bad >= OVERDUE_SLOW;
        expect(f.peers.slow(gray)).toBe(slow);
      }
    }),
  );
});

test("the number of watched requests is bounded", () => {
  for (let i = 0; i < 1_000; i++) f.ask(gray);
  const [peer] = [...(f.peers.memory as Map<NodeId, { outstanding: Map<number, unknown> }>).values()];
  expect(peer!.outstanding.size).toBeLessThanOrEqual(32);
});
