/**
 * The transport's logic, tested in Node: dialling, sessions, routing, relays and simulated network partitions. Time is
 * virtual, and a data channel is a pair of objects.
 */

import { describe, expect, test } from "vitest";
import { sha256 } from "@noble/hashes/sha2.js";
import { utf8Encode } from "../../base/bytes.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { LARGE_MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { type Tab, World } from "./testing/transport-world.ts";
import { formatSignalPayload, type RtcSignal } from "./signal-payload.ts";
import type { WebRtcTransportOptions } from "./webrtc-transport.ts";

/** Both ends close a dead link within this time, even if they send nothing. */
const IDLE_SILENT_MS = 33_000;

const ids = Array.from({ length: 6 }, (_, i) => `${i + 1}`.repeat(32)) as NodeId[];
const [n1, n2, n3] = ids as [NodeId, NodeId, NodeId];

async function worldOf(count: number, options: Partial<WebRtcTransportOptions> = {}): Promise<[World, ...Tab[]]> {
  const world = new World();
  const tabs: Tab[] = [];
  for (const id of ids.slice(0, count)) tabs.push(await world.add(id, options));
  return [world, ...tabs];
}
type Two = [World, Tab, Tab];
type Three = [World, Tab, Tab, Tab];

describe("dialling", () => {
  test.each([
    ["the lower id calls connect", [0]],
    ["the higher id calls connect", [1]],
    ["both do, simultaneously", [0, 1]],
    ["both do, the other way round, and more than once", [1, 0, 1, 0]],
  ])("makes one pair of connections and one link: %s", async (_, callers) => {
    const [world, ...tabs] = await worldOf(2);
    for (const caller of callers) tabs[caller]!.transport.connect(tabs[1 - caller]!.id);
    await world.time.run(30_000);
    expect(tabs[0]!.story).toEqual(["connected 2 webrtc"]);
    expect(tabs[1]!.story).toEqual(["connected 1 webrtc"]);
    expect(world.rtc.made).toBe(2);
  });

  test("does nothing while a link is up", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    await world.linked([a, b]);
    a.transport.connect(b.id);
    b.transport.connect(a.id);
    await world.time.run(5_000);
    expect([a.story, b.story]).toEqual([[], []]);
  });

  test("ignores a want that crossed the new link, and treats a later one as a dead link", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    await world.linked([a, b]);
    const want = (sequence: number) =>
      world.room.signal(b.id, a.id, "0", formatSignalPayload({ sequence, signal: { type: "want" } }));
    want(1);
    await world.time.run(1_000);
    expect(world.rtc.made).toBe(2);
    await world.time.run(1_000);
    want(2);
    await world.time.run(100);
    expect(world.rtc.made).toBe(4);
    expect(a.story).toEqual(["lost 2: replaced by a newer link", "connected 2 webrtc"]);
    expect(b.story).toEqual([expect.stringMatching(/^lost 1/), "connected 1 webrtc"]);
  });

  test("replaces the link of a node that has reloaded: lost, then connected", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    await world.linked([a, b]);
    // Simulate a killed page: it sends no goodbye, and nothing closes the connection.
    a.transport.setCut("all");
    const again = await world.add(a.id);
    await world.time.run(2_000);
    again.transport.connect(b.id);
    await world.time.run(500);
    expect(again.story).toEqual(["connected 2 webrtc"]);
    expect(b.story).toEqual(["lost 1: replaced by a newer link", "connected 1 webrtc"]);
  });
});

describe("notices of a simulated partition", () => {
  test("reach present and later members, and end when the node heals or closes", async () => {
    const [world, a, b] = (await worldOf(2, { announcesCuts: true })) as Two;
    a.transport.setCut("all");
    const c = await world.add(n3);
    await world.time.run(100);
    expect([a.story, b.story, c.story]).toEqual([["cut 2", "cut 3"], ["cut 1"], ["cut 1"]]);
    a.transport.setCut([n3]);
    await world.time.run(100);
    expect([b.story.at(-1), c.story.at(-1)]).toEqual(["uncut 1", "cut 1"]);
    await a.transport.close();
    await world.time.run(100);
    expect(c.story.at(-1)).toBe("uncut 1");
  });

  test("are not sent by default", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    a.transport.setCut("all");
    await world.time.run(100);
    expect([a.story, b.story]).toEqual([[], []]);
  });
});

