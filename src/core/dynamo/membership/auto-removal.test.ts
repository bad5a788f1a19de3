/**
 * A silent member is removed after `removeAfterMs`, but only by a majority, only if no member hears it, and never by a
 * node that was itself suspended.
 */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { sample } from "../../../base/testing/sample.ts";
import { AutoRemoval } from "./auto-removal.ts";
import type { NodeId } from "../protocol/identifiers.ts";
import type { LocalMembership } from "./local-membership.ts";
import { type View, isGone, memberOf, mergeView, stays } from "./membership.ts";
import { goneEntry } from "./member-entries.ts";
import { type ChangeRefusal, changeRefusal } from "./membership-change.ts";
import { Ring } from "../ring/ring.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";

const GRACE_MS = 20_000;
const ROUND_MS = 1_000;
const WALL = 1_700_000_000_000;

/** The node under test. The test replies on behalf of all other nodes. */
class Fixture {
  readonly env: StubEnvironment;
  readonly autoRemoval: AutoRemoval;
  readonly removed: { readonly node: NodeId; readonly at: number }[] = [];
  readonly seeds = new Set<NodeId>();
  isFull = true;
  refused: ChangeRefusal | undefined;

  constructor(options: { readonly self?: number; readonly nodes?: number; readonly removeAfterMs?: number } = {}) {
    const { self = 1, nodes = 5, removeAfterMs = GRACE_MS } = options;
    const view = viewOf({ nodes, n: 3, r: 2, w: 2 });
    this.env = new StubEnvironment(nodeNamed(self), view, { removeAfterMs });
    const membership: Pick<LocalMembership, "refusal" | "removeSilent"> = {
      refusal: () => this.refused,
      removeSilent: (node, at) => {
        this.removed.push({ node, at });
        const { view: now } = this.env.ring!;
        const gone = goneEntry(memberOf(now, node)!, "removed", this.env.self, at);
        this.env.ring = new Ring(mergeView(now, [gone], undefined));
      },
    };
    this.autoRemoval = new AutoRemoval(this.env, membership, {
      isFullMember: () => this.isFull,
      isSeed: (node) => this.seeds.has(node),
    });
    this.autoRemoval.start(WALL);
  }

  silence(...nodes: number[]): this {
    for (const node of nodes) this.env.down.add(nodeNamed(node));
    return this;
  }

  /**
   * Advances time in rounds. Probed nodes report hearing a target if `hears` returns true for it. Nodes in `mute` do
   * not reply.
   */
  pass(spanMs: number, hears: (node: number) => boolean = () => false, mute: readonly number[] = []): this {
    for (let past = 0; past < spanMs; past += ROUND_MS) {
      for (const name of this.env.pass(ROUND_MS)) if (name === "grace") this.autoRemoval.onTimer();
      for (const { to, message } of this.env.takeSent()) {
        if (message.kind !== "probe" || mute.includes(Number.parseInt(to, 16))) continue;
        const { sequence, target } = message;
        this.autoRemoval.onReply(to, {
          kind: "probe-reply",
          sequence,
          target,
          alive: hears(Number.parseInt(target, 16)),
        });
      }
    }
    return this;
  }

  get names(): number[] {
    return this.removed.map(({ node }) => Number.parseInt(node, 16));
  }
}

test("without removeAfterMs, no member is removed and no timer is set", () => {
  const fixture = new Fixture({ removeAfterMs: Number.POSITIVE_INFINITY }).silence(4, 5).pass(3_600_000);
  expect(fixture.names).toEqual([]);
  expect(fixture.env.timers.size).toBe(0);
});

