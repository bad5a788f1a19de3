import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { MalformedMessageError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { decodeLinkPayload, wrapNodeMessage } from "./link-payload.ts";
import { decodeServerNews, encodeServerNews } from "./signaling-news.ts";

const server = { node: "a".repeat(32) as NodeId, address: "wss://one.test/signal" };
const news = { iceServers: [{ urls: ["turn:one.test"], username: "zoë", credential: "x" }], servers: [server] };

test("a server update is read as written, and no other link message has its kind", () => {
  expect(decodeServerNews(encodeServerNews(news))).toEqual(news);
  expect(decodeServerNews(wrapNodeMessage(new Uint8Array([2])))).toBeUndefined();
  expect(() => decodeLinkPayload(encodeServerNews(news))).toThrow("is unknown");
});

test.each([
  ["truncated", utf8Encode("\u0002{")],
  ["too many servers", encodeServerNews({ ...news, servers: Array.from({ length: 9 }, () => server) })],
  ["no WebSocket address", encodeServerNews({ ...news, servers: [{ ...server, address: "https://one.test/" }] })],
])("a server update is refused: %s", (_, bytes) => {
  expect(() => decodeServerNews(bytes)).toThrow(MalformedMessageError);
});