describe("sessions", () => {
  test("signals of an older session, duplicates and invalid signals are ignored", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    const signal = (session: string, payload: string) => world.room.signal(a.id, b.id, session, payload);
    const offer = formatSignalPayload({ sequence: 1, signal: { type: "offer", sdp: "x" } });
    signal("5", offer);
    await world.time.run(10);
    expect(world.rtc.made).toBe(1);
    for (const session of ["5", "4", "0", "-1", "1e9", "x", ""]) signal(session, offer);
    for (const payload of ["", "{", "null", '{"sequence":1}', '{"sequence":1,"signal":{"type":"offer","sdp":7}}'])
      signal("9", payload);
    // The node with the higher id never dials, so an offer from it is invalid.
    world.room.signal(b.id, a.id, "9", offer);
    await world.time.run(10);
    expect(world.rtc.made).toBe(1);
    signal("6", offer);
    await world.time.run(10);
    expect(world.rtc.made).toBe(2);
  });

  test("up to 32 candidates that arrive before their offer are kept for it", async () => {
    const [world, a] = (await worldOf(1)) as [World, Tab];
    const heard: RtcSignal[] = [];
    const b = await world.add(n2, {
      makeConnection: () => ({
        signal: (data) => heard.push(data),
        send: () => {},
        bufferedBytes: 0,
        close: () => {},
        destroy: () => {},
      }),
    });
    const candidate = (n: number): RtcSignal => ({
      type: "candidate",
      candidate: { candidate: `candidate ${n}`, sdpMLineIndex: 0, sdpMid: "0" },
    });
    const say = (sequence: number, signal: RtcSignal) =>
      world.room.signal(a.id, b.id, "7", formatSignalPayload({ sequence, signal }));
    world.room.signal(a.id, b.id, "6", formatSignalPayload({ sequence: 99, signal: candidate(99) }));
    for (let i = 0; i < 40; i++) say(i, candidate(i));
    say(40, { type: "offer", sdp: "x" });
    say(41, candidate(41));
    await world.time.run(10);
    expect(heard[0]).toEqual({ type: "offer", sdp: "x" });
    expect(heard.slice(1)).toEqual([...Array.from({ length: 32 }, (_, i) => candidate(i)), candidate(41)]);

    // Candidates of a later session do not belong to the one before it.
    heard.length = 0;
    world.room.signal(a.id, b.id, "9", formatSignalPayload({ sequence: 50, signal: candidate(50) }));
    world.room.signal(a.id, b.id, "8", formatSignalPayload({ sequence: 51, signal: { type: "offer", sdp: "y" } }));
    await world.time.run(10);
    expect(heard).toEqual([{ type: "offer", sdp: "y" }]);
  });
});

