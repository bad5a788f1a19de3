/** Tests the failure detector with a manual clock: peer states, epochs, gray failures and local health. */

import { beforeEach, describe, expect, test } from "vitest";
import { defaultConfig } from "../protocol/config.ts";
import type { Lane } from "../protocol/effect.ts";
import type { Note } from "../protocol/note.ts";
import { ofOneStart } from "./epochs.ts";
import { FailureDetector } from "./failure-detector.ts";
import type { NodeId } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";
import { Ring } from "../ring/ring.ts";
import { StubEnvironment, nodeNamed as id, viewOf } from "../testing/stub-environment.ts";

const [self, peer, friend] = [id(1), id(2), id(3)];

/** Messages are sent only to peers that the detector can reach. */
class DetectorEnvironment extends StubEnvironment {
  detector: FailureDetector | undefined;

  override reachable(node: NodeId): boolean {
    return this.detector?.reachable(node) === true;
  }
  override send(to: NodeId, message: Message, lane: Lane): boolean {
    const epoch = this.detector?.epochOf(to);
    if (epoch === undefined || !this.reachable(to)) return false;
    this.effects.push({ kind: "send", to, epoch, lane, message });
    return true;
  }
}

class Fixture {
  readonly env = new DetectorEnvironment(self);
  readonly events: string[] = [];
  wanted: NodeId[] = [];
  readonly detector: FailureDetector;

  constructor(incarnation = 3) {
    this.env.now = 1_000;
    this.detector = new FailureDetector(this.env, incarnation, {
      up: (node) => this.events.push(`up ${Number.parseInt(node, 16)}`),
      down: (node) => this.events.push(`down ${Number.parseInt(node, 16)}`),
      renewed: () => this.events.push("renewed"),
      wanted: () => this.wanted,
    });
    this.env.detector = this.detector;
    this.detector.onTimer();
  }

  get notes(): Note["what"][] {
    return this.env.notes.map(({ what }) => what);
  }

  pass(ms: number, answering: readonly NodeId[] = []): void {
    const until = this.env.now + ms;
    while (this.env.now < until) {
      this.env.now = Math.min(until, this.env.timers.earliest() ?? until);
      while (this.env.timers.expire(this.env.now) !== undefined) this.detector.onTimer();
      for (const [to, message] of this.sent("ping"))
        if (answering.includes(to))
          this.detector.onPong(to, 0, { kind: "pong", sequence: message.sequence, epoch: 77 });
      if (this.probed === undefined) continue;
      for (const [to, { sequence, target }] of this.sent("probe"))
        if (answering.includes(to))
          this.detector.onProbeReply({ kind: "probe-reply", sequence, target, alive: this.probed === "alive" });
    }
  }

  /** How other nodes reply to indirect probes. If undefined, they do not reply. */
  probed: "alive" | "silent" | undefined;

  sent<Kind extends Message["kind"]>(kind: Kind): [NodeId, Extract<Message, { kind: Kind }>][] {
    const found: [NodeId, Extract<Message, { kind: Kind }>][] = [];
    for (let i = 0; i < this.env.effects.length; i++) {
      const effect = this.env.effects[i]!;
      if (effect.kind !== "send" || effect.message.kind !== kind) continue;
      found.push([effect.to, effect.message as Extract<Message, { kind: Kind }>]);
      this.env.effects.splice(i--, 1);
    }
    return found;
  }

  up(node: NodeId, epoch = 77): void {
    this.detector.onConnected(node);
    this.detector.onPing(node, 0, { kind: "ping", sequence: 1, epoch });
  }

  epochSentTo(node: NodeId): number {
    const pings = this.sent("ping").filter(([to]) => to === node);
    return pings.at(-1)![1].epoch;
  }
}

let f: Fixture;
beforeEach(() => {
  f = new Fixture();
});