describe("an unreachable member", () => {
  test("is removed after removeAfterMs, not before, and the removal carries the wall-clock time", () => {
    const fixture = new Fixture().silence(5).pass(GRACE_MS - ROUND_MS);
    expect(fixture.names).toEqual([]);
    fixture.pass(3 * ROUND_MS);
    expect(fixture.names).toEqual([5]);
    expect(fixture.removed[0]!.at).toBe(WALL + GRACE_MS + ROUND_MS);
    expect(fixture.env.notes).toContainEqual({
      what: "grace-over",
      node: nodeNamed(5),
      silentMs: GRACE_MS + ROUND_MS,
    });
  });

  test("stays if it was briefly reachable, because its silence restarts", () => {
    const fixture = new Fixture().silence(5).pass(GRACE_MS - ROUND_MS);
    fixture.env.down.clear();
    fixture
      .pass(ROUND_MS)
      .silence(5)
      .pass(GRACE_MS - ROUND_MS);
    expect(fixture.names).toEqual([]);
    expect(fixture.pass(3 * ROUND_MS).names).toEqual([5]);
  });

  test("stays when it was reached between two rounds", () => {
    const fixture = new Fixture().silence(5).pass(GRACE_MS - ROUND_MS);
    fixture.autoRemoval.onPeerUp(nodeNamed(5));
    expect(fixture.pass(GRACE_MS - ROUND_MS).names).toEqual([]);
  });

  // Paper: D30.
  test("stays while another member hears it", () => {
    const fixture = new Fixture().silence(5).pass(10 * GRACE_MS, (node) => node === 5);
    expect(fixture.names).toEqual([]);
    expect(fixture.pass(2 * GRACE_MS).names).toEqual([5]);
  });

  test("stays while too few members confirm that they do not hear it", () => {
    const fixture = new Fixture().silence(5).pass(10 * GRACE_MS, undefined, [2, 3]);
    expect(fixture.names).toEqual([]);
    expect(fixture.pass(5 * ROUND_MS, undefined, [2]).names).toEqual([5]);
  });

  test("stays when the removal would be refused, or when this node is not a full member", () => {
    const fixture = new Fixture().silence(5);
    fixture.refused = { code: "too-few-copies", partitions: 1, holders: 1, needed: 2 };
    expect(fixture.pass(2 * GRACE_MS).names).toEqual([]);
    fixture.refused = undefined;
    fixture.isFull = false;
    expect(fixture.pass(2 * GRACE_MS).names).toEqual([]);
    fixture.isFull = true;
    expect(fixture.pass(2 * ROUND_MS).names).toEqual([5]);
  });

  test("stays when it is a seed", () => {
    const fixture = new Fixture().silence(5);
    fixture.seeds.add(nodeNamed(5));
    expect(fixture.pass(3 * GRACE_MS).names).toEqual([]);
  });

  test("is removed one at a time, with a pause for gossip, and only while the rest are a majority", () => {
    expect(new Fixture().silence(4, 5).pass(GRACE_MS + 3_000).names).toEqual([4]);
    expect(new Fixture().silence(4, 5).pass(GRACE_MS + 10_000).names).toEqual([4, 5]);
    expect(new Fixture().silence(3, 4, 5).pass(100 * GRACE_MS).names).toEqual([]);
    expect(new Fixture({ nodes: 4 }).silence(3, 4).pass(100 * GRACE_MS).names).toEqual([]);
  });
});

describe("the node that removes", () => {
  test("waits for nodes with lower ids, and takes over when they do nothing", () => {
    const fixture = new Fixture({ self: 3 }).silence(5).pass(GRACE_MS + 9_000);
    expect(fixture.names).toEqual([]);
    expect(fixture.pass(4_000).names).toEqual([5]);
  });

  // Paper: D30.
  test("does not count the time for which it was suspended", () => {
    const fixture = new Fixture().silence(5).pass(GRACE_MS - ROUND_MS);
    fixture.env.now += 10 * GRACE_MS;
    fixture.autoRemoval.onClockJump();
    expect(fixture.pass(GRACE_MS - ROUND_MS).names).toEqual([]);
    expect(fixture.pass(3 * ROUND_MS).names).toEqual([5]);
  });

  test("counts a late round as one round, not as the elapsed time", () => {
    const fixture = new Fixture().silence(5);
    for (let round = 0; round < 10; round++) {
      fixture.env.now += 2_000;
      fixture.pass(ROUND_MS);
    }
    expect(fixture.env.now).toBeGreaterThan(GRACE_MS);
    expect(fixture.names).toEqual([]);
  });

  test("ignores a reply to a different probe", () => {
    const fixture = new Fixture().silence(5).pass(GRACE_MS - ROUND_MS);
    for (const name of fixture.env.pass(ROUND_MS)) if (name === "grace") fixture.autoRemoval.onTimer();
    const questions = fixture.env.takeSent().map(({ to, message }) => ({ to, message }));
    expect(questions.map(({ to }) => to)).toEqual([2, 3, 4].map(nodeNamed));
    for (const { to, message } of questions)
      if (message.kind === "probe")
        fixture.autoRemoval.onReply(to, {
          kind: "probe-reply",
          sequence: message.sequence + 1,
          target: message.target,
          alive: false,
        });
    for (const name of fixture.env.pass(ROUND_MS)) if (name === "grace") fixture.autoRemoval.onTimer();
    expect(fixture.names).toEqual([]);
  });
});

/**
 * A cluster that is split at random into groups that cannot reach each other. Within a group, gossip spreads instantly.
 * The reference model records only which nodes were in the same group, and when.
 */
class World {
  readonly nodes = new Map<NodeId, { readonly autoRemoval: AutoRemoval; readonly env: StubEnvironment }>();
  readonly group = new Map<NodeId, number>();
  /** When each pair of nodes was last in the same group. */
  readonly together = new Map<string, number>();
  readonly removals: {
    readonly by: NodeId;
    readonly node: NodeId;
    readonly silentMs: number;
    readonly of: number;
    readonly withIt: number;
  }[] = [];
  now = 0;

