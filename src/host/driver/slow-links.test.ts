import { describe, expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { LinkProgress } from "../../core/dynamo/protocol/link-progress.ts";
import { LeapingClock } from "./leaping-clock.ts";
import type { LineSpeed } from "./memory-line.ts";
import { MemoryHub, MemoryTransport } from "./memory-transport.ts";

const SLOW = { kbps: 1_000, latencyMs: 100 };
const BAD = { kbps: 1_000, latencyMs: 300 };
const CRAWLING = { kbps: 100, latencyMs: 100 };

/** A device on a slow line, linked to peers on fast ones. Everything runs synchronously, in virtual time. */
class World extends LeapingClock {
  readonly hub = new MemoryHub((task) => void this.after(0, task));
  readonly lost: string[] = [];
  readonly device = this.#add(0);
  readonly peers;
  readonly line;

  constructor(speed: LineSpeed, peers = 1) {
    super();
    this.line = this.hub.throttle(this.device.id, speed, this);
    this.peers = Array.from({ length: peers }, (_, i) => this.#add(i + 1));
    for (const { id } of this.peers) this.device.transport.connect(id);
    this.run(3_000);
  }

  run(ms: number): void {
    const until = this.time + ms;
    while (this.leap(until));
  }

  /** Returns how long it took until `isDone`. No link may be lost meanwhile. */
  until(isDone: () => boolean): number {
    const start = this.time;
    while (!isDone() && this.lost.length === 0 && this.leap(start + 200_000));
    expect(this.lost).toEqual([]);
    expect(isDone()).toBe(true);
    return this.time - start;
  }

  #add(n: number) {
    const id = String(n).repeat(32) as NodeId;
    const prng = Prng.fromNumber(n);
    const random = (length: number) => Uint8Array.from({ length }, () => prng.uint32());
    const options = { self: id, cluster: "shop", secret: new Uint8Array(32), clock: this, random };
    const transport = new MemoryTransport(this.hub, options);
    const [got, reports] = [[] as number[], [] as LinkProgress[]];
    void transport.open({
      connected: () => undefined,
      lost: (_, reason) => void this.lost.push(reason),
      refused: (error) => void this.lost.push(error.message),
      received: (_, bytes) => void got.push(bytes.length),
      progressed: (_, progress) => void reports.push(progress),
    });
    const send = (
      to: { id: NodeId },
      length: number,
      lane = "foreground" as "foreground" | "background",
      stream?: string,
    ) => transport.send(to.id, new Uint8Array(length), lane, stream);
    return { id, transport, got, reports, send };
  }
}

const lineMs = (bytes: number, { kbps }: { kbps: number }) => (bytes * 8) / kbps;

describe("a transfer fills the line, and loses no link", () => {
  test.each([
    [CRAWLING, 200_000, "foreground", 1.1],
    [SLOW, 1_000_000, "foreground", 1.1],
    [BAD, 1_000_000, "background", 1.15],
    [{ kbps: 1_000, latencyMs: 1_200 }, 2_000_000, "foreground", 1.7],
    [{ kbps: 10_000, latencyMs: 300 }, 8_000_000, "foreground", 1.3],
    [{ kbps: 10_000, latencyMs: 300 }, 8_000_000, "background", 1.3],
  ] as const)("%o, %i bytes in the %s", (speed, bytes, lane, slack) => {
    const world = new World(speed);
    const peer = world.peers[0]!;
    world.device.send(peer, bytes, lane);
    expect(world.until(() => peer.got.length === 1) / lineMs(bytes, speed)).toBeLessThan(slack);
    expect(world.line.up.bytes).toBeLessThan(1.03 * bytes);
    expect(world.line.down.bytes).toBeLessThan(0.03 * bytes);
  });

  test("on a line that was fast a moment ago", () => {
    const world = new World({});
    const peer = world.peers[0]!;
    world.device.send(peer, 2_000_000);
    world.run(1_500);
    world.line.speed = BAD;
    world.device.send(peer, 1_000_000);
    world.run(2_000);
    world.device.send(peer, 1);
    const smallMs = world.until(() => peer.got.includes(1));
    expect(smallMs).toBeLessThan(700);
    expect(2_000 + smallMs + world.until(() => peer.got.length === 3)).toBeLessThan(1.2 * lineMs(1_000_000, BAD));
  });

  test("on a line whose delay has grown to a second", () => {
    const world = new World({});
    const peer = world.peers[0]!;
    const speed = (world.line.speed = { kbps: 200, latencyMs: 1_000 });
    world.device.send(peer, 1);
    world.run(3_000);
    world.device.send(peer, 500_000, "background");
    expect(world.until(() => peer.got.length === 2)).toBeLessThan(1.2 * lineMs(500_000, speed));
  });

  test("or recovers, if the delay grows in the middle of it", () => {
    const world = new World(SLOW);
    const peer = world.peers[0]!;
    world.device.send(peer, 1_000_000);
    world.run(2_000);
    world.line.speed = { ...SLOW, latencyMs: 1_000 };
    expect(world.until(() => peer.got.length === 1)).toBeLessThan(40_000);
  });

  test.each(["up", "down", "both"])("four links share 100 kbit: %s", (way) => {
    const world = new World(CRAWLING, 4);
    const { device, peers } = world;
    for (const peer of peers) {
      if (way !== "down") device.send(peer, 100_000);
      if (way !== "up") peer.send(device, 100_000);
    }
    const arrived = () => [device, ...peers].flatMap(({ got }) => got).length;
    const ms = world.until(() => arrived() === (way === "both" ? 8 : 4));
    expect(ms / lineMs(400_000, CRAWLING)).toBeLessThan(way === "both" ? 1.5 : 1.1);
  });

  test("when both ends are slow, and TCP stalls for three seconds at a time", () => {
    const world = new World(BAD);
    const peer = world.peers[0]!;
    world.hub.throttle(peer.id, CRAWLING, world);
    world.device.send(peer, 200_000);
    for (let stalls = 0; stalls < 3; stalls++) {
      world.run(3_000);
      world.hub.cut(world.device.id, peer.id);
      world.run(3_600);
      world.hub.heal();
    }
    world.until(() => peer.got.length === 1);
  });
});

test("a link that dies during a transfer is closed as silent at both ends", () => {
  const world = new World(SLOW);
  const peer = world.peers[0]!;
  world.device.send(peer, 1_000_000);
  world.run(2_000);
  world.hub.cut(world.device.id, peer.id);
  world.run(10_000);
  expect(world.lost).toEqual(["silent", "silent"]);
});

test("small messages overtake an upload, on its link and on another, unless they are of its stream", () => {
  const world = new World(SLOW, 2);
  const { device, peers } = world;
  device.send(peers[0]!, 1_000_000, "foreground", "file");
  device.send(peers[0]!, 7, "foreground", "file");
  for (let size = 100; size < 104; size++)
    for (const peer of peers) {
      world.run(300);
      device.send(peer, size, size % 2 === 0 ? "foreground" : "background", "note");
      expect(world.until(() => peer.got.includes(size))).toBeLessThan(600);
    }
  world.until(() => peers[0]!.got.length === 6);
  expect(peers[0]!.got).toEqual([100, 101, 102, 103, 1_000_000, 7]);
});

test("a link does not mistake the queue of another for a long path", () => {
  const world = new World(CRAWLING, 2);
  for (const peer of world.peers) peer.send(world.device, 500_000, "background");
  for (let size = 1; size <= 5; size++) {
    world.run(8_000);
    world.peers[0]!.send(world.device, size);
    expect(world.until(() => world.device.got.includes(size))).toBeLessThan(1_200);
  }
});

test("no lane starves another", () => {
  const world = new World(SLOW);
  const peer = world.peers[0]!;
  for (let i = 0; i < 5; i++) world.device.send(peer, 140_000);
  for (let i = 0; i < 100; i++) world.device.send(peer, 10_000);
  for (let i = 0; i < 100; i++) world.device.send(peer, 10_001, "background");
  for (let i = 0; i < 2_000; i++) world.device.send(peer, 1_000);
  world.run(16_000);
  const share = (size: number) => (peer.got.filter((each) => each === size).length * size) / 2_000_000;
  expect(share(1_000)).toBeGreaterThan(0.4);
  expect(share(10_000)).toBeGreaterThan(0.25);
  for (const size of [140_000, 10_001]) expect(share(size)).toBeGreaterThan(0.06);
});

test("both ends report progress while a backlog moves, and only then", () => {
  const world = new World(BAD);
  const { device } = world;
  const peer = world.peers[0]!;
  for (let i = 0; i < 5; i++) {
    device.send(peer, 500);
    world.run(700);
  }
  expect([device.reports, peer.reports]).toEqual([[], []]);
  // Each of these fits into a frame, so only the sender can tell that more is coming.
  for (let i = 0; i < 500; i++) device.send(peer, 1_000, "background");
  world.run(3_000);
  expect(device.reports.at(-1)).toEqual({ sending: ["background"], receiving: [] });
  expect(peer.reports.at(-1)).toEqual({ sending: [], receiving: ["background"] });
  for (const { reports } of [device, peer])
    expect(reports.length).toSatisfy((count: number) => count >= 7 && count <= 12);
  world.run(3_000);
  const counts = () => [device.reports.length, peer.reports.length, world.line.up.bytes, world.line.down.bytes];
  const before = counts();
  world.run(20_000);
  expect(counts()).toEqual(before);
});