describe("peer states", () => {
  test("a linked peer is up once it has announced its epoch", () => {
    f.detector.onConnected(peer);
    expect(f.detector.reachable(peer)).toBe(false);
    f.detector.onPing(peer, 0, { kind: "ping", sequence: 1, epoch: 5 });
    expect(f.detector.reachable(peer)).toBe(true);
    expect(f.detector.epochOf(peer)).toBe(5);
    expect(f.events).toEqual(["up 2"]);
  });

  // Paper: D34.
  test("a silent peer is probed through other nodes, suspected, and then disconnected", () => {
    f.up(peer);
    f.up(friend);
    f.pass(3_500, [friend]);
    expect(f.detector.reachable(peer)).toBe(false);
    expect(f.events).toContain("down 2");
    expect(f.sent("probe")).toEqual([[friend, expect.objectContaining({ target: peer })]]);
    expect(f.env.effects.filter((effect) => effect.kind === "disconnect")).toEqual([]);
    f.pass(3_000, [friend]);
    expect(f.env.effects.filter((effect) => effect.kind === "disconnect")).toEqual([{ kind: "disconnect", peer }]);
    expect(f.events.filter((event) => event === "down 2")).toHaveLength(1);
    expect(f.detector.reachable(friend)).toBe(true);
  });

  // Paper: D34.
  test("a suspect that is heard again is up again", () => {
    f.up(peer);
    f.pass(3_400);
    expect(f.notes).toContain("peer-suspect");
    f.detector.heard(peer);
    expect(f.detector.reachable(peer)).toBe(true);
  });

  // Paper: E16.
  test("a silent peer that other nodes hear is a gray failure, and is redialled immediately", () => {
    f.wanted = [peer];
    f.up(peer);
    f.up(friend);
    f.probed = "alive";
    f.pass(3_000, [friend]);
    expect(f.notes).toContain("peer-gray");
    f.pass(2_500, [friend]);
    expect(f.env.effects.map((effect) => effect.kind).slice(-2)).toEqual(["disconnect", "connect"]);
  });

  // Paper: E16.
  test("a peer is suspected only after the indirect probes are answered or have timed out", () => {
    f.up(peer);
    f.up(friend);
    const other = id(4);
    f.up(other);
    f.pass(2_600, [friend]);
    expect(f.sent("probe").filter(([to]) => to === friend)).toHaveLength(2);
    f.detector.onProbeReply({ kind: "probe-reply", sequence: 1, target: peer, alive: false });
    f.detector.onProbeReply({ kind: "probe-reply", sequence: 1, target: peer, alive: false });
    f.pass(500, [friend]);
    expect([f.detector.reachable(peer), f.detector.reachable(other)]).toEqual([false, true]);
    f.pass(500, [friend]);
    expect(f.detector.reachable(other)).toBe(false);
    expect(f.notes).not.toContain("peer-gray");
  });

  test("a node that connects later still gets an indirect probe before a peer is suspected", () => {
    f.up(peer);
    f.pass(2_700);
    f.up(friend);
    f.pass(400, [friend]);
    expect(f.notes).not.toContain("peer-suspect");
    expect(f.sent("probe")).toEqual([[friend, expect.objectContaining({ target: peer })]]);
  });

  test("a peer that sends messages but answers no pings stays up until it closes the link", () => {
    f.up(peer);
    for (let i = 0; i < 20; i++) {
      f.pass(500);
      f.detector.heard(peer);
    }
    expect(f.detector.reachable(peer)).toBe(true);
    f.detector.onLost(peer);
    expect(f.detector.reachable(peer)).toBe(false);
  });

  test("a probed node reports whether it has heard the target itself", () => {
    f.up(peer);
    f.up(friend);
    f.detector.onProbe(friend, { kind: "probe", sequence: 9, target: peer });
    f.detector.onProbe(friend, { kind: "probe", sequence: 10, target: id(9) });
    expect(f.sent("probe-reply").map(([, reply]) => reply.alive)).toEqual([true, false]);
  });
});

