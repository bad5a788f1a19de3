import { randomBytes } from "node:crypto";
import { expect, onTestFinished, test, vi } from "vitest";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { LeapingClock } from "../../src/host/driver/leaping-clock.ts";
import { LinkRunner, TurnFlusher } from "../../src/host/driver/link-runner.ts";
import { NONCE_BYTES } from "../../src/host/wire/handshake.ts";
import type { Link } from "../../src/host/wire/link.ts";
import { RELAYED_FRAME_BYTES_MAX, decodeRelayPayload, encodeRelayPayload } from "../../src/host/wire/link-payload.ts";
import { decodeServerNews, encodeServerNews } from "../../src/host/wire/signaling-news.ts";
import { filled, GUEST, guestEnd, issuer, sharedGrant } from "../../src/host/wire/testing/guest-ends.ts";
import { SeedTransport } from "./seed-transport.ts";
import type { SeedListeners } from "./seed-room.ts";

const [seed, tab] = ["1", "2"].map((digit) => digit.repeat(32)) as [NodeId, NodeId];
const list = [{ urls: "stun:one.test" }];
const nothing = (): void => {};

test("a tab gets the news, and each change once", async () => {
  const clock = new LeapingClock();
  const common = { cluster: "a", secret: new Uint8Array(32) };
  const story: unknown[] = [];
  let listeners: SeedListeners;
  let frames = 0;
  const send = (_to: NodeId, payload: Uint8Array): boolean => {
    setImmediate(() => link.receive(decodeRelayPayload(payload).frame));
    return true;
  };
  const put = (frame: Uint8Array): void =>
    void setImmediate(
      listeners.relay,
      tab,
      encodeRelayPayload({ kind: frames++ === 0 ? "open" : "frame", session: 1, frame }),
    );
  const room = { listen: (given: SeedListeners) => (listeners = given), send, bufferedBytes: () => 0, detach: nothing };
  const server = new SeedTransport({
    ...common,
    self: seed,
    room,
    clock,
    random: (count) => new Uint8Array(count).fill(1),
  });
  await server.open({ connected: nothing, lost: nothing, received: nothing, refused: nothing });
  const ends = { ...common, self: tab, peer: seed, role: "initiator", nonce: new Uint8Array(NONCE_BYTES) } as const;
  const link = new LinkRunner(
    { ...ends, binding: undefined, frameBytesMax: RELAYED_FRAME_BYTES_MAX },
    { put, bufferedBytes: 0, close: nothing },
    clock,
    new TurnFlusher(queueMicrotask),
    {
      up: () => story.push("up"),
      message: (bytes) => story.push(decodeServerNews(bytes)?.iceServers),
      closed: nothing,
    },
  );
  for (let turn = 0; turn < 10; turn++) {
    await clock.pass(1);
    if (turn >= 5) server.handOut(list);
  }
  expect(story).toEqual(["up", [], list]);
});

/** A server with one linked guest. `story` has what the server reports, and the updates that the guest gets. */
async function serverWithGuest() {
  const clock = new LeapingClock();
  const story: unknown[] = [];
  const sessions: Link[] = [];
  let listeners: SeedListeners;
  const pump = (session: number, kind: "open" | "frame" = "frame"): void => {
    for (const frame of sessions[session]!.poll(0, 0))
      queueMicrotask(() => listeners.relay(GUEST, encodeRelayPayload({ kind, session, frame })));
  };
  const send = (_to: NodeId, payload: Uint8Array): boolean => {
    const { session, frame } = decodeRelayPayload(payload);
    for (const event of sessions[session]!.receive(frame, 0))
      if (event.kind === "message") story.push(decodeServerNews(event.bytes)?.iceServers);
    pump(session);
    return true;
  };
  const room = { listen: (given: SeedListeners) => (listeners = given), send, bufferedBytes: () => 0, detach: nothing };
  const server = new SeedTransport({
    ...issuer,
    self: seed,
    room: { ...room, proved: () => story.push("proved") },
    clock,
    random: randomBytes,
    onNews: ({ servers }) => story.push(...servers.map(({ address }) => address)),
  });
  await server.open({
    connected: (_, { guest }) => story.push(guest?.role),
    lost: () => story.push("lost"),
    received: () => story.push("received"),
    refused: ({ name }) => story.push(name),
  });
  const happened = async (): Promise<unknown[]> => {
    await clock.pass(1);
    return story.splice(0);
  };
  const dial = (link: Link): void => pump(sessions.push(link) - 1, "open");
  const say = (bytes: Uint8Array): void => {
    sessions[0]!.send(bytes, "foreground");
    pump(0);
  };
  dial(guestEnd());
  expect(await happened()).toEqual(["pupil"]);
  return { server, happened, dial, say };
}

test("a guest counts as proved, and gets the ICE servers, only once and while the gate admits it", async () => {
  const { server, happened } = await serverWithGuest();
  server.handOut(list);
  expect(await happened()).toEqual([]);
  server.setAdmitted(GUEST, true);
  expect(await happened()).toEqual(["proved", list]);
  server.setAdmitted(GUEST, false);
  server.handOut([]);
  expect(await happened()).toEqual([]);
});

test("an admitted guest gets each change once, also if its link refused the first attempt", async () => {
  const { server, happened } = await serverWithGuest();
  server.setAdmitted(GUEST, true);
  server.publish("a report");
  expect(await happened()).toEqual(["proved", []]);
  const send = vi.spyOn(LinkRunner.prototype, "send").mockReturnValueOnce(false);
  onTestFinished(() => send.mockRestore());
  server.handOut(list);
  expect(await happened()).toEqual([]);
  server.publish("a report");
  server.publish("another report");
  expect(await happened()).toEqual([list]);
});

test("a guest cannot announce a server, and a classmate with its id cannot end its link", async () => {
  const { happened, dial, say } = await serverWithGuest();
  say(encodeServerNews({ iceServers: [], servers: [{ node: tab, address: "ws://server.test" }] }));
  dial(guestEnd({}, sharedGrant, filled(9)));
  expect(await happened()).toEqual(["AccessError"]);
  say(Uint8Array.of(0, 1));
  expect(await happened()).toEqual(["received"]);
});