describe("when no data channel can be made", () => {
  test.each(["blocked", "failsAtOnce"] as const)("the link is relayed at once: %s", async (how) => {
    const [world, a, b] = (await worldOf(2)) as Two;
    world.rtc[how] = true;
    b.transport.connect(a.id);
    await world.time.run(0);
    expect(a.story).toEqual(["connected 2 relayed"]);
    expect(b.story).toEqual(["connected 1 relayed"]);
    world.say(a, b, "hello");
    world.say(b, a, "to you");
    await world.time.run();
    expect(a.story.at(-1)).toBe("2: to you");
    expect(b.story.at(-1)).toBe("1: hello");
    world.room.takeDown();
    await world.time.run();
    expect(a.story.at(-1)).toBe("lost 2: the server is gone");
    expect(b.story.at(-1)).toBe("lost 1: the server is gone");
  });

  test("a peer without WebRTC is relayed immediately if it declines, in this browser's room too", async () => {
    const world = new World();
    const a = await world.add(n1, { signaling: { ...world.room.client(n1), place: "same-browser" } });
    const b = await world.add(n2, {
      makeConnection: () => {
        throw new Error("no WebRTC here");
      },
    });
    b.transport.connect(a.id);
    await world.time.run();
    expect(a.story).toEqual(["connected 2 relayed"]);
    expect(b.story).toEqual(["connected 1 relayed"]);
  });

  test("after three data channels open and go silent, only that peer is relayed", async () => {
    const [world, a, b, c] = (await worldOf(3)) as Three;
    for (let i = 0; i < 3; i++) {
      await world.linked([a, b]);
      b.transport.setCut([a.id]);
      await world.time.run(IDLE_SILENT_MS);
      b.transport.setCut("none");
    }
    a.transport.connect(b.id);
    await world.linked([a, c]);
    expect([a.transport.linkOf(b.id), a.transport.relayedPeers]).toEqual(["relayed", 1]);
  });

  test("an attempt ends after 12 s, and the next one works", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    world.rtc.blocked = true;
    world.room.relays = false;
    a.transport.connect(b.id);
    // The time counts from the first offer, which follows the unanswered relay by a second.
    await world.time.run(13_000);
    world.rtc.blocked = false;
    a.transport.connect(b.id);
    await world.time.run(1_100);
    expect(a.story).toEqual(["connected 2 webrtc"]);
    expect(a.transport.counters.attempts).toBe(2);
  });

  test.each([1_500, 2_500, 4_500, 6_500])(
    "a browser that takes %i ms to make an offer gets that time, however often the peer asks",
    async (offerAfterMs) => {
      const world = new World();
      world.room.relays = false;
      const b = await world.add(n2);
      const a = await world.add(n1, {
        makeConnection: (dialing, handlers) =>
          world.rtc.factory(dialing, {
            ...handlers,
            signal: (data) => void world.time.clock.after(offerAfterMs, () => handlers.signal(data)),
          }),
      });
      b.transport.connect(a.id);
      await world.time.run(20_000);
      expect(a.story).toEqual(["connected 2 webrtc"]);
      expect(a.transport.counters.connectionsMade).toBe(1);
    },
  );

  test("an answer that arrived while the page was busy is read before the offer times out", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    world.room.relays = false;
    a.transport.connect(b.id);
    world.time.clock.holdUp(1_000);
    // Pause the page before it reads the answer, so that all its timers are due when it resumes.
    world.time.clock.holdUp(60_000);
    await world.time.run(100);
    expect(a.story).toEqual(["connected 2 webrtc"]);
    expect(a.transport.counters.connectionsMade).toBe(1);
  });

  test("an attempt with an absent node makes no connection", async () => {
    const [world, a] = (await worldOf(1)) as [World, Tab];
    a.transport.connect(n2);
    await world.time.run(20_000);
    expect(world.rtc.made).toBe(0);
    expect(a.story).toEqual([]);
  });
});

describe("a link is refused", () => {
  test("with a WrongSecretError at both ends if the secrets differ, and is not dialled again", async () => {
    const [world, a] = (await worldOf(1)) as [World, Tab];
    const stranger = await world.add(n2, { secret: sha256(utf8Encode("guess")) });
    a.transport.connect(stranger.id);
    await world.time.run(20_000);
    expect(a.story).toEqual(["refused 2: WrongSecretError"]);
    expect(stranger.story).toEqual(["refused 1: WrongSecretError"]);
    expect(world.rtc.made).toBe(0);
  });

  test("if someone intercepts the data channel, although both ends know the secret", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    world.rtc.intercepted = true;
    // Otherwise the signals travel inside the relayed link, where nobody can change them.
    world.room.relays = false;
    a.transport.connect(b.id);
    await world.time.run(20_000);
    expect(a.story).toEqual(["refused 2: WrongSecretError"]);
    expect(b.story).toEqual(["refused 1: WrongSecretError"]);
  });
});