test("an overdue request causes a ping only if the peer's other messages have stopped too", () => {
  f.up(peer);
  f.env.effects.length = 0;
  f.env.now += 100;
  f.detector.onOverdue(peer);
  expect(f.sent("ping")).toEqual([]);
  f.env.now += 300;
  f.detector.onOverdue(peer);
  expect(f.sent("ping")).toHaveLength(1);
});

test("a probed node reports a target that it has not pinged for a long time as alive, and pings it", () => {
  for (const node of [peer, friend]) f.up(node);
  f.env.effects.length = 0;
  const replies = [5_000, 600].map((ms) => {
    f.env.now += ms;
    f.detector.onProbe(friend, { kind: "probe", sequence: 9, target: peer });
    return f.sent("probe-reply")[0]![1].alive;
  });
  expect(replies).toEqual([true, false]);
  expect(f.sent("ping").map(([to]) => to)).toEqual([peer]);
});

describe("epochs", () => {
  test("a message is accepted in the current epoch and not in an earlier one", () => {
    f.up(peer);
    const first = f.epochSentTo(peer);
    expect(f.detector.accepts(peer, first)).toBe(true);
    expect(f.detector.accepts(peer, first - 1)).toBe(false);
    f.detector.onLost(peer);
    expect(f.detector.accepts(peer, first)).toBe(false);
    f.up(peer, 78);
    const second = f.epochSentTo(peer);
    expect(second).toBeGreaterThan(first);
    expect(f.detector.accepts(peer, first)).toBe(false);
    expect(f.detector.accepts(peer, second)).toBe(true);
  });

  test("after a renewal the earlier epoch ends when the peer uses the new one, and that is reported", () => {
    f.up(peer);
    const before = f.epochSentTo(peer);
    f.events.length = 0;
    f.detector.renewEpochs([]);
    const renewed = f.epochSentTo(peer);
    expect(renewed).toBeGreaterThan(before);
    expect(f.detector.accepts(peer, before)).toBe(true);
    expect(f.events).toEqual([]);
    f.detector.onPong(peer, renewed, { kind: "pong", sequence: 9, epoch: 77 });
    expect(f.events).toEqual(["renewed"]);
    expect(f.detector.accepts(peer, before)).toBe(false);
    expect(f.detector.accepts(peer, renewed)).toBe(true);
  });

  test("renewed epochs belong to the same run, but epochs after a restart do not", () => {
    f.up(peer);
    const before = f.epochSentTo(peer);
    f.detector.renewEpochs([]);
    f.detector.onLost(peer);
    f.up(peer, 78);
    const later = f.epochSentTo(peer);
    expect(later).not.toBe(before);
    expect(ofOneStart(later, before)).toBe(true);
    const again = new Fixture(4);
    again.up(peer);
    expect(ofOneStart(again.epochSentTo(peer), before)).toBe(false);
    expect(ofOneStart(0, before)).toBe(false);
  });

  test("a renewal completes immediately without links, and when the last pending link is lost", () => {
    f.detector.renewEpochs([]);
    expect(f.events).toEqual(["renewed"]);
    f.up(peer);
    f.events.length = 0;
    f.detector.renewEpochs([]);
    expect(f.events).toEqual([]);
    f.detector.onLost(peer);
    expect(f.events).toContain("renewed");
  });

  test("a late ping does not replace a newer epoch", () => {
    f.up(peer, 80);
    f.detector.onPing(peer, 0, { kind: "ping", sequence: 1, epoch: 79 });
    expect(f.detector.epochOf(peer)).toBe(80);
  });

  test("after a clock jump all peers get a new epoch, and none is suspected for its silence", () => {
    f.up(peer);
    const before = f.epochSentTo(peer);
    f.env.now += 60_000;
    f.detector.onClockJump();
    expect(f.epochSentTo(peer)).toBeGreaterThan(before);
    expect(f.detector.accepts(peer, before)).toBe(false);
    expect(f.detector.reachable(peer)).toBe(true);
    expect(f.events).toEqual(["up 2"]);
  });
});

