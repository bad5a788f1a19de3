import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import { sample } from "../../base/testing/sample.ts";
import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import { MalformedMessageError, OversizedError, ProtocolVersionError, WrongSecretError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { controlFrame, FRAME_BYTES_MIN, FRAME_KIND, NO_NOTES, QUEUE_BYTES_MAX, WINDOW_BYTES } from "./frame.ts";
import { LARGE_MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import {
  BACKGROUND_WATER_BYTES,
  HANDSHAKE_MS_MAX,
  HIGH_WATER_BYTES,
  LATE_AFTER_MS,
  Link,
  type LinkEvent,
  type LinkOptions,
  ANSWER_MS_MAX,
  PING_AFTER_MS,
  QUIET_MS,
  SILENT_AFTER_MS,
  UNFINISHED_MS_MAX,
} from "./link.ts";
import { FIRST_WINDOW_BYTES } from "./send-window.ts";

const ada = "a".repeat(32) as NodeId;
const bob = "b".repeat(32) as NodeId;
const filled = (byte: number) => new Uint8Array(32).fill(byte);
const bound = { a: { local: filled(10), remote: filled(11) }, b: { local: filled(11), remote: filled(10) } };

function linkA(given: Partial<LinkOptions> = {}): Link {
  return new Link({
    self: ada,
    peer: bob,
    cluster: "shop",
    secret: filled(42),
    role: "initiator",
    nonce: filled(1),
    binding: bound.a,
    frameBytesMax: 65_536,
    now: 0,
    ...given,
  });
}

function linkB(given: Partial<LinkOptions> = {}): Link {
  return linkA({ self: bob, peer: undefined, role: "responder", nonce: filled(2), binding: bound.b, ...given });
}

type Closed = Extract<LinkEvent, { kind: "closed" }>;

/** One end: its link, the events that it reported, and its frames that are still in the channel. */
class End {
  readonly link: Link;
  readonly events: LinkEvent[] = [];
  readonly channel: Uint8Array[] = [];

  constructor(link: Link) {
    this.link = link;
  }

  get bufferedBytes(): number {
    return this.channel.reduce((sum, frame) => sum + frame.length, 0);
  }

  get messages(): Uint8Array[] {
    return this.events.flatMap((event) => (event.kind === "message" ? [event.bytes] : []));
  }

  get closed(): Closed | undefined {
    return this.events.find((event) => event.kind === "closed");
  }

  poll(now = 0, bufferedBytes = this.bufferedBytes): Uint8Array[] {
    const frames = this.link.poll(now, bufferedBytes);
    this.channel.push(...frames);
    return frames;
  }

  /** The channel delivers the next frame to the other side. */
  deliver(to: End, now = 0): boolean {
    const frame = this.channel.shift();
    if (frame === undefined) return false;
    to.events.push(...to.link.receive(frame, now));
    return true;
  }
}

/** Delivers frames until neither side has anything to send. */
function settle(a: End, b: End, now = 0): void {
  for (;;) {
    a.poll(now);
    b.poll(now);
    const fromA = a.deliver(b, now);
    const fromB = b.deliver(a, now);
    if (!fromA && !fromB) return;
  }
}

function pair(a: Partial<LinkOptions> = {}, b: Partial<LinkOptions> = {}): { a: End; b: End } {
  const ends = { a: new End(linkA(a)), b: new End(linkB(b)) };
  settle(ends.a, ends.b);
  return ends;
}

function upPair(sealed = false): { a: End; b: End } {
  const { a, b } = sealed ? pair({ binding: undefined }, { binding: undefined }) : pair();
  expect(a.events).toEqual([{ kind: "up", peer: bob }]);
  expect(b.events).toEqual([{ kind: "up", peer: ada }]);
  return { a, b };
}

/** A pair that has measured a fast line, so that the send window holds nothing back. */
function fastPair(): { a: End; b: End } {
  const { a, b } = upPair();
  a.link.send(new Uint8Array(2_000_000), "foreground");
  settle(a, b);
  b.events.length = 0;
  return { a, b };
}

describe("establishing a link", () => {
  test("each end comes up once, and only after the other's proof", () => {
    const [a, b] = [new End(linkA()), new End(linkB())];
    expect(b.link.peer).toBeUndefined();
    expect(a.link.send(filled(1), "foreground")).toBe(false);
    a.poll();
    b.poll();
    a.deliver(b);
    expect(b.link.state).toBe("proving");
    expect(b.events).toEqual([]);
    settle(a, b);
    expect([a.link.state, b.link.state]).toEqual(["up", "up"]);
    expect([a.events.length, b.events.length]).toEqual([1, 1]);
    expect(b.link.peer).toBe(ada);
  });

  test("messages can follow in the same turn", () => {
    const [a, b] = [new End(linkA()), new End(linkB())];
    b.poll();
    a.poll();
    a.deliver(b);
    b.poll();
    while (b.deliver(a));
    expect(a.link.state).toBe("up");
    expect(a.link.send(filled(7), "foreground")).toBe(true);
    settle(a, b);
    expect(b.messages).toEqual([filled(7)]);
  });

  test.each([
    ["a wrong secret", { secret: filled(9) }, WrongSecretError],
    ["another cluster", { cluster: "other" }, WrongSecretError],
    ["a server in the middle", { binding: { local: filled(11), remote: filled(99) } }, WrongSecretError],
    ["other versions", { protocol: 9 }, ProtocolVersionError],
  ])("%s is reported at both ends, and nothing is delivered", (_, given, kind) => {
    const { a, b } = pair({}, given);
    for (const end of [a, b]) {
      expect(end.events).toHaveLength(1);
      expect(end.closed?.error).toBeInstanceOf(kind);
      expect(end.link.state).toBe("closed");
      expect(end.link.send(filled(1), "foreground")).toBe(false);
      expect(end.link.wakeAt()).toBeUndefined();
    }
  });

  test("the side that cannot detect the fault receives a refusal", () => {
    const [a, b] = [new End(linkA({ peer: "c".repeat(32) as NodeId })), new End(linkB())];
    settle(a, b);
    expect(a.closed?.error).toMatchObject({ code: "wrong-peer" });
    expect(b.closed).toMatchObject({ error: { code: "wrong-peer" }, reason: "refused: wrong-peer" });
  });

  test("a refusal counts only before the link is up", () => {
    const { a, b } = upPair();
    b.channel.push(new Uint8Array([FRAME_KIND.refuse, 1]));
    b.deliver(a);
    expect(a.closed?.error).toBeInstanceOf(MalformedMessageError);
  });

  test("data before the proof closes the link and is not delivered", () => {
    const a = new End(linkA());
    a.events.push(...a.link.receive(new Uint8Array([FRAME_KIND.foreground, 0, 0, 4, 9]), 0));
    expect(a.events).toHaveLength(1);
    expect(a.closed?.error).toBeInstanceOf(MalformedMessageError);
    expect(a.poll().at(-1)?.[0]).toBe(FRAME_KIND.refuse);
  });

  test("a handshake that takes over 5 seconds closes the link", () => {
    const a = new End(linkA({ now: 1_000 }));
    expect(a.link.wakeAt()).toBe(1_000 + HANDSHAKE_MS_MAX);
    expect(a.link.wake(1_000 + HANDSHAKE_MS_MAX - 1)).toEqual([]);
    expect(a.link.wake(1_000 + HANDSHAKE_MS_MAX)).toEqual([
      { kind: "closed", error: undefined, reason: "handshake timed out" },
    ]);
    expect(a.link.wake(99_000)).toEqual([]);
  });

  test("a slow handshake has that long for each frame", () => {
    const [a, b] = [new End(linkA()), new End(linkB())];
    b.poll();
    b.deliver(a, HANDSHAKE_MS_MAX - 1);
    expect(a.link.wake(HANDSHAKE_MS_MAX)).toEqual([]);
    expect(a.link.wakeAt()).toBe(2 * HANDSHAKE_MS_MAX - 1);
  });

  test("a handshake that arrived while this side was busy still counts", () => {
    const [a, b] = [new End(linkA()), new End(linkB())];
    b.poll();
    const now = HANDSHAKE_MS_MAX + 2_700;
    expect(a.link.wake(now)).toEqual([]);
    settle(a, b, now);
    expect(a.link.state).toBe("up");
    const late = linkA();
    late.wake(now);
    expect(late.wake(late.wakeAt()!)).toMatchObject([{ kind: "closed", reason: "handshake timed out" }]);
  });
});

describe("messages", () => {
  test("arrive whole and in order in their stream or lane, however frames, polls and buffers interleave", async () => {
    const action = fc.oneof(
      fc.record({
        kind: fc.constant("send" as const),
        from: fc.boolean(),
        lane: fc.constantFrom<Lane>("foreground", "background"),
        stream: fc.constantFrom(1, 2),
        length: fc.oneof(fc.nat(200), fc.nat(40_000), fc.constantFrom(16_384, 65_536, 150_000, 400_000)),
      }),
      fc.record({
        kind: fc.constant("poll" as const),
        from: fc.boolean(),
        bufferedBytes: fc.constantFrom(0, BACKGROUND_WATER_BYTES - 1, BACKGROUND_WATER_BYTES, HIGH_WATER_BYTES),
      }),
      fc.record({ kind: fc.constant("deliver" as const), from: fc.boolean() }),
    );
    await fc.assert(
      fc.property(
        fc.boolean(),
        fc.integer({ min: 16_384, max: 65_536 }),
        fc.array(action, { maxLength: 60 }),
        (sealed, frameBytesMax, actions) => {
          const given = sealed ? { binding: undefined } : {};
          const { a, b } = pair({ ...given, frameBytesMax }, given);
          const sent = { a: [] as Uint8Array[], b: [] as Uint8Array[] };
          let serial = 0;
          for (const each of actions) {
            const [from, to] = each.from ? [a, b] : [b, a];
            if (each.kind === "poll") from.poll(0, each.bufferedBytes);
            else if (each.kind === "deliver") from.deliver(to);
            else {
              const prng = Prng.fromNumber(serial);
              const bytes = Uint8Array.from({ length: each.length + 5 }, () => prng.uint32());
              bytes[0] = each.lane === "foreground" ? each.stream : 0;
              new DataView(bytes.buffer).setUint32(1, serial++);
              expect(from.link.send(bytes, each.lane, String(each.stream))).toBe(true);
              sent[each.from ? "a" : "b"].push(bytes);
            }
          }
          settle(a, b);
          for (const [messages, got] of [
            [sent.a, b.messages],
            [sent.b, a.messages],
          ] as const)
            for (const lane of [0, 1, 2]) {
              const wanted = messages.filter((bytes) => bytes[0] === lane);
              const found = got.filter((bytes) => bytes[0] === lane);
              expect(found.length).toBe(wanted.length);
              found.forEach((bytes, i) => expect(Buffer.compare(bytes, wanted[i]!)).toBe(0));
            }
          expect([a.link.state, b.link.state]).toEqual(["up", "up"]);
        },
      ),
      { numRuns: sample(40) },
    );
  });

  test("messages of one turn to one peer are sent as one frame", () => {
    const { a, b } = upPair();
    for (let i = 0; i < 30; i++) a.link.send(filled(i), "foreground");
    expect(a.poll()).toHaveLength(1);
    a.deliver(b);
    expect(b.messages).toHaveLength(30);
  });

  test("of the largest size are accepted in both lanes, one byte more is refused", () => {
    const { a, b } = upPair();
    expect(a.link.send(new Uint8Array(LARGE_MESSAGE_BYTES_MAX + 1), "foreground")).toBe(false);
    for (const lane of ["foreground", "background"] as const)
      expect(a.link.send(new Uint8Array(MESSAGE_BYTES_MAX), lane)).toBe(true);
    settle(a, b);
    expect(b.messages.map((bytes) => bytes.length)).toEqual([MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX]);
  });

  test("are plain views of the frame, even if the channel delivers Node's Buffer", () => {
    const { a, b } = upPair();
    a.link.send(new Uint8Array([1, 2, 3]), "foreground");
    const frame = Buffer.from(a.poll()[0]!);
    b.events.push(...b.link.receive(frame, 0));
    expect(b.messages).toStrictEqual([new Uint8Array([1, 2, 3])]);
    expect(b.messages[0]!.buffer).toBe(frame.buffer);
  });

  // Paper: D38.
  test("foreground is sent first; background frames are small and wait for a nearly empty channel", () => {
    const { a } = fastPair();
    a.link.send(new Uint8Array(200_000), "background");
    a.link.send(new Uint8Array(1_000), "foreground");
    const frames = a.poll(0, BACKGROUND_WATER_BYTES - 1);
    expect(frames.map((frame) => frame[0])).toEqual([FRAME_KIND.foreground]);
    expect(a.link.heldBack).toBe(true);
    expect(a.poll(0, BACKGROUND_WATER_BYTES)).toEqual([]);
    const background = a.poll(0, BACKGROUND_WATER_BYTES - 1);
    expect(background.map((frame) => frame[0])).toEqual([FRAME_KIND.background]);
    expect(background[0]!.length).toBeLessThanOrEqual(FRAME_BYTES_MIN);
  });

  test("nothing is sent above the high water mark, and the host is told to poll again", () => {
    const { a, b } = upPair();
    a.link.send(filled(1), "foreground");
    expect(a.poll(0, HIGH_WATER_BYTES)).toEqual([]);
    expect(a.link.heldBack).toBe(true);
    settle(a, b);
    expect(a.link.heldBack).toBe(false);
    expect(b.messages).toHaveLength(1);
  });

  test("one poll fills the channel to the high water mark, and at most one frame beyond", () => {
    const { a } = fastPair();
    a.link.send(new Uint8Array(4_000_000), "foreground");
    const frames = a.poll(0, 500_000);
    const bytes = frames.reduce((sum, frame) => sum + frame.length, 500_000);
    expect(bytes).toBeGreaterThanOrEqual(HIGH_WATER_BYTES);
    expect(bytes).toBeLessThan(HIGH_WATER_BYTES + 65_536);
  });

  test("a peer that does not read is sent one window, then the queue fills and refuses", () => {
    const { a } = upPair();
    let queued = 0;
    while (a.link.send(new Uint8Array(100_000), "background")) queued++;
    expect(queued * 100_000).toBeLessThanOrEqual(QUEUE_BYTES_MAX.background);
    let bytes = 0;
    for (let i = 0; i < 1_000; i++) bytes += a.poll(0, 0).reduce((sum, frame) => sum + frame.length, 0);
    expect(bytes).toBeLessThanOrEqual(1.25 * FIRST_WINDOW_BYTES);
    expect(a.link.heldBack).toBe(false);
  });

  test("small and large foreground messages share one allowance", () => {
    const { a } = upPair();
    while (a.link.send(new Uint8Array(1_000_000), "foreground"));
    while (a.link.send(new Uint8Array(4_000), "foreground"));
    expect(a.link.heldBytes).toBeLessThanOrEqual(QUEUE_BYTES_MAX.foreground);
  });

  test("a medium message overtakes a large one that is partly sent, unless they share a stream", () => {
    const { a, b } = upPair();
    a.link.send(new Uint8Array(500_000), "foreground", "x");
    a.poll();
    a.link.send(new Uint8Array(20_000), "foreground", "x");
    a.link.send(new Uint8Array(50_000), "foreground", "y");
    a.link.send(new Uint8Array(10), "foreground", "y");
    settle(a, b);
    expect(b.messages.map(({ length }) => length)).toEqual([50_000, 10, 500_000, 20_000]);
  });

  test("medium messages do not starve a large one", () => {
    const { a, b } = upPair();
    a.link.send(new Uint8Array(200_000), "foreground");
    for (let i = 0; i < 100; i++) a.link.send(new Uint8Array(20_000), "foreground");
    settle(a, b);
    expect(b.messages.findIndex(({ length }) => length === 200_000)).toBeLessThan(60);
  });

  test("messages of any sizes keep the order of their stream", async () => {
    const message = fc.tuple(fc.constantFrom(10, 5_000, 100_000, 140_000), fc.nat(2), fc.boolean());
    await fc.assert(
      fc.property(fc.array(message, { maxLength: 12 }), (messages) => {
        const { a, b } = upPair();
        for (const [i, [bytes, stream, isPolled]] of messages.entries()) {
          a.link.send(new Uint8Array(bytes).fill(i), "foreground", `${stream}`);
          if (isPolled) a.poll();
        }
        settle(a, b);
        const byStream = (x: number, y: number): number => messages[x]![1] - messages[y]![1];
        expect(b.messages.map(([i]) => i!).sort(byStream)).toEqual([...messages.keys()].sort(byStream));
      }),
    );
  });

  test("a large message does not overtake earlier small ones", () => {
    const { a, b } = upPair();
    for (let i = 0; i < 100; i++) a.link.send(new Uint8Array(1_000), "foreground");
    a.link.send(new Uint8Array(5_000), "foreground");
    settle(a, b);
    expect(b.messages.findIndex(({ length }) => length === 5_000)).toBe(100);
  });

  test("an acknowledgement of bytes that were not sent closes the link", () => {
    const { a } = upPair();
    a.events.push(...a.link.receive(controlFrame({ ...NO_NOTES, received: 1 }), 0));
    expect(a.closed?.error).toBeInstanceOf(MalformedMessageError);
  });

  test("a peer that exceeds its credit is dropped with an error that says so", () => {
    const { a } = upPair();
    for (let sequence = 0; a.closed === undefined; sequence++) {
      const frame = new Uint8Array(16_000);
      const body = 16_000 - (sequence < 128 ? 6 : 7);
      frame.set([FRAME_KIND.background, 0, ...(sequence < 128 ? [sequence] : [(sequence & 127) | 128, sequence >> 7])]);
      frame.set([((body * 4) & 127) | 128, (((body * 4) >> 7) & 127) | 128, (body * 4) >> 14], 16_000 - body - 3);
      // Never polled, so it returns no credit, like a tab that is busy.
      a.events.push(...a.link.receive(frame, 0));
    }
    expect(a.closed.error).toBeInstanceOf(OversizedError);
    expect(a.closed.error?.message).toContain("credit");
    expect(a.messages).toHaveLength(Math.floor(WINDOW_BYTES.background / 16_000));
  });
});

describe("bad frames", () => {
  test.each([false, true])("too large (sealed: %s)", (sealed) => {
    const { a } = upPair(sealed);
    a.events.push(...a.link.receive(new Uint8Array(65_537), 0));
    expect(a.closed?.error).toBeInstanceOf(OversizedError);
  });

  test("an oversized message closes the link when it is announced, before memory is allocated", () => {
    const { a } = upPair();
    a.events.push(...a.link.receive(new Uint8Array([FRAME_KIND.foreground, 0, 0, 5, 255, 255, 255, 255, 127, 1]), 0));
    expect(a.closed?.error).toBeInstanceOf(OversizedError);
  });

  test("a sealed frame with a flipped bit closes the link and is not delivered", async () => {
    await fc.assert(
      fc.property(fc.nat(), (place) => {
        const { a, b } = upPair(true);
        a.link.send(filled(3), "foreground");
        const [frame] = a.poll();
        frame![(place >> 3) % frame!.length]! ^= 1 << (place & 7);
        a.deliver(b);
        expect(b.messages).toEqual([]);
        expect(b.closed?.error).toBeInstanceOf(MalformedMessageError);
      }),
    );
  });

  test("sealed frames that are repeated, dropped or swapped close the link", () => {
    for (const tamper of [
      (frames: Uint8Array[]) => [frames[0]!, frames[0]!],
      (frames: Uint8Array[]) => [frames[1]!],
      (frames: Uint8Array[]) => [frames[1]!, frames[0]!],
    ]) {
      const { a, b } = upPair(true);
      a.link.send(filled(3), "foreground");
      a.poll();
      a.link.send(filled(4), "foreground");
      a.poll();
      a.channel.splice(0, 2, ...tamper(a.channel.slice()));
      while (a.deliver(b));
      expect(b.closed?.error).toBeInstanceOf(MalformedMessageError);
      expect(b.messages.length).toBeLessThan(2);
    }
  });

  test("sealed frames do not contain the readable message", () => {
    const { a } = upPair(true);
    a.link.send(filled(3), "foreground");
    expect(Buffer.from(a.poll()[0]!).includes(Buffer.from(filled(3).subarray(0, 4)))).toBe(false);
  });

  test("a frame with one bad record is not delivered at all", () => {
    const { a } = upPair();
    a.events.push(...a.link.receive(new Uint8Array([FRAME_KIND.foreground, 0, 0, 4, 9, 4 + 3, 9]), 0));
    expect(a.messages).toEqual([]);
    expect(a.closed?.reason).toBe("malformed-message");
  });

  test("the peer receives a goodbye with the reason", () => {
    const { a, b } = upPair();
    a.events.push(...a.link.receive(new Uint8Array([77]), 0));
    settle(a, b);
    expect(b.closed).toEqual({ kind: "closed", error: undefined, reason: "goodbye: malformed-message" });
  });

  test("random frames never throw in any state, and close the link at most once", async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom("greeting", "proving", "up", "sealed"),
        fc.array(
          fc.oneof(
            fc.uint8Array({ maxLength: 120 }),
            fc
              .tuple(fc.integer({ min: 1, max: 9 }), fc.nat(255), fc.nat(2), fc.uint8Array({ maxLength: 60 }))
              .map(([kind, flags, sequence, rest]) => new Uint8Array([kind, flags, sequence, ...rest])),
          ),
          { maxLength: 8 },
        ),
        (point, frames) => {
          const given = point === "sealed" ? { binding: undefined } : {};
          const [a, b] = [new End(linkA(given)), new End(linkB(given))];
          b.poll();
          if (point === "proving") b.deliver(a);
          if (point === "up" || point === "sealed") settle(a, b);
          frames.forEach((frame, i) => {
            a.events.push(...a.link.receive(frame, i));
            a.poll(i);
            a.events.push(...a.link.wake(i));
          });
          const last = a.events.at(-1);
          const closings = a.events.filter((event) => event.kind === "closed");
          expect(closings.length).toBeLessThanOrEqual(1);
          if (closings.length === 1) expect(last).toBe(closings[0]);
          expect(a.link.state === "closed").toBe(closings.length === 1);
        },
      ),
      { numRuns: sample(1_000) },
    );
  });
});