test("an oversized message is refused with an OversizedError, and the link stays up", async () => {
  const [world, a, b] = (await worldOf(2)) as Two;
  await world.linked([a, b]);
  a.transport.send(b.id, new Uint8Array(LARGE_MESSAGE_BYTES_MAX), "foreground");
  await world.time.run();
  expect(a.story).toEqual(["refused 2: OversizedError"]);
  world.say(a, b, "still up");
  await world.time.run();
  expect(b.story).toEqual(["1: still up"]);
});

describe("without the server", () => {
  test("during setServerCut, links stay up, new ones go through members, and no seed is dialled", async () => {
    const [world, a, b, c] = (await worldOf(3)) as Three;
    await world.linked([a, b], [b, c]);
    for (const tab of [a, b, c]) tab.transport.setServerCut(true);
    await world.time.run(30_000);
    expect([a, b, c].map((tab) => tab.transport.seedState)).toEqual(["connecting", "connecting", "connecting"]);
    a.transport.connect(c.id);
    await world.time.run(100);
    expect(a.story).toEqual(["connected 3 webrtc"]);
    // Healing an unrelated partition does not reconnect to the server.
    a.transport.setCut("all");
    a.transport.setCut("none");
    await world.time.run(1_000);
    expect(a.transport.seedState).toBe("connecting");
    for (const tab of [a, b, c]) tab.transport.setServerCut(false);
    await world.time.run(1_000);
    expect([a, b, c].map((tab) => tab.transport.seedState)).toEqual(["connected", "connected", "connected"]);
  });

  // Paper: D51, E19.
  test("links stay, and new ones are made through a common neighbour, whichever node asks", async () => {
    for (const asker of [1, 3]) {
      const [world, a, b, c] = (await worldOf(3)) as Three;
      await world.linked([a, b], [b, c]);
      world.room.takeDown();
      await world.time.run(10_000);
      expect(a.transport.seedState).toBe("connecting");
      if (asker === 1) a.transport.connect(c.id);
      else c.transport.connect(a.id);
      await world.time.run(100);
      expect(a.story).toEqual(["connected 3 webrtc"]);
      expect(c.story).toEqual(["connected 1 webrtc"]);
      expect(b.story).toEqual([]);
      world.say(a, c, "hello");
      await world.time.run();
      expect(c.story.at(-1)).toBe("1: hello");
    }
  });

  test("a link can be made through two members, but not through three", async () => {
    const [world, ...tabs] = await worldOf(5);
    const [a, b, c, d, e] = tabs as [Tab, Tab, Tab, Tab, Tab];
    await world.linked([a, b], [b, c], [c, d], [d, e]);
    world.room.takeDown();
    await world.time.run(10);
    a.transport.connect(e.id);
    await world.time.run(15_000);
    expect(a.story).toEqual([]);
    a.transport.connect(d.id);
    await world.time.run(100);
    expect(a.story).toEqual(["connected 4 webrtc"]);
    expect(world.rtc.open).toBe(5);
  });

  // Paper: E19.
  test("a link is made through members if the server does not know the peer", async () => {
    const [world, a, b, c] = (await worldOf(3)) as Three;
    await world.linked([a, b], [b, c]);
    c.signaling.close();
    await world.time.run(10);
    a.transport.connect(c.id);
    await world.time.run(100);
    expect(a.story).toEqual(["connected 3 webrtc"]);
  });

  test("a neighbour that is linked later is used for signaling immediately", async () => {
    const [world, a, b, c] = (await worldOf(3)) as Three;
    await world.linked([b, c]);
    c.signaling.close();
    await world.time.run(10);
    a.transport.connect(c.id);
    await world.time.run(100);
    a.transport.connect(b.id);
    await world.time.run(200);
    expect(a.story).toEqual(["connected 2 webrtc", "connected 3 webrtc"]);
  });
});

