import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { WAITING_BYTES_MAX } from "./delay-line.ts";
import { FaultyTransport } from "./faulty-transport.ts";
import { decodeMessage, encodeMessage } from "../wire/codec.ts";
import { LeapingClock } from "./leaping-clock.ts";
import { MemoryHub, MemoryTransport } from "./memory-transport.ts";
import type { Transport, TransportHandlers } from "./ports.ts";
import { describeTransportContract } from "./testing/transport-contract.ts";
import { realClock } from "./testing/real-clock.ts";

const idOf = (name: string) => name.repeat(32) as NodeId;
const [ada, bob, cat] = [idOf("a"), idOf("b"), idOf("c")];
const prng = Prng.fromNumber(11);
const random = (bytes: number) => Uint8Array.from({ length: bytes }, () => prng.below(256));

describeTransportContract("in front of memory, without a fault", async () => {
  const hub = new MemoryHub();
  const make = (self: NodeId, fill: number) =>
    new FaultyTransport(
      new MemoryTransport(hub, {
        self,
        cluster: "shop",
        secret: new Uint8Array(32).fill(fill),
        clock: realClock,
        random,
      }),
      random,
      realClock,
      decodeMessage,
      () => undefined,
    );
  return {
    a: make(ada, 1),
    b: make(bob, 1),
    aId: ada,
    bId: bob,
    stranger: { transport: make(cat, 2), id: cat },
    cleanup: async () => {},
  };
});

/** A faulty transport that wraps a recording transport, on a virtual clock. */
function recorded(): {
  readonly faulty: FaultyTransport;
  readonly passed: NodeId[];
  readonly sent: number[];
  readonly received: number[];
  readonly ended: NodeId[];
  readonly behind: () => TransportHandlers;
  readonly clock: LeapingClock;
  readonly caught: string[];
} {
  const [passed, sent, received, ended]: [NodeId[], number[], number[], NodeId[]] = [[], [], [], []];
  let handlers: TransportHandlers | undefined;
  const clock = new LeapingClock();
  const behind: Transport = {
    open: (given: TransportHandlers) => {
      handlers = given;
      return Promise.resolve();
    },
    connect: () => undefined,
    disconnect: (peer) => void ended.push(peer),
    send: (peer, bytes) => {
      passed.push(peer);
      sent.push(bytes[0]!);
    },
    close: () => Promise.resolve(),
  };
  const caught: string[] = [];
  const faulty = new FaultyTransport(behind, random, clock, decodeMessage, ({ how }, { kind }) =>
    caught.push(`${how} ${kind}`),
  );
  void faulty.open({
    connected: () => undefined,
    lost: () => undefined,
    received: (_, bytes) => void received.push(bytes[0]!),
    refused: () => undefined,
  });
  return { faulty, passed, sent, received, ended, behind: () => handlers!, clock, caught };
}

test("messages to a muted peer are lost until it is no longer muted, and messages to others are not", () => {
  const { faulty, passed } = recorded();
  faulty.muted = [bob];
  faulty.send(bob, new Uint8Array(1), "foreground");
  faulty.send(cat, new Uint8Array(1), "foreground");
  expect(passed).toEqual([cat]);
  faulty.muted = [];
  faulty.send(bob, new Uint8Array(1), "background");
  expect(passed).toEqual([cat, bob]);
});

test("the configured fraction of messages is lost: none at 0 and all at 1,000", () => {
  for (const [perMille, least, most] of [
    [0, 10_000, 10_000],
    [250, 7_200, 7_800],
    [1_000, 0, 0],
  ] as const) {
    const { faulty, passed } = recorded();
    faulty.perMilleLost = perMille;
    for (let i = 0; i < 10_000; i++) faulty.send(bob, new Uint8Array(1), "foreground");
    expect(passed.length, `${perMille}`).toBeGreaterThanOrEqual(least);
    expect(passed.length, `${perMille}`).toBeLessThanOrEqual(most);
  }
});

test("however the latency changes, each message arrives once, in order, and never too early", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.record({ latencyMs: fc.constantFrom(0, 1, 30, 500), passMs: fc.nat(60), comes: fc.boolean() }), {
        maxLength: 25,
      }),
      async (turns) => {
        const { faulty, sent, received, behind, clock } = recorded();
        const due: { readonly list: number[]; readonly number: number; readonly at: number }[] = [];
        for (const [number, { latencyMs, passMs, comes }] of turns.entries()) {
          faulty.latencyMs = latencyMs;
          due.push({ list: comes ? received : sent, number, at: clock.now() + latencyMs });
          if (comes) behind().received(bob, new Uint8Array([number]));
          else faulty.send(bob, new Uint8Array([number]), "foreground");
          await clock.pass(passMs);
          for (const { list, number, at } of due)
            if (list.includes(number)) expect(clock.now()).toBeGreaterThanOrEqual(at);
        }
        await clock.pass(1_000);
        for (const list of [sent, received])
          expect(list).toEqual(due.filter((each) => each.list === list).map(({ number }) => number));
      },
    ),
    { numRuns: 60 },
  );
});

