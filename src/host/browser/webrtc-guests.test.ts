/** Guests on the tab's transport: every path to a member, and what guests and impostors cannot take from others. */

import { describe, expect, test } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { decodeRelayPayload, encodeRelayPayload } from "../wire/link-payload.ts";
import { filled, guestOptions, issuer, MEMBER, memberEnd } from "../wire/testing/guest-ends.ts";
import { lightId } from "./light-ids.ts";
import { formatSignalPayload, type SignalPayload } from "./signal-payload.ts";
import type { Signaling, SignalingHandlers } from "./signaling.ts";
import { type Tab, World } from "./testing/transport-world.ts";
import { GUEST_LINKS_MAX } from "./webrtc-transport.ts";

const OTHER = "7".repeat(32) as NodeId;
const nothing = (): void => {};

function addGuest(world: World, digits: string, greet = true): Promise<Tab> {
  const options = guestOptions(digits);
  return world.add(options.self, { ...options, greet });
}

/** Enters the room without a transport. */
function lurk(world: World, id: NodeId, relay: SignalingHandlers["relay"] = nothing): Signaling {
  const client = world.room.client(id);
  const ofRoom = { joined: nothing, present: nothing, absent: nothing, refused: nothing, down: nothing };
  client.start({ ...ofRoom, signal: nothing, undeliverable: nothing, drained: nothing, relay });
  return client;
}

function signal(world: World, from: NodeId, to: NodeId, what: SignalPayload["signal"]): void {
  const sequence = world.time.clock.wall() * 1_000;
  world.room.signal(from, to, `${sequence}`, formatSignalPayload({ sequence, signal: what }));
}

describe.each([
  ["the guest", "1"],
  ["the member", "9"],
])("when %s dials", (_, digit) => {
  test.each(["webrtc", "relayed"])("a guest finds a member and exchanges messages over a %s link", async (kind) => {
    const world = new World();
    world.rtc.blocked = kind === "relayed";
    const member = await world.add(MEMBER);
    const guest = await addGuest(world, digit);
    await world.time.run(10_000);
    world.say(guest, member, "put");
    world.say(member, guest, "done");
    await world.time.run(30_000);
    expect(member.story).toEqual([`connected ${digit} ${kind} as pupil`, `${digit}: put`]);
    expect(guest.story).toEqual([`connected 5 ${kind}`, "5: done"]);
  });

  test.each([true, false])("without a server, a member introduces a guest only if admitted: %s", async (isAdmitted) => {
    const world = new World();
    const [first, second] = [await world.add(MEMBER), await world.add(OTHER)];
    const guest = await addGuest(world, digit, false);
    await world.linked([first, second], [guest, first]);
    first.transport.setAdmitted(guest.id, isAdmitted);
    world.room.takeDown();
    await world.time.run();
    guest.transport.connect(OTHER);
    await world.time.run(5_000);
    expect(guest.story).toEqual(isAdmitted ? ["connected 7 webrtc"] : []);
  });

  test("guests and light clients neither dial nor answer each other", async () => {
    const world = new World();
    const guest = await addGuest(world, digit);
    for (const other of [await world.add(lightId(MEMBER), { greet: true }), await addGuest(world, "6")])
      for (const [from, to] of [
        [guest, other],
        [other, guest],
      ] as const) {
        from.transport.connect(to.id);
        signal(world, from.id, to.id, { type: from.id < to.id ? "knock" : "want" });
      }
    await world.time.run(10_000);
    expect([...world.tabs.values()].map(({ transport }) => transport.counters.attempts)).toEqual([0, 0, 0]);
  });

  test("a classmate that takes a guest's id in the room does not displace that guest's link", async () => {
    const world = new World();
    const [member, guest] = [await world.add(MEMBER), await addGuest(world, digit)];
    await world.time.run(5_000);
    await world.add(guest.id, { ...guestOptions("c"), self: guest.id, greet: true });
    world.say(guest, member, "still here");
    await world.time.run(5_000);
    expect(member.story.slice(1)).toEqual([`refused ${digit}: AccessError`, `${digit}: still here`]);
  });
});