describe("heartbeat", () => {
  test("an idle link pings after thirty seconds, and stays up when it is answered", () => {
    const { a, b } = upPair();
    for (let now = PING_AFTER_MS; now <= 60_000; now += PING_AFTER_MS) {
      expect(a.link.wakeAt()).toBe(now);
      for (const end of [a, b]) end.events.push(...end.link.wake(now));
      settle(a, b, now);
    }
    expect([a.events.length, b.events.length]).toEqual([1, 1]);
  });

  test("such a ping costs one small frame in each direction", () => {
    const { a, b } = upPair();
    expect(a.poll(10)).toEqual([]);
    a.link.wake(PING_AFTER_MS);
    expect(a.poll(PING_AFTER_MS).map((frame) => frame.length)).toEqual([2]);
    a.deliver(b, PING_AFTER_MS);
    expect(b.link.wake(PING_AFTER_MS + 1)).toEqual([]);
    expect(b.poll(PING_AFTER_MS + 1).map((frame) => frame.length)).toEqual([2]);
    b.deliver(a, PING_AFTER_MS + 2);
    expect(a.poll(PING_AFTER_MS + 2)).toEqual([]);
  });

  test("no ping is sent on a full channel", () => {
    const { a } = upPair();
    a.link.wake(PING_AFTER_MS);
    expect(a.poll(PING_AFTER_MS, HIGH_WATER_BYTES)).toEqual([]);
    expect(a.link.heldBack).toBe(true);
    expect(a.poll(PING_AFTER_MS, 0)).toHaveLength(1);
  });

  test("a message to a quiet peer carries a ping, so a dead link is closed 3.5 s after its last frame", () => {
    const { a } = upPair();
    a.link.send(Uint8Array.of(1), "foreground");
    expect(a.poll(QUIET_MS)).toHaveLength(1);
    expect(a.link.wakeAt()).toBe(SILENT_AFTER_MS);
    expect(a.link.wake(SILENT_AFTER_MS)).toEqual([{ kind: "closed", error: undefined, reason: "silent" }]);
  });

  test("a request after a pause and its reply are one frame each, and nothing follows them", () => {
    const { a, b } = upPair();
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      from.link.send(Uint8Array.of(1), "foreground");
      expect(from.poll(5_000)).toHaveLength(1);
      from.deliver(to, 5_000);
    }
    expect([a.poll(5_000), b.poll(5_000)]).toEqual([[], []]);
    expect([a.link.wakeAt(), b.link.wakeAt()]).toEqual([5_000 + PING_AFTER_MS, 5_000 + PING_AFTER_MS]);
  });

  test("a ping is answered immediately, even if the peer sends one each second", () => {
    const { a, b } = upPair();
    for (let now = 1_000; now <= 30_000; now += 1_000) {
      a.link.receive(controlFrame({ ping: true, pong: false, foreground: undefined, background: undefined }), now);
      expect(a.link.wake(now)).toEqual([]);
      expect(a.poll(now)).toHaveLength(1);
      a.deliver(b, now);
    }
    expect(a.link.state).toBe("up");
  });

  test("an idle link without any frames is closed as silent after one ping", () => {
    const { a } = upPair();
    let questions = 0;
    let now = 0;
    while (a.closed === undefined) {
      now = a.link.wakeAt()!;
      a.events.push(...a.link.wake(now));
      if (a.closed === undefined) questions += a.poll(now, 0).length;
    }
    expect(now).toBe(PING_AFTER_MS + ANSWER_MS_MAX);
    expect(questions).toBe(1);
    expect(a.closed).toEqual({ kind: "closed", error: undefined, reason: "silent" });
  });

  test("a ping that goes out late gives the other side its full time to answer", () => {
    for (const lateMs of [300, 2_500, 2_700, 3_000, 3_100, 30_000]) {
      const { a, b } = upPair();
      const now = PING_AFTER_MS + lateMs;
      expect(a.link.wake(now), `${lateMs} ms late`).toEqual([]);
      expect(a.poll(now).map((frame) => frame[0])).toEqual([FRAME_KIND.control]);
      expect(a.link.wakeAt()).toBe(now + ANSWER_MS_MAX);
      settle(a, b, now);
      expect(a.link.wake(now + PING_AFTER_MS)).toEqual([]);
    }
  });

  test("an answer that arrived while this side was busy keeps the link up", () => {
    for (const lateMs of [LATE_AFTER_MS + 1, 2_700, 60_000]) {
      const { a, b } = upPair();
      a.link.wake(PING_AFTER_MS);
      a.poll(PING_AFTER_MS);
      a.deliver(b, PING_AFTER_MS);
      b.poll(PING_AFTER_MS);
      const now = PING_AFTER_MS + ANSWER_MS_MAX + lateMs;
      expect(a.link.wake(now), `${lateMs} ms late`).toEqual([]);
      b.deliver(a, now);
      expect(a.link.wake(now + PING_AFTER_MS)).toEqual([]);
      expect(a.link.state).toBe("up");
    }
  });

  test("a side whose timers fire once a minute still notices that the other one is gone", () => {
    const { a } = upPair();
    const closedAt = [1, 2, 3, 4].find((minute) => a.link.wake(minute * 60_000).length > 0);
    expect(closedAt).toBe(3);
  });

  test("a side that was frozen and then answered can be frozen again", () => {
    const { a, b } = upPair();
    for (const now of [30_000, 60_000, 90_000]) {
      for (const end of [a, b]) expect(end.link.wake(now)).toEqual([]);
      settle(a, b, now);
    }
    expect([a.link.state, b.link.state]).toEqual(["up", "up"]);
  });

  test("an unfinished message that makes no progress closes the link", () => {
    const { a, b } = upPair();
    b.link.send(new Uint8Array(100_000), "foreground");
    b.poll();
    b.deliver(a);
    let now = 0;
    while (a.closed === undefined) {
      now += 500;
      // Other frames keep arriving.
      a.link.receive(new Uint8Array([FRAME_KIND.control, 0]), now);
      a.events.push(...a.link.wake(now));
    }
    expect(now).toBe(UNFINISHED_MS_MAX + ANSWER_MS_MAX);
    expect(a.closed.error).toBeInstanceOf(MalformedMessageError);
    expect(a.messages).toEqual([]);
  });

  test("the rest of a message that arrived while this side was busy completes it", () => {
    const { a, b } = upPair();
    b.link.send(new Uint8Array(100_000), "foreground");
    b.poll();
    b.deliver(a);
    for (let heardAt = 500; heardAt < UNFINISHED_MS_MAX; heardAt += 500) {
      a.link.receive(new Uint8Array([FRAME_KIND.control, 0]), heardAt);
      a.link.wake(heardAt);
    }
    const now = UNFINISHED_MS_MAX + ANSWER_MS_MAX + 2_700;
    expect(a.link.wake(now)).toEqual([]);
    settle(a, b, now);
    expect(a.messages).toHaveLength(1);
    expect(a.link.wake(now + 1)).toEqual([]);
  });

  test("a background message can wait for foreground messages", () => {
    const { a, b } = upPair();
    b.link.send(new Uint8Array(100_000), "background");
    b.link.send(filled(1), "foreground");
    b.poll(0, 0);
    b.deliver(a);
    b.deliver(a);
    b.channel.length = 0;
    for (let now = 500; now <= 3 * UNFINISHED_MS_MAX; now += 500) {
      b.link.send(filled(1), "foreground");
      const frames = b.link.poll(now, BACKGROUND_WATER_BYTES);
      expect(frames).toHaveLength(1);
      a.events.push(...a.link.receive(frames[0]!, now), ...a.link.wake(now));
    }
    expect(a.closed).toBeUndefined();
  });
});

describe("closing", () => {
  test.each([false, true])("a goodbye tells the other side why (sealed: %s)", (sealed) => {
    const { a, b } = upPair(sealed);
    a.link.send(filled(1), "foreground");
    a.channel.push(...a.link.close("leaving"));
    expect(a.channel).toHaveLength(1);
    expect(a.link.state).toBe("closed");
    expect(a.link.close("again")).toEqual([]);
    a.deliver(b);
    expect(b.closed).toEqual({ kind: "closed", error: undefined, reason: "goodbye: leaving" });
    expect(b.messages).toEqual([]);
    expect(b.link.receive(new Uint8Array([1, 2]), 0)).toEqual([]);
  });

  test("a closed link ignores further frames", () => {
    const { a, b } = upPair();
    b.link.send(filled(1), "foreground");
    b.poll();
    a.link.close("leaving");
    b.deliver(a);
    expect(a.messages).toEqual([]);
  });
});
