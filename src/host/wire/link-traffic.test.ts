import * as fc from "fast-check";
import { expect, test } from "vitest";
import { guestId } from "../../core/dynamo/protocol/person.ts";
import { type Actor, KEY_BYTES_MAX, type Key, VALUE_BYTES_MAX } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import { encodeMessage } from "./codec.ts";
import { GUEST_MESSAGE_BYTES_MAX } from "./frame.ts";
import { encodeRoute, wrapNodeMessage } from "./link-payload.ts";
import { readLinkTraffic } from "./link-traffic.ts";
import { encodeServerNews } from "./signaling-news.ts";
import { GUEST, MEMBER } from "./testing/guest-ends.ts";
import { messageOfKind } from "./testing/message-arbitraries.ts";

const route = { from: GUEST, to: MEMBER, session: 1, sequence: 1, hops: 2, payload: "signal" };
const classmate = guestId("a".repeat(20), "0001");

test.each([
  ["server news", encodeServerNews({ iceServers: [], servers: [{ node: MEMBER, address: "ws://server.test" }] })],
  ["a signal in a member's name", encodeRoute({ ...route, from: MEMBER })],
  ["a signal in another guest's name", encodeRoute({ ...route, from: classmate })],
  ["a signal to another guest", encodeRoute({ ...route, to: classmate })],
])("%s is read from a member and dropped from a guest", (_, message) => {
  expect(readLinkTraffic(MEMBER, message)).toBeDefined();
  expect(readLinkTraffic(GUEST, message)).toBeUndefined();
});

test("a guest's own signal gets a single hop", () => {
  expect(readLinkTraffic(GUEST, encodeRoute(route))).toEqual({ kind: "route", route: { ...route, hops: 1 } });
});

test("the largest put that a guest may make fits into its link", async () => {
  const put = (await fc.sample(messageOfKind["coordinate-put"], { numRuns: 1 }))[0] as Extract<
    Message,
    { kind: "coordinate-put" }
  >;
  const context = Array.from({ length: 4_096 }, (_, i) => ({
    actor: i.toString(16).padStart(4, "0").repeat(12) as Actor,
    counter: Number.MAX_SAFE_INTEGER,
  }));
  const write = { ...put.write, context, value: new Uint8Array(VALUE_BYTES_MAX) };
  const { length } = wrapNodeMessage(encodeMessage({ ...put, key: "k".repeat(KEY_BYTES_MAX) as Key, write }, 1));
  expect(length).toBeGreaterThan(VALUE_BYTES_MAX + 4_096 * 32);
  expect(length).toBeLessThanOrEqual(GUEST_MESSAGE_BYTES_MAX);
});
