/**
 * Tests gossip among many nodes over links that lose, duplicate and delay messages. All views must converge, after
 * which only digests are sent.
 */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Prng } from "../../../base/prng.ts";
import { sample } from "../../../base/testing/sample.ts";
import { type BucketEntry } from "./buckets.ts";
import { defaultConfig, parametersFrom } from "../protocol/config.ts";
import type { Note } from "../protocol/note.ts";
import { Gossip } from "./gossip.ts";
import type { LocalMembership } from "./local-membership.ts";
import { type Member, type View, memberOf, mergeView } from "./membership.ts";
import type { GossipEntry, Message } from "../protocol/message.ts";
import { Ring } from "../ring/ring.ts";
import { StubEnvironment, bucketProperties, memberEntry, nodeNamed as id } from "../testing/stub-environment.ts";

const member = (n: number, version: number): Member => memberEntry(n, { version, zone: `z${version}` });
const bucket = (name: string, version: number): BucketEntry => ({
  name,
  version,
  setBy: id(1),
  properties: bucketProperties({ w: version }),
});
const view = (members: readonly Member[], owner: number): View => ({
  parameters: parametersFrom({ n: 3, r: 2, w: 2, partitions: 8 }),
  members: [...members].sort((a, b) => (a.node < b.node ? -1 : 1)),
  claims: Array.from({ length: 8 }, (_, p) => ({ owner: id(owner), version: 1 + ((p + owner) % 3) })),
  buckets: [],
});

const deaf = {
  learn: () => undefined,
  learnInMemory: () => undefined,
  storeNow: () => undefined,
  awaitedElectors: [],
  onConfirmed: () => undefined,
};

class Talk {
  readonly views: (View | undefined)[];
  readonly nodes: Gossip[];
  readonly way: { from: number; to: number; message: Message }[] = [];
  readonly prng: Prng;
  readonly #envs: readonly StubEnvironment[];
  sent = 0;
  peersOf: (n: number) => number[];
  seedsOf: (n: number) => number[] = () => [];

  constructor(views: (View | undefined)[], seed: number, config = defaultConfig) {
    this.views = views;
    this.prng = Prng.fromNumber(seed);
    this.peersOf = (n) => views.map((_, m) => m).filter((m) => m !== n);
    this.#envs = views.map((own, n) => new StubEnvironment(id(n), own, config, this.prng.fork()));
    this.nodes = this.#envs.map((env, n) => this.#node(n, env));
  }

  get notes(): Note[] {
    return this.#envs.flatMap(({ notes }) => notes);
  }

  #node(n: number, env: StubEnvironment): Gossip {
    const { views } = this;
    const learn: LocalMembership["learn"] = (whole, members, claims, buckets, state) => {
      const own = views[n];
      const view = own === undefined ? whole : mergeView(own, members, claims, buckets, state);
      views[n] = view;
      env.ring = view === undefined ? undefined : new Ring(view);
    };
    const membership = { ...deaf, learn };
    const detector = { up: () => this.peersOf(n).map(id) };
    return new Gossip(env, membership, detector, { seeds: () => this.seedsOf(n).map(id) });
  }

  /** Moves what the nodes have sent onto the network. */
  #collect(): void {
    for (const [from, env] of this.#envs.entries())
      for (const { to, message } of env.takeSent()) {
        this.sent++;
        this.way.push({ from, to: Number.parseInt(to, 16), message });
      }
  }

  /** The gossip timer of every node fires. Nothing is delivered yet. */
  tick(): void {
    for (const node of this.nodes) node.onTimer();
    this.#collect();
  }

  deliver(loss: number): void {
    for (let i = 0; this.way.length > 0 && i < 10_000; i++) {
      const [next] = this.way.splice(this.prng.below(this.way.length), 1);
      if (this.prng.chance(loss)) continue;
      this.#receive(next!);
      if (this.prng.chance(loss)) this.#receive(next!);
      this.#collect();
    }
  }

  #receive({ from, to, message }: { from: number; to: number; message: Message }): void {
    if (message.kind === "gossip-digest") this.nodes[to]!.onDigest(id(from), message);
    else if (message.kind === "gossip-versions") this.nodes[to]!.onVersions(id(from), message);
    else if (message.kind === "gossip-news") this.nodes[to]!.onNews(id(from), message);
  }

  round(loss = 0): void {
    this.tick();
    this.deliver(loss);
  }
}

