/**
 * Tests that every transport must pass, in Node and in the browser. No test sleeps: each waits for a condition, and
 * fails if it is not met in time.
 */

import { expect, test, vi } from "vitest";
import type { Lane } from "../../../core/dynamo/protocol/effect.ts";
import { bytesEqual, utf8Encode } from "../../../base/bytes.ts";
import { WrongSecretError } from "../../../base/errors.ts";
import type { NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { LinkInfo, Transport, TransportHandlers } from "../ports.ts";

/** Two transports that can reach each other, and a third one that does not belong to the cluster. None is open yet. */
export interface TransportPair {
  readonly a: Transport;
  readonly b: Transport;
  readonly aId: NodeId;
  readonly bId: NodeId;
  /** Uses the same cluster name and another secret. */
  readonly stranger: { readonly transport: Transport; readonly id: NodeId };
  /** Called after the suite has closed the transports. */
  cleanup(): Promise<void>;
}

/** How long a test waits for a condition. The deadline is generous, because only failing tests wait that long. */
const DEADLINE_MS = 20_000;

/** Registers the suite. `make` is called for each test. */
export function describeTransportContract(name: string, make: () => Promise<TransportPair>): void {
  const check = (what: string, body: (world: World) => Promise<void>): void =>
    test(`${name}: ${what}`, async () => {
      const pair = await make();
      const world = new World(pair);
      for (const { transport, handlers } of world.ends) await transport.open(handlers);
      try {
        await body(world);
      } finally {
        for (const { transport } of world.ends) await transport.close();
        await pair.cleanup();
      }
      for (const end of world.ends) end.checkLog();
    });

  check("a link comes up at both ends, exactly once", async (world) => {
    await world.connect();
    await world.exchange("hello");
    for (const end of [world.a, world.b]) expect(end.count("connected"), "times connected").toBe(1);
    expect(world.a.log[0]?.peer, "the peer that a met").toBe(world.b.id);
    expect(world.b.log[0]?.peer, "the peer that b met").toBe(world.a.id);
  });

  check("connect is idempotent, also when both sides call it at once", async (world) => {
    world.a.transport.connect(world.b.id);
    world.b.transport.connect(world.a.id);
    world.a.transport.connect(world.b.id);
    await world.until("a link", () => world.a.isUp(world.b) && world.b.isUp(world.a));
    world.a.transport.connect(world.b.id);
    world.b.transport.connect(world.a.id);
    await world.exchange("one");
    await world.exchange("two");
    for (const end of [world.a, world.b]) expect(end.count("connected"), "times connected").toBe(1);
    for (const end of [world.a, world.b]) expect(end.count("lost"), "times lost").toBe(0);
  });

  for (const lane of ["foreground", "background"] as const)
    check(`messages of all sizes arrive whole and in order in the ${lane} lane, both ways at once`, async (world) => {
      await world.connect();
      const sizes = [0, 1, 16_383, 16_384, 16_385, 65_535, 65_536, 65_537, 1_048_576, 2, 0];
      const sent = sizes.map((size, i) => pattern(size, i));
      for (const bytes of sent) {
        world.a.send(world.b, bytes, lane, "one stream");
        world.b.send(world.a, bytes, lane, "one stream");
      }
      for (const end of [world.a, world.b])
        await world.until(`${sizes.length} messages`, () => end.received.length >= sizes.length);
      for (const end of [world.a, world.b]) sameMessages(end.received, sent);
    });

  check("two thousand small messages of one turn arrive in order", async (world) => {
    await world.connect();
    const sent = Array.from({ length: 2_000 }, (_, i) => pattern(20 + (i % 50), i));
    for (const bytes of sent) world.a.send(world.b, bytes, "foreground");
    await world.until("2,000 messages", () => world.b.received.length >= sent.length);
    sameMessages(world.b.received, sent);
  });

  check("a transport that borrows bytes is done with them when `send` returns", async (world) => {
    await world.connect();
    const sent = [9, 900, 4_096, 4_096, 4_096, 4_096, 20_000, 70_000, 9].map((size, i) => pattern(size, i));
    for (const bytes of sent) {
      const lent = bytes.slice();
      world.a.send(world.b, lent, "foreground", "one stream");
      if (world.a.transport.borrowsBytes === true) lent.fill(0);
    }
    await world.until("all messages", () => world.b.received.length >= sent.length);
    sameMessages(world.b.received, sent);
  });

  check("a foreground message overtakes a bulk transfer", async (world) => {
    await world.connect();
    const bulk = 64;
    const marker = utf8Encode("please hurry");
    let hurried = false;
    world.b.onReceived = () => {
      if (hurried) return;
      hurried = true;
      world.a.send(world.b, marker, "foreground");
    };
    for (let i = 0; i < bulk; i++) world.a.send(world.b, pattern(65_536, i), "background");
    await world.until("all messages", () => world.b.received.length >= bulk + 1);
    const place = world.b.received.findIndex((bytes) => bytesEqual(bytes, marker));
    expect(place, `place of the foreground message among ${bulk}`).toBeGreaterThan(0);
    expect(place).toBeLessThanOrEqual(bulk / 2);
    sameMessages(
      world.b.received.filter((_, i) => i !== place),
      Array.from({ length: bulk }, (_, i) => pattern(65_536, i)),
    );
  });

  check("a message without a link is dropped silently", async (world) => {
    world.a.send(world.b, utf8Encode("nobody hears this"), "foreground");
    await world.connect();
    await world.exchange("this is heard");
    for (const end of [world.a, world.b]) expect(end.received.length, "messages").toBe(1);
    expect(world.a.count("refused"), "refusals").toBe(0);
  });

  check(
    "disconnect: both ends lose the link once, nothing of it arrives later, and a new link works",
    async (world) => {
      await world.connect();
      let dropped = false;
      world.b.onReceived = () => {
        if (dropped) return;
        dropped = true;
        world.a.transport.disconnect(world.b.id);
      };
      for (let i = 0; i < 32; i++) world.a.send(world.b, pattern(65_536, i), "background");
      await world.until("both lost it", () => world.a.count("lost") > 0 && world.b.count("lost") > 0);
      for (const end of [world.a, world.b]) expect(end.count("lost"), "times lost").toBe(1);

      const before = world.b.received.length;
      await world.connect();
      await world.exchange("a new link");
      expect(world.b.received.length, "messages at b").toBe(before + 1);
      expect(world.a.received.length, "messages at a").toBe(1);
      for (const end of [world.a, world.b]) expect(end.count("connected"), "times connected").toBe(2);
      for (const end of [world.a, world.b]) expect(end.count("lost"), "times lost").toBe(1);
    },
  );

  check("a side that closes the link while it reads gets no further messages", async (world) => {
    await world.connect();
    world.b.onReceived = () => world.b.transport.disconnect(world.a.id);
    for (let i = 0; i < 100; i++) world.a.send(world.b, pattern(100, i), "foreground");
    await world.until("both lost it", () => world.a.count("lost") > 0 && world.b.count("lost") > 0);
    world.b.onReceived = () => undefined;
    await world.connect();
    await world.exchange("a new link");
    expect(world.b.received.length, "messages at b").toBe(2);
  });

  check("disconnect without a link does nothing", async (world) => {
    world.a.transport.disconnect(world.b.id);
    await world.connect();
    await world.exchange("still works");
    expect(world.a.count("lost"), "times lost").toBe(0);
  });

  check("close: the other side loses the link, and closing again does nothing", async (world) => {
    await world.connect();
    await world.a.transport.close();
    await world.until("b lost it", () => world.b.count("lost") > 0);
    await world.a.transport.close();
    world.a.send(world.b, utf8Encode("too late"), "foreground");
    for (const end of [world.a, world.b]) expect(end.count("lost"), "times lost").toBe(1);
    expect(world.b.received.length, "messages at b").toBe(0);
  });

  check("with a wrong secret, both ends report a WrongSecretError and no link comes up", async (world) => {
    const { a, stranger } = world;
    stranger.transport.connect(a.id);
    await world.until("both refused", () => a.count("refused") > 0 && stranger.count("refused") > 0);
    for (const end of [a, stranger]) {
      expect(end.log.find(({ kind }) => kind === "refused")?.error).toBeInstanceOf(WrongSecretError);
      expect(end.count("connected"), "times connected").toBe(0);
    }
    await world.connect();
    await world.exchange("members are not disturbed");
  });
}

/** What a transport has reported. */
interface Entry {
  readonly kind: keyof TransportHandlers;
  readonly peer: NodeId | undefined;
  readonly link?: LinkInfo;
  readonly error?: Error;
}

/** One transport, and everything that it has reported. */
class End {
  readonly id: NodeId;
  readonly transport: Transport;
  readonly log: Entry[] = [];
  /** The messages in the log. */
  readonly received: Uint8Array[] = [];
  onReceived: () => void = () => undefined;

  constructor(id: NodeId, transport: Transport) {
    this.id = id;
    this.transport = transport;
  }

  readonly handlers: TransportHandlers = {
    connected: (peer, link) => void this.log.push({ kind: "connected", peer, link }),
    lost: (peer) => void this.log.push({ kind: "lost", peer }),
    refused: (error, peer) => void this.log.push({ kind: "refused", peer, error }),
    received: (peer, bytes) => {
      this.received.push(bytes);
      this.log.push({ kind: "received", peer });
      this.onReceived();
    },
  };

  send(to: End, bytes: Uint8Array, lane: Lane, stream?: string): void {
    this.transport.send(to.id, bytes, lane, stream);
  }

  count(kind: Entry["kind"]): number {
    return this.log.filter((entry) => entry.kind === kind).length;
  }

  isUp({ id }: End): boolean {
    const last = this.log.findLast(({ kind, peer }) => (kind === "connected" || kind === "lost") && peer === id);
    return last?.kind === "connected";
  }

  get story(): string {
    const last = this.log.slice(-10).map(({ kind }) => kind);
    return `${this.id.slice(0, 6)}: ${last.join(", ") || "nothing"}`;
  }

  /** For each peer, `connected`, messages and `lost` must alternate in this order. At the end, no link is up. */
  checkLog(): void {
    const up = new Set<NodeId | undefined>();
    for (const { kind, peer } of this.log) {
      if (kind === "refused") continue;
      expect(up.has(peer), `${kind} came out of order (${this.story})`).toBe(kind !== "connected");
      if (kind === "connected") up.add(peer);
      if (kind === "lost") up.delete(peer);
    }
    expect(up.size, "links that were never reported lost").toBe(0);
  }
}

/** The transports of one test. */
class World {
  readonly a: End;
  readonly b: End;
  readonly stranger: End;
  readonly ends: readonly End[];

  constructor({ a, b, aId, bId, stranger }: TransportPair) {
    this.a = new End(aId, a);
    this.b = new End(bId, b);
    this.stranger = new End(stranger.id, stranger.transport);
    this.ends = [this.a, this.b, this.stranger];
  }

  async until(what: string, condition: () => boolean): Promise<void> {
    const look = (): void => {
      if (!condition())
        throw new Error(`timed out waiting for: ${what} (${this.ends.map(({ story }) => story).join("; ")})`);
    };
    await vi.waitFor(look, { timeout: DEADLINE_MS, interval: 1 });
  }

  /** Makes a link between a and b. */
  async connect(): Promise<void> {
    this.a.transport.connect(this.b.id);
    await this.until("a link between a and b", () => this.a.isUp(this.b) && this.b.isUp(this.a));
  }

  /** Sends the same message both ways. When it arrives, all earlier messages of its lane have arrived too. */
  async exchange(message: string): Promise<void> {
    const bytes = utf8Encode(message);
    this.a.send(this.b, bytes, "foreground");
    this.b.send(this.a, bytes, "foreground");
    const has = (end: End): boolean => end.received.some((received) => bytesEqual(received, bytes));
    await this.until(`"${message}" both ways`, () => has(this.a) && has(this.b));
  }
}

/** Bytes that depend on the length and the seed, so that a swapped or shifted message is noticed. */
function pattern(length: number, seed: number): Uint8Array {
  return Uint8Array.from({ length }, (_, i) => (i * 31 + (i >> 8) * 7 + seed * 13) & 0xff);
}

function sameMessages(received: readonly Uint8Array[], sent: readonly Uint8Array[]): void {
  expect(received.length, "messages").toBe(sent.length);
  for (const [i, bytes] of received.entries())
    expect(bytesEqual(bytes, sent[i]!), `message ${i} (${bytes.length} bytes) is what was sent`).toBe(true);
}
