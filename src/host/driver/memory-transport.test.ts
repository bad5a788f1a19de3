import { describe, expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import { OversizedError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { QUEUE_BYTES_MAX } from "../wire/frame.ts";
import { LARGE_MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { ANSWER_MS_MAX, HANDSHAKE_MS_MAX, PING_AFTER_MS } from "../wire/link.ts";
import { MemoryHub, MemoryTransport } from "./memory-transport.ts";
import type { TransportHandlers } from "./ports.ts";
import { describeTransportContract } from "./testing/transport-contract.ts";
import { ManualClock } from "./testing/manual-clock.ts";
import { realClock } from "./testing/real-clock.ts";

const idOf = (name: string) => name.repeat(32) as NodeId;
const [ada, bob, cat] = [idOf("a"), idOf("b"), idOf("c")];
const filled = (byte: number) => new Uint8Array(32).fill(byte);
const prng = Prng.fromNumber(7);
const random = (bytes: number) => Uint8Array.from({ length: bytes }, () => prng.uint32());

describeTransportContract("memory", async () => {
  const hub = new MemoryHub();
  const make = (self: NodeId, secret: Uint8Array) =>
    new MemoryTransport(hub, { self, cluster: "shop", secret, clock: realClock, random });
  return {
    a: make(ada, filled(1)),
    b: make(bob, filled(1)),
    aId: ada,
    bId: bob,
    stranger: { transport: make(cat, filled(2)), id: cat },
    cleanup: async () => {},
  };
});

describeTransportContract("memory, each delivery 1 ms later", async () => {
  const hub = new MemoryHub((task) => void realClock.after(1, task));
  const make = (self: NodeId, secret: Uint8Array) =>
    new MemoryTransport(hub, { self, cluster: "shop", secret, clock: realClock, random });
  // Here the node with the lower id accepts the connection; in the suite above, it dials.
  return {
    a: make(bob, filled(1)),
    b: make(ada, filled(1)),
    aId: bob,
    bId: ada,
    stranger: { transport: make(cat, filled(2)), id: cat },
    cleanup: async () => {},
  };
});

/** A hub and a clock that advance only when the test says so. */
class HandCranked {
  readonly #tasks: (() => void)[] = [];
  readonly hub = new MemoryHub((task) => this.#tasks.push(task));
  readonly clock = new ManualClock();

  run(): void {
    for (let task = this.#tasks.shift(); task !== undefined; task = this.#tasks.shift()) task();
  }

  /** Deliveries take no time. Timers fire in order. */
  pass(ms: number): void {
    this.clock.advance(ms, () => this.run());
  }

  /** Adds a member that reports its events as lines of text. */
  async join(self: NodeId): Promise<{ transport: MemoryTransport; log: string[]; errors: Error[] }> {
    const log: string[] = [];
    const errors: Error[] = [];
    const transport = new MemoryTransport(this.hub, {
      self,
      cluster: "shop",
      secret: filled(1),
      clock: this.clock,
      random,
    });
    const handlers: TransportHandlers = {
      connected: (peer, link) => log.push(`connected ${peer[0]} ${link.kind}`),
      lost: (peer, reason) => log.push(`lost ${peer[0]}: ${reason}`),
      received: (peer, bytes) => log.push(`received ${peer[0]}: ${bytes.join(" ")}`),
      refused: (error) => errors.push(error),
    };
    await transport.open(handlers);
    return { transport, log, errors };
  }
}

describe("step by step", () => {
  test("send, connect and disconnect call no handler before they return", async () => {
    const world = new HandCranked();
    const [a, b] = [await world.join(ada), await world.join(bob)];
    a.transport.connect(bob);
    expect([...a.log, ...b.log]).toEqual([]);
    world.run();
    expect([a.log, b.log]).toEqual([["connected b memory"], ["connected a memory"]]);
    a.transport.send(bob, new Uint8Array([1, 2]), "foreground");
    expect(b.log).toHaveLength(1);
    world.run();
    expect(b.log.at(-1)).toBe("received a: 1 2");
    a.transport.disconnect(bob);
    a.transport.connect(bob);
    expect(a.log).toHaveLength(1);
    world.run();
    expect(a.log).toEqual(["connected b memory", "lost b: disconnected", "connected b memory"]);
    expect(b.log.slice(2)).toEqual(["lost a: goodbye: disconnected", "connected a memory"]);
  });

  test("an idle link stays up, and a closed link leaves no timer behind", async () => {
    const world = new HandCranked();
    const [a, b] = [await world.join(ada), await world.join(bob)];
    a.transport.connect(bob);
    world.pass(60_000);
    expect([a.log.length, b.log.length]).toEqual([1, 1]);
    expect(world.clock.pending).toBe(2);
    a.transport.disconnect(bob);
    world.run();
    expect(world.clock.pending).toBe(0);
  });

  test("a short partition delays messages, a long one closes the link, and a new link then works", async () => {
    const world = new HandCranked();
    const [a, b] = [await world.join(ada), await world.join(bob)];
    a.transport.connect(bob);
    world.run();
    world.hub.cut(bob, ada);
    a.transport.send(bob, new Uint8Array([1]), "foreground");
    world.pass(2_000);
    expect(b.log).toHaveLength(1);
    world.hub.heal();
    world.run();
    expect(b.log.at(-1)).toBe("received a: 1");

    world.hub.cut(ada, bob);
    a.transport.send(bob, new Uint8Array([2]), "foreground");
    world.pass(PING_AFTER_MS + ANSWER_MS_MAX);
    expect(a.log.at(-1)).toBe("lost b: silent");
    expect(b.log.at(-1)).toBe("lost a: silent");
    a.transport.connect(bob);
    world.pass(HANDSHAKE_MS_MAX);
    b.transport.connect(ada);
    world.hub.heal();
    world.run();
    expect(a.log.slice(1)).toEqual(["lost b: silent", "connected b memory"]);
    expect(b.log.slice(1)).toEqual(["received a: 1", "lost a: silent", "connected a memory"]);
  });

  test("a network partition between two nodes does not affect a third", async () => {
    const world = new HandCranked();
    const [a, b, c] = [await world.join(ada), await world.join(bob), await world.join(cat)];
    world.hub.cut(ada, bob);
    for (const peer of [bob, cat]) a.transport.connect(peer);
    b.transport.connect(cat);
    world.pass(HANDSHAKE_MS_MAX);
    expect(a.log).toEqual(["connected c memory"]);
    expect(b.log).toEqual(["connected c memory"]);
    expect(c.log.toSorted()).toEqual(["connected a memory", "connected b memory"]);
  });

  test("dialling an absent node or oneself fails immediately and can be repeated", async () => {
    const world = new HandCranked();
    const a = await world.join(ada);
    a.transport.connect(ada);
    a.transport.connect(bob);
    world.run();
    expect(world.clock.pending).toBe(0);
    await world.join(bob);
    a.transport.connect(bob);
    world.run();
    expect(a.log).toEqual(["connected b memory"]);
  });

  test("an oversized message is rejected with an OversizedError, and the link stays up", async () => {
    const world = new HandCranked();
    const [a, b] = [await world.join(ada), await world.join(bob)];
    a.transport.connect(bob);
    world.run();
    a.transport.send(bob, new Uint8Array(LARGE_MESSAGE_BYTES_MAX + 1), "foreground");
    a.transport.send(bob, new Uint8Array([1]), "foreground");
    world.run();
    expect(a.errors).toEqual([expect.any(OversizedError)]);
    expect(b.log.at(-1)).toBe("received a: 1");
  });

  test("frames that waited for a full channel are sent as soon as it drains", async () => {
    const world = new HandCranked();
    const [a, b] = [await world.join(ada), await world.join(bob)];
    a.transport.connect(bob);
    world.run();
    a.transport.send(bob, new Uint8Array(300_000), "background");
    a.transport.send(bob, new Uint8Array([5]), "background");
    world.run();
    expect(b.log.filter((line) => line.startsWith("received"))).toHaveLength(2);
  });

  test("a link is closed when its send queue overflows because the peer does not read", async () => {
    const world = new HandCranked();
    const [a] = [await world.join(ada), await world.join(bob)];
    a.transport.connect(bob);
    world.run();
    world.hub.cut(ada, bob);
    const message = new Uint8Array(1_000_000);
    for (let bytes = 0; bytes <= QUEUE_BYTES_MAX.background; bytes += message.length)
      a.transport.send(bob, message, "background");
    world.run();
    expect(a.log).toEqual(["connected b memory", "lost b: the background queue is full"]);
  });

  test("a node that vanishes and restarts is reconnected immediately", async () => {
    const world = new HandCranked();
    const [a, b] = [await world.join(ada), await world.join(bob)];
    b.transport.connect(ada);
    world.run();
    // The partition holds back its goodbye until the node has restarted.
    world.hub.cut(ada, bob);
    await b.transport.close();
    world.run();
    const again = await world.join(bob);
    world.hub.heal();
    again.transport.connect(ada);
    world.run();
    expect(a.log).toEqual(["connected b memory", "lost b: goodbye: closed", "connected b memory"]);
    expect(again.log).toEqual(["connected a memory"]);
  });
});
