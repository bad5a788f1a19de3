/** A link begins on the server's relay and moves to a data channel. Time is virtual. */

import { expect, test } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { IceFactory } from "./ice-servers.ts";
import { type Tab, World } from "./testing/transport-world.ts";

const [n1, n2] = ["1", "2"].map((digit) => digit.repeat(32)) as [NodeId, NodeId];
const kindsOf = (a: Tab, b: Tab) => [a.transport.linkOf(b.id), b.transport.linkOf(a.id)];

/** Two tabs with a relayed link, whose data channel is negotiated and opens when `open` is called. */
async function aboutToMove(): Promise<{ world: World; a: Tab; b: Tab; open: () => Promise<void> }> {
  const world = new World();
  const openings: (() => void)[] = [];
  const makeConnection: IceFactory = (dials, handlers) =>
    world.rtc.factory(dials, { ...handlers, open: (binding) => void openings.push(() => handlers.open(binding)) });
  const [a, b] = [await world.add(n1, { makeConnection }), await world.add(n2, { makeConnection })];
  b.transport.connect(a.id);
  await world.time.run(0);
  expect(kindsOf(a, b)).toEqual(["relayed", "relayed"]);
  const open = (): Promise<void> => {
    for (const opening of openings) opening();
    return world.time.run(0);
  };
  return { world, a, b, open };
}

test("messages stay in order when the channel overtakes the relay, and the link outlives the server", async () => {
  const { world, a, b, open } = await aboutToMove();
  const both = (text: string): Promise<void> => {
    world.say(a, b, text);
    world.say(b, a, text);
    return world.time.run(0);
  };
  const held: (() => void)[] = (world.room.held = []);
  await both("first");
  await both("second");
  await open();
  await both("third");
  expect([a.story, a.transport.relayedPeers]).toEqual([["connected 2 relayed"], 1]);
  for (const deliver of held) deliver();
  await world.time.run(0);
  expect([...kindsOf(a, b), a.transport.relayedPeers]).toEqual(["webrtc", "webrtc", 0]);
  world.room.takeDown();
  await world.time.run(120_000);
  await both("fourth");
  expect(a.story).toEqual(["connected 2 webrtc", "2: first", "2: second", "2: third", "2: fourth"]);
  expect(b.story).toEqual(["connected 1 webrtc", "1: first", "1: second", "1: third", "1: fourth"]);
});

test("if the server dies with a frame that the data channel has overtaken, the link ends without a gap", async () => {
  const { world, a, b, open } = await aboutToMove();
  world.room.held = [];
  world.say(a, b, "lost");
  await world.time.run(0);
  await open();
  world.say(a, b, "after");
  await world.time.run(0);
  world.room.takeDown();
  await world.time.run();
  expect(b.story).toEqual(["connected 1 relayed", "lost 1: the server is gone"]);
  expect(kindsOf(a, b)).toEqual([undefined, undefined]);
});

test("a data channel that opens but carries only small packets does not cost the link", async () => {
  const world = new World();
  const makeConnection: IceFactory = (dials, handlers) => {
    let isStuck = false;
    const frame = (bytes: Uint8Array) => {
      isStuck ||= bytes.length > 1_200;
      if (!isStuck) handlers.frame(bytes);
    };
    return world.rtc.factory(dials, { ...handlers, frame });
  };
  const [a, b] = [await world.add(n1), await world.add(n2, { makeConnection })];
  a.transport.connect(b.id);
  await world.time.run(120_000);
  expect([a.story, b.story]).toEqual([["connected 2 relayed"], ["connected 1 relayed"]]);
});

test("a relayed link tries WebRTC again ever more rarely, moves when it works, and stops when it ends", async () => {
  const world = new World();
  const [a, b] = [await world.add(n1), await world.add(n2)];
  world.rtc.blocked = true;
  a.transport.connect(b.id);
  await world.time.run(3_600_000);
  expect(a.transport.counters.connectionsMade).toBe(5);
  world.rtc.blocked = false;
  await world.time.run(3_600_000);
  expect([a.story, b.story]).toEqual([["connected 2 webrtc"], ["connected 1 webrtc"]]);

  world.rtc.blocked = true;
  a.transport.disconnect(b.id);
  a.transport.connect(b.id);
  await world.time.run();
  b.transport.disconnect(a.id);
  const { made } = world.rtc;
  await world.time.run(600_000);
  expect(world.rtc.made).toBe(made);
});

test("with a server whose relay is off, the tabs link over WebRTC after a second", async () => {
  const world = new World();
  const [a, b] = [await world.add(n1), await world.add(n2)];
  world.room.relays = false;
  b.transport.connect(a.id);
  await world.time.run(1_000);
  expect([a.story, b.story]).toEqual([["connected 2 webrtc"], ["connected 1 webrtc"]]);
});

test("a relay that answers after WebRTC was dialled beside it still makes the link", async () => {
  const world = new World();
  const [a, b] = [await world.add(n1), await world.add(n2)];
  world.rtc.blocked = true;
  const held: (() => void)[] = (world.room.held = []);
  a.transport.connect(b.id);
  await world.time.run(0);
  held.shift()!();
  await world.time.run(3_000);
  world.room.held = undefined;
  for (const deliver of held) deliver();
  await world.time.run(0);
  expect([a.story, b.story]).toEqual([["connected 2 relayed"], ["connected 1 relayed"]]);
});
