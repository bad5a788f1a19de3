import type { EventEmitter } from "node:events";
import { expect, test, vi } from "vitest";
import { slimSimplePeer } from "./slim-simple-peer.ts";

const code = await slimSimplePeer();
const url = `data:text/javascript,${encodeURIComponent(`${code}\n//# sourceURL=simple-peer`)}`;
const { default: Peer } = (await import(/* @vite-ignore */ url)) as {
  default: new (options: object) => EventEmitter & { send(data: string): void; destroy(): void };
};

test("the slim simple-peer has its licence, and closes after reporting a DOMException with a code", async () => {
  expect(code).toMatch(/Copyright \(c\) Feross[^]*Permission is hereby granted/);
  const channel = { onerror: (_: { error: Error }) => {}, close() {} };
  class RTCPeerConnection {
    createDataChannel = () => channel;
    close() {}
  }
  const peer = new Peer({ channelConfig: { negotiated: true }, wrtc: { RTCPeerConnection } });
  const codes: string[] = [];
  peer.on("error", (error: { code: string }) => codes.push(error.code));
  channel.onerror({ error: new DOMException("The other side has closed.", "OperationError") });
  await new Promise((resolve) => peer.once("close", resolve));
  expect(codes).toEqual(["ERR_DATA_CHANNEL"]);
});

test("the slim simple-peer sends on an open channel, and never polls the connection's statistics", () => {
  const channel = { onopen() {}, send: vi.fn(), close() {} };
  const connection = {
    createDataChannel: () => channel,
    iceConnectionState: "connected",
    oniceconnectionstatechange() {},
    getStats: vi.fn(() => new Promise(() => {})),
    close() {},
  };
  function RTCPeerConnection() {
    return connection;
  }
  const peer = new Peer({ channelConfig: { negotiated: true }, wrtc: { RTCPeerConnection } });
  connection.oniceconnectionstatechange();
  channel.onopen();
  peer.send("frame");
  peer.destroy();
  expect(channel.send.mock.calls).toEqual([["frame"]]);
  expect(connection.getStats).not.toHaveBeenCalled();
});
