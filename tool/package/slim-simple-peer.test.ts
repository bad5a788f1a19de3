import type { EventEmitter } from "node:events";
import { expect, test } from "vitest";
import { slimSimplePeer } from "./slim-simple-peer.ts";

test("the slim simple-peer has its licence, and closes after reporting a DOMException with a code", async () => {
  const code = await slimSimplePeer();
  expect(code).toMatch(/Copyright \(c\) Feross[^]*Permission is hereby granted/);
  const url = `data:text/javascript,${encodeURIComponent(`${code}\n//# sourceURL=simple-peer`)}`;
  const { default: Peer } = (await import(/* @vite-ignore */ url)) as {
    default: new (options: object) => EventEmitter;
  };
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