test("members do not route their signals through a guest", async () => {
  const world = new World();
  const [first] = [await world.add(MEMBER), await world.add(OTHER)];
  const guest = await addGuest(world, "1");
  first.transport.setAdmitted(guest.id, true);
  world.room.takeDown();
  await world.time.run();
  const { frames } = world.rtc;
  first.transport.connect(OTHER);
  await world.time.run(1_000);
  expect([guest.story.length, world.rtc.frames]).toEqual([2, frames]);
});

test("two members find each other although guests have taken every link that guests may have", async () => {
  const world = new World();
  const first = await world.add(MEMBER);
  for (let i = 0; i < GUEST_LINKS_MAX + 2; i++) await addGuest(world, `${100 + i}`);
  expect(first.story).toHaveLength(GUEST_LINKS_MAX);
  expect(first.transport.present).toEqual([]);
  const second = await world.add(OTHER, { greet: true });
  expect(second.transport.linkOf(MEMBER)).toBe("webrtc");
});

test("a new member that is linked only to a guest still greets members", async () => {
  const world = new World();
  const first = await world.add(MEMBER, { greet: true });
  await addGuest(world, "1");
  await world.add(OTHER);
  expect(first.story).toEqual(["connected 1 webrtc as pupil", "connected 7 webrtc"]);
});

test("a guest finds the member among 70 impostors that prolong every attempt", async () => {
  const world = new World();
  const impostors = Array.from({ length: 70 }, (_, i) => `${100 + i}`.padEnd(32, "0") as NodeId);
  for (const id of impostors) lurk(world, id);
  const guest = await addGuest(world, "9");
  for (let seconds = 0; seconds < 60; seconds += 5) {
    if (seconds === 30) await world.add(MEMBER);
    for (const id of impostors) signal(world, id, guest.id, { type: "offer", sdp: "stalls" });
    await world.time.run(5_000);
  }
  expect(guest.story).toEqual(["connected 5 webrtc"]);
});

test("a guest links to a member whose id an impostor has used before", async () => {
  const world = new World();
  const impostor = await world.add(MEMBER, { secret: filled(9) });
  const guest = await addGuest(world, "1");
  await impostor.transport.close();
  await world.add(MEMBER);
  await world.time.run(6_000);
  expect(guest.story).toEqual(["refused 5: AccessError", "connected 5 webrtc"]);
});

test("a guest tries a member that has refused it again only with a new grant", async () => {
  const world = new World();
  await world.add(MEMBER);
  let current = guestOptions("1", { ...issuer, secret: filled(9) });
  const credentials = { ...current.guest, grant: () => current.guest.grant() };
  const guest = await world.add(current.self, { ...current, guest: credentials, greet: true });
  await world.time.run(30_000);
  current = guestOptions("1");
  await world.time.run(2_000);
  expect(guest.story).toEqual(["refused 5: AccessError", "connected 5 webrtc"]);
});

test("a guest that an older server refuses goes on to a newer member", async () => {
  const world = new World();
  await world.add(OTHER);
  const older = memberEnd({ protocol: 3 });
  const server = lurk(world, MEMBER, (from, bytes) => {
    const { session, frame: hello } = decodeRelayPayload(bytes);
    older.receive(hello, 0);
    for (const frame of older.poll(0, 0)) server.relay(from, encodeRelayPayload({ kind: "frame", session, frame }));
  });
  world.room.seed = MEMBER;
  const guest = await addGuest(world, "1");
  expect(guest.story).toEqual(["refused 5: ProtocolVersionError", "connected 7 webrtc"]);
});

test("a guest backs off from a member that ignores it, but only while it has another link", async () => {
  const world = new World();
  const member = await world.add(MEMBER);
  const { transport } = await addGuest(world, "9");
  lurk(world, OTHER);
  for (let seconds = 0; seconds < 90; seconds++) {
    await world.time.run(1_000);
    transport.connect(OTHER);
  }
  expect(transport.counters.attempts).toBe(1 + 3);
  await member.transport.close();
  await world.time.run();
  transport.connect(OTHER);
  expect(transport.counters.attempts).toBe(1 + 4);
});