describe("with 190 closed peers", () => {
  const closed = Array.from({ length: 190 }, (_, i) => `${i + 1}`.padStart(32, i % 2 ? "0" : "f") as NodeId);
  const dialClosed = (...tabs: Tab[]): void => {
    for (const { transport } of tabs) for (const peer of closed) transport.connect(peer);
  };

  test("open peers link immediately, and a closed peer is not dialled until it enters the room", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    dialClosed(a, b);
    await world.linked([a, b]);
    expect(a.transport.counters.attempts).toBe(1);
    const late = await world.add(closed.at(-1)!);
    expect([a, b].map(({ transport }) => transport.linkOf(late.id))).toEqual(["webrtc", "webrtc"]);
  });

  test("the search for them costs less than 10 bytes a second on each link", async () => {
    const bytesOf = async (isSearching: boolean): Promise<number> => {
      const [world, a, b, c] = (await worldOf(3)) as Three;
      await world.linked([a, b], [b, c], [a, c]);
      for (let round = 0; round < 10; round++) {
        if (round === 1) world.rtc.bytes = 0;
        if (isSearching) dialClosed(a, b, c);
        await world.time.run(30_000);
      }
      return world.rtc.bytes;
    };
    const perSecond = ((await bytesOf(true)) - (await bytesOf(false))) / 270 / 6;
    expect(perSecond).toBeGreaterThan(0);
    expect(perSecond).toBeLessThan(10);
  });

  test.each([
    ["is down", 2_100],
    ["does not list it", 20_100],
  ])("a peer whose link was lost is searched first while the server %s", async (how, withinMs) => {
    const [world, a, b, c] = (await worldOf(3)) as Three;
    await world.linked([a, b], [b, c], [a, c]);
    if (how === "is down") world.room.takeDown();
    else c.signaling.close();
    a.transport.disconnect(c.id);
    await world.time.run();
    dialClosed(a);
    a.transport.connect(c.id);
    await world.time.run(withinMs);
    expect(a.transport.linkOf(c.id)).toBe("webrtc");
  });
});

describe("simulated network partitions", () => {
  test("a node that is cut off loses its links at both ends and cannot connect until it is healed", async () => {
    const [world, a, b, c] = (await worldOf(3)) as Three;
    await world.linked([a, b], [b, c]);
    a.transport.setCut("all");
    expect(a.transport.seedState).toBe("connecting");
    await world.time.run(1_000);
    world.say(a, b, "lost");
    world.say(b, a, "lost");
    await world.time.run(2_000);
    expect([a.story, b.story]).toEqual([[], []]);
    await world.time.run(2_000);
    expect(a.story).toEqual(["lost 2: silent"]);
    expect(b.story).toEqual(["lost 1: silent"]);
    const { made } = world.rtc;
    a.transport.connect(b.id);
    b.transport.connect(a.id);
    const d = await world.add("9".repeat(32) as NodeId);
    await world.time.run(5_000);
    expect(a.story).toHaveLength(1);
    expect(b.story).toHaveLength(1);
    // Node a has not even started to answer.
    expect(world.rtc.made).toBe(made);
    expect(a.transport.present).toEqual([b.id, c.id]);

    a.transport.setCut("none");
    await world.time.run(10);
    expect(a.transport.seedState).toBe("connected");
    expect(a.transport.present).toEqual([b.id, c.id, d.id]);
    a.transport.connect(b.id);
    await world.time.run(2_500);
    expect(a.story.at(-1)).toBe("connected 2 webrtc");
    expect(b.story.at(-1)).toBe("connected 1 webrtc");
    expect(b.transport.linkOf(c.id)).toBe("webrtc");
  });

  test("cutting off one peer does not affect others, and members do not forward its signals", async () => {
    const [world, a, b, c] = (await worldOf(3)) as Three;
    await world.linked([a, b], [b, c], [a, c]);
    a.transport.setCut([c.id]);
    await world.time.run(IDLE_SILENT_MS);
    expect(a.story).toEqual(["lost 3: silent"]);
    expect(c.story).toEqual(["lost 1: silent"]);
    c.transport.connect(a.id);
    a.transport.connect(c.id);
    world.say(a, b, "still here");
    await world.time.run(15_000);
    expect(b.story).toEqual(["1: still here"]);
    expect(a.story).toHaveLength(1);
    a.transport.setCut("none");
    c.transport.connect(a.id);
    await world.time.run(100);
    expect(a.story.at(-1)).toBe("connected 3 webrtc");
  });

  test("a brief partition that dropped frames ends the link, and nothing is delivered after the gap", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    await world.linked([a, b]);
    a.transport.setCut([b.id]);
    world.say(a, b, "lost");
    await world.time.run(500);
    a.transport.setCut("none");
    world.say(a, b, "after");
    await world.time.run(500);
    expect(a.story).toEqual(["lost 2: frames were lost in a network partition"]);
    expect(b.story).toEqual(["lost 1: the connection was closed"]);
  });

  test("a partition also hides that the peer has closed the link", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    await world.linked([a, b]);
    a.transport.setCut([b.id]);
    await b.transport.close();
    await world.time.run(IDLE_SILENT_MS - 1_000);
    expect(a.story).toEqual([]);
    await world.time.run(1_000);
    expect(a.story).toEqual(["lost 2: silent"]);
  });

  test("a partition also affects relayed links", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    world.rtc.failsAtOnce = true;
    a.transport.connect(b.id);
    await world.time.run(1_000);
    a.transport.setCut([b.id]);
    world.say(b, a, "lost");
    await world.time.run(IDLE_SILENT_MS);
    expect(a.story).toEqual(["connected 2 relayed", "lost 2: silent"]);
    expect(b.story).toEqual(["connected 1 relayed", "lost 1: silent"]);
  });
});