const differing = fc.record({
  seed: fc.integer(),
  loss: fc.constantFrom(0, 0.2, 0.5),
  views: fc.array(
    fc.option(
      fc.record({
        known: fc.array(fc.tuple(fc.nat(7), fc.integer({ min: 1, max: 4 })), { minLength: 1, maxLength: 8 }),
        owner: fc.nat(7),
        set: fc.array(fc.tuple(fc.constantFrom("a", "b"), fc.integer({ min: 1, max: 3 })), { maxLength: 2 }),
      }),
      { freq: 5 },
    ),
    { minLength: 2, maxLength: 8 },
  ),
});

describe("gossip", () => {
  // Paper: D31, D32.
  test("all views converge despite lost and duplicated messages, and then only digests are sent", async () => {
    await fc.assert(
      fc.property(differing, ({ seed, loss, views }) => {
        fc.pre(views.some((own) => own !== null));
        const made = views.map((own) =>
          own === null
            ? undefined
            : mergeView(
                view([], own.owner),
                own.known.map(([n, version]) => member(n, version)),
                undefined,
                own.set.map(([name, version]) => bucket(name, version)),
              ),
        );
        const known = made.filter((own) => own !== undefined);
        const all = known.reduce((a, b) => mergeView(a, b.members, b.claims, b.buckets));
        const talk = new Talk(made, seed);
        for (let i = 0; i < 10; i++) talk.round(loss);
        for (let i = 0; i < 60; i++) talk.round();
        // Views without a common member get the merge mark, which is compared separately.
        const marks = talk.views.map((own) => own!.state?.merge);
        for (const mark of marks) expect(mark).toEqual(marks[0]);
        for (const own of talk.views) expect({ ...own, state: undefined }).toEqual(all);
        talk.sent = 0;
        talk.round();
        // One digest from each node, and no replies.
        expect(talk.sent).toBe(views.length);
      }),
      { numRuns: sample(200) },
    );
  });

  test("two halves that developed separately merge when one link connects them", () => {
    const left = view([member(0, 1), member(1, 1)], 0);
    const right = view([member(2, 1), member(3, 1)], 3);
    const talk = new Talk([left, left, right, right], 1);
    const half = (n: number) => (n < 2 ? [0, 1] : [2, 3]).filter((m) => m !== n);
    talk.peersOf = half;
    for (let i = 0; i < 5; i++) talk.round();
    expect(talk.views[0]).toBe(left);
    talk.peersOf = (n) => (n === 1 ? [0, 2] : n === 2 ? [1, 3] : half(n));
    for (let i = 0; i < 30; i++) talk.round();
    for (const own of talk.views) expect(own!.members).toHaveLength(4);
    for (const own of talk.views) expect(own!.state?.merge).toBeDefined();
    expect(new Set(talk.views.map((own) => new Ring(own!).digest)).size).toBe(1);
  });

  // Paper: D35.
  test("two halves that know nothing of each other meet at a seed", () => {
    const left = view([member(0, 1), member(1, 1)], 0);
    const right = view([member(2, 1), member(3, 1)], 3);
    const seed = 4;
    const talk = new Talk([left, left, right, right, undefined], 1);
    // Each node knows its own half, and all are configured with the seed.
    talk.peersOf = (n) => (n === seed ? [0, 1, 2, 3] : [...(n < 2 ? [0, 1] : [2, 3]), seed].filter((m) => m !== n));
    talk.seedsOf = (n) => (n === seed ? [] : [seed]);
    for (let i = 0; i < 30; i++) talk.round();
    for (const own of talk.views) expect(own!.members).toHaveLength(4);
    expect(new Set(talk.views.map((own) => new Ring(own!).digest)).size).toBe(1);
  });

  // Paper: D35.
  test("a seed is contacted regularly, however many other peers there are", () => {
    const talk = new Talk(
      Array.from({ length: 60 }, () => undefined),
      1,
    );
    talk.seedsOf = (n) => (n === 0 ? [] : [0]);
    let greeted = 0;
    for (let i = 0; i < 50; i++) {
      talk.tick();
      greeted += talk.way.filter(({ to }) => to === 0).length;
      talk.way.length = 0;
    }
    // One in ten of 59 x 50 rounds, plus its share of 1 in 59 as an ordinary peer.
    expect(greeted).toBeGreaterThan(250);
    expect(greeted).toBeLessThan(450);
  });

  // Paper: D31.
  test("an update spreads in about log n rounds; a larger fan-out needs fewer rounds but more messages", () => {
    const told = (nodes: number, gossipFanOut: number, seed: number) => {
      const old = view(
        Array.from({ length: nodes }, (_, n) => member(n, 1)),
        0,
      );
      const news = mergeView(old, [member(1, 2)], undefined);
      const talk = new Talk([news, ...Array.from({ length: nodes - 1 }, () => old)], seed, {
        ...defaultConfig,
        gossipFanOut,
      });
      let rounds = 0;
      for (; talk.views.some((own) => own!.members[1]!.version < 2); rounds++) talk.round();
      talk.sent = 0;
      talk.round();
      return { rounds, idle: talk.sent };
    };
    const mean = (nodes: number, fanOut: number) =>
      [1, 2, 3, 4, 5].reduce((sum, seed) => sum + told(nodes, fanOut, seed).rounds, 0) / 5;
    const [few, many] = [mean(8, 1), mean(64, 1)];
    // Eight times the nodes are three more doublings, plus some rounds until the last node has it.
    expect(many).toBeGreaterThan(few);
    expect(many).toBeLessThan(few + 6);
    expect(mean(64, 3)).toBeLessThan(many);
    for (const fanOut of [1, 2, 3]) expect(told(64, fanOut, 1).idle).toBe(64 * fanOut);
  });

  test("a view with other parameters is not merged", () => {
    const ours = view([member(0, 1)], 0);
    const theirs = { ...view([member(1, 1)], 1), parameters: parametersFrom({ n: 2, r: 1, w: 1, partitions: 8 }) };
    const talk = new Talk([ours, theirs], 1);
    for (let i = 0; i < 10; i++) talk.round();
    expect(talk.views).toEqual([ours, theirs]);
    expect(talk.notes).toContainEqual({
      what: "parameters-differ",
      peer: id(1),
      difference: "n is 3 here and 2 there, r is 2 here and 1 there, w is 2 here and 1 there",
    });
  });

  test("a newcomer accepts a view only when its parameters are the expected ones", () => {
    const ours = view([member(0, 1)], 0);
    const wary = new Talk([ours, undefined], 1, { ...defaultConfig, expects: { n: 5 } });
    for (let i = 0; i < 10; i++) wary.round();
    expect(wary.views[1]).toBeUndefined();
    expect(wary.notes).toContainEqual({
      what: "parameters-differ",
      peer: id(0),
      difference: "n is 5 here and 3 there",
    });
    const content = new Talk([ours, undefined], 1, { ...defaultConfig, expects: { n: 3, placement: 3 } });
    for (let i = 0; i < 10; i++) content.round();
    expect(content.views[1]).toEqual(ours);
    expect(content.notes).toEqual([]);
  });
});