  constructor(nodes: number) {
    const view = viewOf({ nodes, n: 3, r: 2, w: 2 });
    for (const { node } of view.members) {
      const env = new StubEnvironment(node, view, { removeAfterMs: GRACE_MS });
      const membership: Pick<LocalMembership, "refusal" | "removeSilent"> = {
        refusal: (change) => changeRefusal(env.ring!, node, change, (peer) => env.reachable(peer)),
        removeSilent: (other, at) => this.#remove(node, other, at),
      };
      const autoRemoval = new AutoRemoval(env, membership, {
        isFullMember: () => {
          const own = memberOf(env.ring!.view, node);
          return own !== undefined && stays(own);
        },
        isSeed: () => false,
      });
      autoRemoval.start(0);
      this.nodes.set(node, { autoRemoval, env });
      this.group.set(node, 0);
    }
  }

  split(groups: readonly number[]): void {
    [...this.nodes.keys()].forEach((node, i) => this.group.set(node, groups[i % groups.length]!));
  }

  pass(rounds: number): void {
    for (let round = 0; round < rounds; round++) {
      this.now += ROUND_MS;
      for (const [node, { env }] of this.nodes) {
        for (const other of this.nodes.keys()) {
          const isNear = this.group.get(node) === this.group.get(other);
          if (isNear) this.together.set(pair(node, other), this.now);
          if (isNear) env.down.delete(other);
          else env.down.add(other);
        }
      }
      this.#gossip();
      for (const { autoRemoval, env } of this.nodes.values())
        for (const name of env.pass(ROUND_MS)) if (name === "grace") autoRemoval.onTimer();
      for (const [from, { env }] of this.nodes)
        for (const { to, message } of env.takeSent()) {
          if (message.kind !== "probe") continue;
          const { sequence, target } = message;
          const alive = this.group.get(to) === this.group.get(target);
          this.nodes.get(from)!.autoRemoval.onReply(to, { kind: "probe-reply", sequence, target, alive });
        }
    }
  }

  viewOf(node: NodeId): View {
    return this.nodes.get(node)!.env.ring!.view;
  }

  #gossip(): void {
    for (const [node, { env }] of this.nodes)
      for (const [other, { env: theirs }] of this.nodes) {
        if (this.group.get(node) !== this.group.get(other)) continue;
        const merged = mergeView(env.ring!.view, theirs.ring!.view.members, undefined);
        if (merged !== env.ring!.view) env.ring = new Ring(merged);
      }
  }

  #remove(by: NodeId, node: NodeId, at: number): void {
    const { env } = this.nodes.get(by)!;
    const { view } = env.ring!;
    const staying = view.members.filter(stays).map((member) => member.node);
    const withIt = staying.filter((other) => this.group.get(other) === this.group.get(by)).length;
    const silentMs = this.now - (this.together.get(pair(by, node)) ?? 0);
    this.removals.push({ by, node, silentMs, of: staying.length, withIt });
    env.ring = new Ring(mergeView(view, [goneEntry(memberOf(view, node)!, "removed", by, at)], undefined));
  }
}

function pair(a: NodeId, b: NodeId): string {
  return [a, b].sort().join();
}

const splits = fc.array(
  fc.record({
    groups: fc.array(fc.integer({ min: 0, max: 2 }), { minLength: 7, maxLength: 7 }),
    rounds: fc.integer({ min: 1, max: 60 }),
  }),
  { minLength: 1, maxLength: 8 },
);

// Paper: D30.
describe("in a cluster that splits and heals at random", () => {
  test("only the majority side of a network partition removes members, and only after the full time", async () => {
    let removed = 0;
    await fc.assert(
      fc.property(fc.integer({ min: 2, max: 7 }), splits, (nodes, phases) => {
        const world = new World(nodes);
        world.pass(6);
        for (const { groups, rounds } of phases) {
          const before = world.removals.length;
          world.split(groups);
          world.pass(rounds);
          const news = world.removals.slice(before);
          // Of the groups that exist at one time, at most one removes members.
          expect(new Set(news.map(({ by }) => world.group.get(by))).size).toBeLessThanOrEqual(1);
        }
        for (const { silentMs, of, withIt } of world.removals) {
          expect(2 * withIt).toBeGreaterThan(of);
          expect(silentMs).toBeGreaterThanOrEqual(GRACE_MS);
        }
        removed += world.removals.length;
        // After the network heals, all nodes agree on the removals, including the removed nodes.
        world.split([0]);
        world.pass(2);
        const gone = new Set(world.removals.map(({ node }) => node));
        for (const node of world.nodes.keys())
          expect(
            new Set(
              world
                .viewOf(node)
                .members.filter(isGone)
                .map((member) => member.node),
            ),
          ).toEqual(gone);
        expect(gone.size).toBeLessThan(nodes);
      }),
      { numRuns: sample(300) },
    );
    expect(removed).toBeGreaterThan(10);
  });
});