describe("the room", () => {
  test.each([0, 1])("a link requested while tab %i was out of the room is made when the tab returns", async (away) => {
    const [world, ...tabs] = (await worldOf(2)) as Two;
    tabs[away]!.transport.setServerCut(true);
    await world.time.run();
    tabs[0].transport.connect(n2);
    await world.time.run(20_000);
    tabs[away]!.transport.setServerCut(false);
    await world.time.run();
    expect(tabs[0].story).toEqual(["connected 2 webrtc"]);
  });

  test("a node with another link backs off for a minute from a tab that dropped it three times", async () => {
    const [world, a, b, c] = (await worldOf(3)) as Three;
    for (let i = 0; i < 3; i++) {
      await world.linked([a, b], [a, c]);
      b.transport.disconnect(a.id);
      await world.time.run();
    }
    a.transport.connect(b.id);
    await world.time.run(60_000);
    expect(a.transport.linkOf(b.id)).toBeUndefined();
    await world.linked([a, b]);
  });

  test("lists its nodes, including those that enter later", async () => {
    const [world, a, b] = (await worldOf(2)) as Two;
    expect(a.transport.present).toEqual([b.id]);
    const c = await world.add(n3);
    expect(a.transport.present).toEqual([b.id, c.id]);
  });

  test("without a seed a node greets up to three nodes until it has a link, but none that refused it", async () => {
    const world = new World();
    const strangers = [await world.add(n2, { secret: sha256(utf8Encode("guess")) })];
    const a = await world.add(n1, { greet: true });
    await world.time.run(1_000);
    expect(a.story).toEqual(["refused 2: WrongSecretError"]);
    await world.time.run(60_000);
    expect(strangers[0]!.story).toHaveLength(1);
    const c = await world.add(n3);
    await world.time.run(10_000);
    expect(a.story.slice(1)).toEqual(["connected 3 webrtc"]);
    expect(c.story).toEqual(["connected 1 webrtc"]);
  });

  test("close says goodbye to all peers once, and then nothing more happens", async () => {
    const [world, a, b, c] = (await worldOf(3)) as Three;
    await world.linked([a, b], [a, c]);
    void a.transport.close();
    // Everything happens synchronously, because an unloading page gets no further turn.
    expect(a.story).toEqual(["lost 2: closed", "lost 3: closed"]);
    await world.time.run(100);
    expect(b.story).toEqual(["lost 1: goodbye: closed"]);
    expect(c.story).toEqual(["lost 1: goodbye: closed"]);
    expect(b.transport.present).toEqual([c.id]);
    b.transport.connect(a.id);
    a.transport.connect(b.id);
    await world.time.run(20_000);
    expect(a.story).toHaveLength(2);
  });
});
