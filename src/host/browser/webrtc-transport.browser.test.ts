/**
 * Real WebRTC with simple-peer in a real browser. Only the signaling server is simulated, by a room in the same page.
 */

import { expect, test, vi } from "vitest";
import { toHex } from "../../base/bytes.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { TransportHandlers } from "../driver/ports.ts";
import { describeTransportContract } from "../driver/testing/transport-contract.ts";
import { InMemoryRoom } from "./testing/in-memory-room.ts";
import { connectWithSimplePeer } from "./late-connection.ts";
import type { Binding, RtcConnection } from "./rtc-connection.ts";
import type { RtcSignal } from "./signal-payload.ts";
import { WebRtcTransport, type WebRtcTransportOptions } from "./webrtc-transport.ts";
import { pageClock as clock } from "./page-clock.ts";

const random = (count: number) => crypto.getRandomValues(new Uint8Array(count));
const newId = () => toHex(random(16)) as NodeId;
const [secret, otherSecret] = [random(32), random(32)];

function tab(room: InMemoryRoom, self: NodeId, options: Partial<WebRtcTransportOptions> = {}): WebRtcTransport {
  const signaling = room.client(self);
  return new WebRtcTransport({
    self,
    cluster: "shop",
    secret,
    seeds: [],
    random,
    clock,
    greet: false,
    signaling,
    ...options,
  });
}

describeTransportContract("a relayed link that moves to WebRTC", () => {
  const room = new InMemoryRoom(queueMicrotask);
  const [aId, bId, strangerId] = [newId(), newId(), newId()];
  return Promise.resolve({
    a: tab(room, aId),
    aId,
    b: tab(room, bId),
    bId,
    stranger: { id: strangerId, transport: tab(room, strangerId, { secret: otherSecret }) },
    cleanup: () => Promise.resolve(),
  });
});

/** Makes two connections negotiate with each other, and resolves with the certificates that each reports. */
async function connectedPair(): Promise<{
  connections: RtcConnection[];
  bindings: Binding[];
  closed: Promise<string>[];
}> {
  const connections: RtcConnection[] = [];
  const closed: Promise<string>[] = [];
  const bindings = [0, 1].map(
    (i) =>
      new Promise<Binding>((open) => {
        closed[i] = new Promise((closedBecause) => {
          connections[i] = connectWithSimplePeer(i === 0, {
            signal: (data: RtcSignal) => connections[1 - i]?.signal(data),
            open,
            frame: () => {},
            drained: () => {},
            closed: closedBecause,
          });
        });
      }),
  );
  return { connections, bindings: await Promise.all(bindings), closed };
}

test("both ends see the same two certificates, swapped", async () => {
  const { connections, bindings } = await connectedPair();
  const [one, two] = bindings.map(({ local, remote }) => [toHex(local), toHex(remote)]);
  expect(one).toEqual([two![1], two![0]]);
  expect(one![0]).toMatch(/^[0-9a-f]{64}$/);
  expect(one![0]).not.toBe(one![1]);
  for (const connection of connections) connection.destroy();
});

test("a frame that is too large ends the connection with a reason of our own, and does not throw", async () => {
  const { connections, closed } = await connectedPair();
  connections[0]!.send(new Uint8Array(300_000));
  expect(await closed[0]).toBe("the data channel accepts no more data");
  // The other end reports the error or the close, whichever the browser delivers first.
  expect(["the connection was closed", "the data channel broke"]).toContain(await closed[1]);
});

test("without the server, two tabs are linked through a common neighbour", async () => {
  const room = new InMemoryRoom(queueMicrotask);
  const ids = [newId(), newId(), newId()] as const;
  const transports = ids.map((id) => tab(room, id));
  const [left, middle, right] = transports as [WebRtcTransport, WebRtcTransport, WebRtcTransport];
  let wake = () => {};
  const handlers: TransportHandlers = {
    connected: () => wake(),
    moved: () => wake(),
    lost: () => wake(),
    received: () => {},
    refused: (error) => {
      throw error;
    },
  };
  for (const transport of transports) await transport.open(handlers);
  const until = async (condition: () => boolean) => {
    while (!condition()) await new Promise<void>((resolve) => (wake = resolve));
  };
  left.connect(ids[1]);
  right.connect(ids[1]);
  await until(() => [ids[0], ids[2]].every((id) => middle.linkOf(id) === "webrtc"));
  await until(() => [left, right].every((end) => end.linkOf(ids[1]) === "webrtc"));
  room.takeDown();
  left.connect(ids[2]);
  await until(() => left.linkOf(ids[2]) === "webrtc" && right.linkOf(ids[0]) === "webrtc");
  expect(left.seedState).toBe("connecting");
  for (const transport of transports) await transport.close();
});

test("an ICE address that the browser rejects is reported, and the link is made without it", async () => {
  const room = new InMemoryRoom(queueMicrotask);
  const [good, bad] = ["stun:127.0.0.1:3478", "stun:127.0.0.1?transport=udp"];
  const ids = [newId(), newId()] as const;
  const transports = ids.map((id) => tab(room, id, { iceServers: [{ urls: [good, bad] }] }));
  const offers = vi.spyOn(RTCPeerConnection.prototype, "createOffer");
  const refused: Error[] = [];
  for (const transport of transports)
    await transport.open({ connected() {}, lost() {}, received() {}, refused: (error) => refused.push(error) });
  transports[0]!.connect(ids[1]);
  await expect.poll(() => transports[0]!.linkOf(ids[1]), { timeout: 60_000 }).toBe("webrtc");
  expect(refused).toMatchObject(ids.map(() => ({ name: "RtcRefusedError", url: bad })));
  const used = (offers.mock.contexts.at(-1) as RTCPeerConnection).getConfiguration().iceServers;
  expect(used?.flatMap(({ urls }) => urls)).toEqual([good]);
  for (const transport of transports) await transport.close();
});
