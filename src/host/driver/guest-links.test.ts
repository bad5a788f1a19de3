import { randomBytes } from "node:crypto";
import { expect, test, vi } from "vitest";
import { NotReadyError } from "../../base/errors.ts";
import { FRAME_BYTES_MAX, LaneSender, NO_NOTES } from "../wire/frame.ts";
import * as proofCode from "../wire/guest-proof.ts";
import { filled, GUEST, guestEnd, guestOptions, issuer, MEMBER } from "../wire/testing/guest-ends.ts";
import { type Credentials, GuestLinks } from "./guest-links.ts";
import { LeapingClock } from "./leaping-clock.ts";
import { LinkRunner, TurnFlusher } from "./link-runner.ts";
import { MemoryHub, MemoryTransport } from "./memory-transport.ts";

const MIB = 1_048_576;

/** A member that begins two handshakes per second and holds 2 MiB for guests. */
function member() {
  const clock = new LeapingClock();
  const load = vi.fn(() => Promise.resolve(proofCode));
  const own = { ...issuer, self: MEMBER, clock, random: randomBytes };
  const guests = new GuestLinks(own, { handshakesPerSecond: 2, heldBytesMax: 2 * MIB }, load);
  const story: string[] = [];
  /** Connects a guest that completes its handshake and then reads nothing, until `reads` is called. */
  const connect = (name: string) => {
    const guest = guestEnd();
    let isReading = false;
    const pump = (): void => guest.poll(0, 0).forEach((frame) => runner.receive(frame));
    const put = (frame: Uint8Array): void => {
      if (guest.state === "up" && !isReading) return;
      guest.receive(frame, 0);
      queueMicrotask(pump);
    };
    const ends = { ...own, peer: GUEST, role: "responder", nonce: filled(9), binding: undefined } as const;
    const runner = new LinkRunner(
      { ...ends, frameBytesMax: FRAME_BYTES_MAX, guests },
      { put, bufferedBytes: 0, close: () => {} },
      clock,
      new TurnFlusher(queueMicrotask),
      { up: () => story.push(name), message: () => {}, closed: (reason) => story.push(`${name}: ${reason}`) },
    );
    return { guest, runner, pump, reads: () => (isReading = true) };
  };
  return { clock, load, story, connect };
}

test("a member loads the handshake at the first hello of a guest, and again only after a failure", async () => {
  const { clock, load, story, connect } = member();
  expect(load).not.toHaveBeenCalled();
  load.mockRejectedValueOnce(new NotReadyError("offline"));
  for (const name of "abc") {
    connect(name);
    await clock.pass(1);
  }
  expect(story).toEqual(["a: the code for guests is missing", "b", "c"]);
  expect(load).toHaveBeenCalledTimes(2);
});

test("a handshake survives code that takes eight seconds to load", async () => {
  const { clock, load, story, connect } = member();
  load.mockReturnValueOnce(new Promise((resolve) => void clock.after(8_000, () => resolve(proofCode))));
  connect("a");
  await clock.pass(8_001);
  expect(story).toEqual(["a"]);
});

test("handshakes begin at the limited rate and in order, and those beyond the queue are refused", async () => {
  const { clock, story, connect } = member();
  for (const name of "abcdefghijk") connect(name);
  await clock.pass(1);
  expect(story.splice(0).sort()).toEqual(["a", "b", "k: too many handshakes"]);
  await clock.pass(1_000);
  expect(story.splice(0)).toEqual(["c", "d"]);
  await clock.pass(3_000);
  expect(story.join("")).toBe("efghij");
});

test("a peer that keeps restarting its handshake does not keep another guest waiting", async () => {
  const { clock, story, connect } = member();
  for (let i = 0; i < 16; i++) {
    const { runner } = connect("flood");
    if (i === 10) connect("honest");
    await clock.pass(100);
    runner.abandon();
  }
  expect(story).toContain("honest");
});

test.each([
  [4, 1],
  [1, 2_049],
])("a link that gets %i frames of %i bytes before its turn is closed", (count, bytes) => {
  const { story, connect } = member();
  const { runner } = connect("a");
  for (let i = 0; i < count; i++) runner.receive(new Uint8Array(bytes));
  expect(story).toEqual(["a: too much data before the handshake"]);
});

test("unread replies and unfinished messages count together, and the link that holds most is closed", async () => {
  const { clock, story, connect } = member();
  const [reader, writer] = [connect("reader"), connect("writer")];
  await clock.pass(1);
  reader.runner.send(new Uint8Array(1.75 * MIB), "background");
  await clock.pass(1);
  expect(story.splice(0)).toEqual(["reader", "writer"]);
  writer.reads();
  writer.guest.send(new Uint8Array(1.5 * MIB), "foreground");
  writer.pump();
  await clock.pass(1);
  expect(story).toEqual(["reader: too much data is buffered for guests"]);
});

test("the bulk lane does not let a guest leave a third large message unfinished", async () => {
  const { clock, story, connect } = member();
  const { runner } = connect("a");
  await clock.pass(1);
  runner.stopOpening();
  const sender = new LaneSender("foreground");
  sender.enqueue(new Uint8Array(MIB));
  runner.receive(sender.frame(NO_NOTES, 1_000));
  expect(story).toEqual(["a", "a: oversized"]);
});

test("memory transports link guests to members in either direction, and never to each other", async () => {
  const [hub, clock] = [new MemoryHub(), new LeapingClock()];
  const story: string[] = [];
  const open = async (own: Omit<Credentials, "cluster">) => {
    const transport = new MemoryTransport(hub, { ...issuer, ...own, clock, random: randomBytes });
    await transport.open({
      connected: (peer, { guest }) => story.push(`${own.self[0]} has ${peer[0]} as ${guest?.role ?? "member"}`),
      refused: ({ name }) => story.push(name),
      lost: () => {},
      received: () => {},
    });
    return transport;
  };
  const [ada, bob] = [guestOptions("a"), guestOptions("b")];
  const [ofMember, ofAda] = await Promise.all([open({ self: MEMBER }), open(ada), open(bob)]);
  ofAda.connect(MEMBER);
  ofAda.connect(bob.self);
  ofMember.connect(bob.self);
  await clock.pass(1);
  expect(story.sort()).toEqual(["5 has a as pupil", "5 has b as pupil", "a has 5 as member", "b has 5 as member"]);
});