test("with many links, a new one starts a round only if the peer is unknown or departs", () => {
  const removed: Member = { ...member(3, 1), departure: { standing: "removed", by: id(1), at: 1 } };
  const greeted = (links: number) => {
    const env = new StubEnvironment(id(1), view([member(1, 1), member(2, 1), removed], 1));
    const up = () => Array.from({ length: links }, (_, n) => id(n + 2));
    const gossip = new Gossip(env, deaf, { up }, { seeds: () => [] });
    for (const n of [2, 3, 4]) gossip.onPeerUp(id(n));
    return env.takeSent().map(({ to }) => to);
  };
  expect(greeted(16)).toEqual([2, 3, 4].map(id));
  expect(greeted(17)).toEqual([3, 4].map(id));
});

describe("a change of a member's own entry", () => {
  const before = view([member(1, 1), member(2, 1), member(3, 1)], 1);
  const changed = (n: number, change: Partial<Member> = {}, of = before): View =>
    mergeView(of, [{ ...memberOf(of, id(n))!, version: 2, ...change }], undefined);

  /** An idle node `n` with this view. `learned` records whether each merged entry was stored now or later. */
  function atRest(n: number, own = before) {
    const env = new StubEnvironment(id(n), own);
    const learned: string[] = [];
    const membership = { ...deaf, learn: () => learned.push("now"), learnInMemory: () => learned.push("later") };
    const up = () => [1, 2, 3].filter((m) => m !== n).map(id);
    const gossip = new Gossip(env, membership, { up }, { seeds: () => [] });
    const burst = (next: View) => {
      env.ring = new Ring(next);
      gossip.onChange();
      gossip.onSoonTimer();
      return env.takeSent().map(({ message }) => message);
    };
    burst(own);
    return { env, gossip, learned, burst };
  }
  const kinds = (messages: readonly Message[]) => messages.map(({ kind }) => kind);

  test("costs one message to each peer, and a peer that is linked to the member does not pass it on", () => {
    expect(kinds(atRest(1).burst(changed(1)))).toEqual(["gossip-entry", "gossip-entry"]);
    expect(atRest(2).burst(changed(1))).toEqual([]);
  });

  test("is not sent to a non-member, which may be a light client that has not identified itself yet", () => {
    const two = view([member(1, 1), member(2, 1)], 1);
    expect(kinds(atRest(1, two).burst(changed(1, {}, two)))).toEqual(["gossip-entry", "gossip-digest"]);
  });

  test("is propagated by a node without a link to the member, and always after a restart", () => {
    const apart = atRest(2);
    apart.env.down.add(id(1));
    expect(kinds(apart.burst(changed(1)))).toContain("gossip-digest");
    expect(kinds(atRest(2).burst(changed(1, { incarnation: 9 })))).toContain("gossip-digest");
  });

  test("is stored immediately only if the member holds more partitions than before", () => {
    const some = mergeView(before, [{ ...member(1, 1), incarnation: 2, holders: Uint8Array.of(0b011) }], undefined);
    const stored = [0b001, 0b110].flatMap((bits) => {
      const [entry] = atRest(1, some).burst(changed(1, { holders: Uint8Array.of(bits) }, some));
      const peer = atRest(2, some);
      peer.gossip.onEntry(id(1), entry as GossipEntry);
      return peer.learned;
    });
    expect(stored).toEqual(["later", "now"]);
  });

  test("starts a round, and is not merged, at a peer that lacks another part of the sender's view", () => {
    const [entry] = atRest(1, changed(3)).burst(changed(1, {}, changed(3)));
    const peer = atRest(2);
    peer.gossip.onEntry(id(1), entry as GossipEntry);
    expect(peer.learned).toEqual([]);
    expect(peer.env.takeSent()).toMatchObject([{ to: id(1), message: { kind: "gossip-versions" } }]);
  });

  test("triggers rounds with differing peers one at a time, skipping peers whose ring has arrived meanwhile", () => {
    const { env, gossip } = atRest(1);
    const theirs = new Ring(changed(2));
    for (const n of [2, 3]) gossip.onDiffering(id(n), theirs.digest);
    gossip.onDiffering(id(4), theirs.digest + 1);
    expect(env.takeSent().map(({ to }) => to)).toEqual([id(2)]);
    env.ring = theirs;
    expect(env.pass(50)).toContain("gossip-next");
    gossip.onNextTimer();
    expect(env.takeSent().map(({ to }) => to)).toEqual([id(4)]);
  });
});

test("a newcomer gets the electors' confirmation by asking, even if its view already equals theirs", () => {
  const shared = view([member(1, 1), member(2, 1), member(3, 1)], 1);
  const [newcomerEnv, electorEnv] = [3, 1].map((n) => new StubEnvironment(id(n), shared));
  const confirmedBy: string[] = [];
  const membership = { ...deaf, awaitedElectors: [id(1)], onConfirmed: (node: string) => void confirmedBy.push(node) };
  const noSeeds = { seeds: () => [] };
  const newcomer = new Gossip(newcomerEnv!, membership, { up: () => [id(1)] }, noSeeds);
  const elector = new Gossip(electorEnv!, deaf, { up: () => [id(3)] }, noSeeds);
  newcomer.onTimer();
  for (const { message } of newcomerEnv!.takeSent())
    if (message.kind === "gossip-digest") elector.onDigest(id(3), message);
  for (const { message } of electorEnv!.takeSent())
    if (message.kind === "gossip-versions") newcomer.onVersions(id(1), message);
  expect(confirmedBy).toEqual([id(1)]);
});