test("delayed messages are dropped when their link closes, and other links are unaffected", async () => {
  const { faulty, passed, received, behind, clock } = recorded();
  faulty.latencyMs = 100;
  for (const peer of [bob, cat, ada]) {
    faulty.send(peer, new Uint8Array(1), "foreground");
    faulty.send(peer, new Uint8Array(1), "background");
    behind().received(peer, new Uint8Array([peer === cat ? 2 : 1]));
  }
  behind().lost(bob, "silent");
  faulty.disconnect(ada);
  await clock.pass(200);
  expect(passed).toEqual([cat, cat]);
  expect(received).toEqual([2]);
});

test("a link that overflows the delay line is closed, and its queued messages are dropped", async () => {
  const { faulty, passed, ended, clock } = recorded();
  faulty.latencyMs = 100;
  const large = new Uint8Array(WAITING_BYTES_MAX / 4);
  for (let i = 0; i < 4; i++) faulty.send(bob, large, "background");
  expect(ended).toEqual([]);
  faulty.send(bob, large, "foreground");
  expect(ended).toEqual([bob]);
  await clock.pass(200);
  expect(passed).toEqual([]);
  faulty.send(bob, large, "foreground");
  await clock.pass(200);
  expect(passed).toEqual([bob]);
});

const pingOf = (sequence: number) => encodeMessage({ kind: "ping", sequence, epoch: 1 }, 1);
const pongOf = (sequence: number) => encodeMessage({ kind: "pong", sequence, epoch: 1 }, 1);

test("a one-shot fault drops, duplicates or delays only the next matching message", async () => {
  const { faulty, passed, clock, caught } = recorded();
  const fault = { to: bob, kind: "ping", byMs: 0 } as const;
  faulty.toCatch = [{ ...fault, how: "drop" }];
  faulty.send(bob, pongOf(1), "foreground");
  faulty.send(cat, pingOf(1), "foreground");
  expect([passed, caught]).toEqual([[bob, cat], []]);
  faulty.send(bob, pingOf(2), "foreground");
  expect([passed, caught]).toEqual([[bob, cat], ["drop ping"]]);
  faulty.send(bob, pingOf(3), "foreground");
  expect([passed.length, faulty.toCatch]).toEqual([3, []]);

  faulty.toCatch = [
    { ...fault, how: "duplicate" },
    { ...fault, how: "delay", byMs: 200 },
  ];
  faulty.send(bob, pingOf(4), "foreground");
  expect(passed.length).toBe(5);
  faulty.send(bob, pingOf(5), "foreground");
  faulty.send(bob, pingOf(6), "foreground");
  expect(passed.length).toBe(6);
  await clock.pass(199);
  expect(passed.length).toBe(6);
  await clock.pass(1);
  expect(passed.length).toBe(7);
  expect(caught.slice(1)).toEqual(["duplicate ping", "delay ping"]);
});

test("a message delayed by a one-shot fault is dropped when its link closes", async () => {
  const { faulty, passed, behind, clock } = recorded();
  faulty.toCatch = [{ to: bob, kind: "ping", how: "delay", byMs: 200 }];
  faulty.send(bob, pingOf(1), "foreground");
  behind().lost(bob, "silent");
  await clock.pass(500);
  expect(passed).toEqual([]);
});

test.each([
  { borrowsBytes: false, latencyMs: 0 },
  { borrowsBytes: true, latencyMs: 30 },
])("a message that outlives `send` is copied to its own buffer: %o", async ({ borrowsBytes, latencyMs }) => {
  const clock = new LeapingClock();
  const kept: Uint8Array[] = [];
  const behind: Partial<Transport> = { borrowsBytes, send: (_, bytes) => void kept.push(bytes) };
  const faulty = new FaultyTransport(behind as Transport, random, clock, decodeMessage, () => undefined);
  faulty.latencyMs = latencyMs;
  const lent = Uint8Array.of(1, 2, 3);
  faulty.send(bob, lent.subarray(1), "foreground");
  lent.fill(0);
  await clock.pass(50);
  expect(kept.map(({ buffer }) => [...new Uint8Array(buffer)])).toEqual([[2, 3]]);
});