test("a node that hears others does not consider itself faulty, however many peers it loses", () => {
  for (let n = 2; n <= 6; n++) f.up(id(n));
  f.pass(30_000, [friend]);
  expect(f.notes.filter((what) => what === "peer-suspect")).toHaveLength(4);
  expect(f.detector.patience).toBe(1);
});

describe("hidden tabs", () => {
  // Paper: E16.
  test("get twice as long to answer", () => {
    f.env.ring = new Ring({
      ...viewOf({ nodes: 3, n: 3, r: 2, w: 2 }),
      members: viewOf({ nodes: 3, n: 3, r: 2, w: 2 }).members.map((member) => ({
        ...member,
        hidden: member.node === peer,
      })),
    });
    f.probed = "silent";
    for (const node of [peer, friend, id(4)]) f.up(node);
    f.pass(4_000, [friend]);
    expect(f.detector.reachable(id(4))).toBe(false);
    expect(f.detector.reachable(peer)).toBe(true);
    expect(f.detector.patienceWith(peer)).toBe(2);
    f.pass(2_000, [friend]);
    expect(f.detector.reachable(peer)).toBe(false);
  });

  test("a node that wakes once a minute suspects no peer at first, and still notices a lost one", () => {
    f.up(peer);
    f.up(friend);
    for (let minute = 0; minute < 10; minute++) {
      f.env.now += 60_000;
      f.detector.onClockJump();
      f.detector.heard(friend);
      if (minute < 3) expect(f.detector.reachable(peer)).toBe(true);
    }
    expect(f.detector.reachable(peer)).toBe(false);
    expect(f.detector.reachable(friend)).toBe(true);
  });
});

// Paper: E16.
test("a node that no peer answers waits up to three times longer", () => {
  expect(f.detector.patience).toBe(1);
  for (let n = 2; n <= 6; n++) f.up(id(n));
  f.pass(30_000);
  expect(f.detector.patience).toBeGreaterThan(1);
  expect(f.detector.patience).toBeLessThanOrEqual(3);
});

test("a peer that was turned away is not redialled before the given time", () => {
  f.wanted = [peer];
  f.up(peer);
  f.detector.turnAway(peer, 5_000);
  f.pass(4_000);
  expect(f.env.effects.filter((effect) => effect.kind === "connect")).toEqual([]);
  f.pass(2_000);
  expect(f.env.effects.filter((effect) => effect.kind === "connect")).toEqual([{ kind: "connect", peer }]);
});

// Paper: D34.
test("lost members are redialled with backoff, at most linksMax at a time", () => {
  f.wanted = Array.from({ length: 100 }, (_, i) => id(i + 10));
  f.pass(600);
  const dialled = f.env.effects.filter((effect) => effect.kind === "connect").length;
  expect(dialled).toBe(defaultConfig.linksMax);
  f.env.effects.length = 0;
  f.wanted = [peer];
  f.pass(120_000);
  const dials = f.env.effects.filter((effect) => effect.kind === "connect" && effect.peer === peer).length;
  expect(dials).toBeGreaterThan(3);
  expect(dials).toBeLessThan(12);
});

test("with more than eight links only some peers are pinged each round", () => {
  const many = Array.from({ length: 30 }, (_, i) => id(i + 10));
  for (const node of many) f.up(node);
  f.pass(1_500, many);
  f.env.effects.length = 0;
  f.env.now += 1_500;
  f.detector.onTimer();
  expect(f.sent("ping").length).toBeLessThanOrEqual(8);
});

