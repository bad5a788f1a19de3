import { expect, test } from "vitest";
import type { NodeId } from "../../src/core/protocol/identifiers.ts";
import { LeapingClock } from "../../src/driver/leaping-clock.ts";
import { LinkRunner, TurnFlusher } from "../../src/driver/link-runner.ts";
import { NONCE_BYTES } from "../../src/wire/handshake.ts";
import { RELAYED_FRAME_BYTES_MAX, decodeRelayPayload, encodeRelayPayload } from "../../src/wire/link-payload.ts";
import { decodeServerNews } from "../../src/wire/signaling-news.ts";
import { SeedTransport } from "./seed-transport.ts";
import type { SeedListeners } from "../server.ts";

const [seed, tab] = ["1", "2"].map((digit) => digit.repeat(32)) as [NodeId, NodeId];
const list = [{ urls: "stun:one.test" }];
const nothing = (): void => {};

test.each([
  ["no news", 2, ["up"]],
  ["the news, and each change once", 3, ["up", [], list]],
])("a tab gets %s if it supports protocol %i", async (_, max, expected) => {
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
    { ...ends, binding: undefined, frameBytesMax: RELAYED_FRAME_BYTES_MAX, protocol: { min: 1, max } },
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
  expect(story).toEqual(expected);
});