test("many peers that answer are pinged in turn, and eight at a time once one is silent", () => {
  const many = Array.from({ length: 30 }, (_, i) => id(i + 10));
  for (const node of many) f.up(node);
  f.pass(1_500, many);
  const tick = (): NodeId[] => {
    f.env.now += 500;
    f.detector.onTimer();
    return f.sent("ping").map(([to]) => to);
  };
  const round = (ticks: number): NodeId[] =>
    Array.from({ length: ticks }).flatMap(() => {
      const now = tick();
      for (const node of now) f.detector.heard(node);
      return now;
    });
  for (const node of many) f.detector.heard(node);
  // The allowed silence is one tick per linked peer.
  expect(round(many.length - 1)).toEqual([]);
  expect(round(many.length).sort()).toEqual(many);
  expect([tick().length, tick().length, tick().length]).toEqual([1, 9, 17]);
});

describe("light clients", () => {
  /** Connects a peer that announces its epoch and identifies itself as a light client. */
  function light(fixture: Fixture, node: NodeId): void {
    fixture.detector.onConnected(node);
    fixture.detector.onPong(node, 0, { kind: "pong", sequence: 1, epoch: 77 });
    fixture.detector.onLightHello(node);
  }

  test("are reachable, get no gossip or probes, and are pinged only after a long silence", () => {
    const fixture = new Fixture();
    light(fixture, peer);
    expect(fixture.detector.reachable(peer)).toBe(true);
    expect(fixture.detector.isLight(peer)).toBe(true);
    expect(fixture.detector.up()).toEqual([]);
    fixture.sent("ping");
    fixture.pass(14_000);
    expect(fixture.detector.reachable(peer)).toBe(true);
    let pings = 0;
    for (let i = 0; i < 10 && pings === 0; i++) {
      fixture.env.now += 500;
      fixture.detector.onTimer();
      pings += fixture.sent("ping").length;
    }
    expect(pings).toBe(1);
  });

  test("are forgotten when their link is lost, because they return under another id", () => {
    const fixture = new Fixture();
    for (let n = 10; n < 40; n++) {
      light(fixture, id(n));
      fixture.detector.onLost(id(n));
    }
    expect(fixture.detector.size).toBe(0);
    light(fixture, peer);
    fixture.detector.turnAway(peer);
    expect(fixture.env.effects).toContainEqual({ kind: "disconnect", peer });
    expect(fixture.detector.size).toBe(0);
  });

  test("are disconnected after one second if they exceed lightPeersMax", () => {
    const fixture = new Fixture();
    const nodes = Array.from({ length: defaultConfig.lightPeersMax + 1 }, (_, i) => id(100 + i));
    for (const node of nodes) light(fixture, node);
    const last = nodes.at(-1)!;
    expect(fixture.detector.reachable(last)).toBe(true);
    fixture.pass(2_000, nodes);
    expect(fixture.detector.reachable(last)).toBe(false);
    expect(fixture.detector.lights).toBe(defaultConfig.lightPeersMax);
    expect(nodes.slice(0, -1).every((node) => fixture.detector.reachable(node))).toBe(true);
  });

  test("do not count against linksMax", () => {
    const fixture = new Fixture();
    for (let n = 100; n < 100 + defaultConfig.lightPeersMax; n++) light(fixture, id(n));
    fixture.wanted = Array.from({ length: defaultConfig.linksMax }, (_, i) => id(1_000 + i));
    fixture.pass(1_000);
    const dialled = fixture.env.effects.filter((effect) => effect.kind === "connect");
    expect(new Set(dialled.map((effect) => effect.kind === "connect" && effect.peer)).size).toBe(
      defaultConfig.linksMax,
    );
  });
});

test("a link is closed if the peer uses a later epoch than this node announced", () => {
  f.up(peer);
  const told = f.epochSentTo(peer);
  f.detector.onPong(peer, told, { kind: "pong", sequence: 1, epoch: 77 });
  expect(f.detector.reachable(peer)).toBe(true);
  f.detector.onPong(peer, told + 1, { kind: "pong", sequence: 1, epoch: 77 });
  expect(f.env.effects).toContainEqual({ kind: "disconnect", peer });
});
