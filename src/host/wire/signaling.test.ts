import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { MalformedMessageError, OversizedError, ProtocolVersionError, TabringError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { mutated, nodeId } from "./testing/message-arbitraries.ts";
import {
  type ClientMessage,
  decodeRelay,
  encodeRelay,
  formatMessage,
  parseClientMessage,
  parseRoomMessage,
  parseServerMessage,
  PAYLOAD_CHARACTERS_MAX,
  RELAY_BYTES_MAX,
  type RoomMessage,
  type ServerMessage,
  signalingErrorCodes,
  TEXT_BYTES_MAX,
} from "./signaling.ts";

const alice = "a".repeat(32) as NodeId;
const session = fc.string({ minLength: 1, maxLength: 64 });
const payload = fc.string({ maxLength: 300 });

const ofClient: { readonly [T in ClientMessage["type"]]: fc.Arbitrary<Extract<ClientMessage, { type: T }>> } = {
  join: fc.record(
    {
      type: fc.constant("join"),
      protocol: fc.constant(2),
      cluster: fc.stringMatching(/^[A-Za-z0-9_-]{1,64}$/),
      node: nodeId,
      ticket: fc.record({ key: nodeId, token: nodeId }, { noNullPrototype: true }),
    },
    { noNullPrototype: true },
  ),
  probe: fc.constant({ type: "probe" }),
  signal: fc.record({ type: fc.constant("signal"), to: nodeId, session, payload }, { noNullPrototype: true }),
  leave: fc.record({ type: fc.constant("leave") }, { noNullPrototype: true }),
  succession: fc.record(
    {
      type: fc.constant("succession"),
      cluster: fc.stringMatching(/^[A-Za-z0-9_-]{1,64}$/),
      challenge: fc.stringMatching(/^[0-9a-f]{64}$/),
      pins: fc.array(nodeId, { maxLength: 4 }),
    },
    { noNullPrototype: true },
  ),
};
const ofServer: { readonly [T in ServerMessage["type"]]: fc.Arbitrary<Extract<ServerMessage, { type: T }>> } = {
  joined: fc.record(
    {
      type: fc.constant("joined"),
      node: nodeId,
      members: fc.array(nodeId, { maxLength: 64 }),
      seed: fc.option(nodeId),
    },
    { noNullPrototype: true },
  ),
  present: fc.record({ type: fc.constant("present"), node: nodeId }, { noNullPrototype: true }),
  absent: fc.record({ type: fc.constant("absent"), node: nodeId }, { noNullPrototype: true }),
  signal: fc.record({ type: fc.constant("signal"), from: nodeId, session, payload }, { noNullPrototype: true }),
  undeliverable: fc.record({ type: fc.constant("undeliverable"), to: nodeId, session }, { noNullPrototype: true }),
  visits: fc.constant({
    type: "visits",
    time: 9,
    since: 1,
    visitors: [{ node: alice, arrivedAt: null, cameAt: 2, leftAt: 5 }],
  }),
  "other-protocol": fc.constant({ type: "other-protocol", protocol: 3 }),
  mailbox: fc.constant({ type: "mailbox" }),
  "probe-reply": fc.constant({ type: "probe-reply" }),
  "ice-servers": fc.constant({ type: "ice-servers", iceServers: [{ urls: "stun:one.test" }] }),
  error: fc.record(
    { type: fc.constant("error"), code: fc.constantFrom(...signalingErrorCodes), message: payload },
    { noNullPrototype: true },
  ),
};
const ofRoom: { readonly [T in RoomMessage["type"]]: fc.Arbitrary<Extract<RoomMessage, { type: T }>> } = {
  here: fc.record({ type: fc.constant("here"), protocol: fc.constant(2), node: nodeId }, { noNullPrototype: true }),
  signal: fc.record(
    { type: fc.constant("signal"), from: nodeId, to: nodeId, session, payload },
    { noNullPrototype: true },
  ),
};

describe("round trip", () => {
  for (const [type, arbitrary] of Object.entries<fc.Arbitrary<ClientMessage>>(ofClient)) {
    test(`${type} from a tab`, async () => {
      await fc.assert(
        fc.property(arbitrary, (m) => void expect(parseClientMessage(formatMessage(m))).toStrictEqual(m)),
      );
    });
  }
  for (const [type, arbitrary] of Object.entries<fc.Arbitrary<RoomMessage>>(ofRoom)) {
    test(`${type} among the tabs of one browser`, async () => {
      await fc.assert(fc.property(arbitrary, (m) => void expect(parseRoomMessage(formatMessage(m))).toStrictEqual(m)));
    });
  }
  for (const [type, arbitrary] of Object.entries<fc.Arbitrary<ServerMessage>>(ofServer)) {
    test(`${type} from the server`, async () => {
      await fc.assert(
        fc.property(arbitrary, (m) => void expect(parseServerMessage(formatMessage(m))).toStrictEqual(m)),
      );
    });
  }
});

describe("refused", () => {
  const join = { type: "join", protocol: 2, cluster: "shop", node: alice, ticket: { key: alice, token: "" } };
  const signal = { type: "signal", to: alice, session: "s", payload: "{}" };
  const malformed: Record<string, string> = {
    "not JSON": "{",
    nothing: "",
    null: "null",
    "a number": "7",
    "a list": "[]",
    "deep nesting": "[".repeat(60_000),
    "no type": "{}",
    "an unknown type": '{"type":"shout"}',
    "a server's message from a tab": JSON.stringify({ type: "present", node: alice }),
    "a missing field": JSON.stringify({ ...join, node: undefined }),
    "an unknown field": JSON.stringify({ ...join, admin: true }),
    "a node id in upper case": JSON.stringify({ ...join, node: alice.toUpperCase() }),
    "a node id that is a list": JSON.stringify({ ...join, node: [alice] }),
    "an empty cluster": JSON.stringify({ ...join, cluster: "" }),
    "a cluster of 65 characters": JSON.stringify({ ...join, cluster: "c".repeat(65) }),
    "a cluster with a slash": JSON.stringify({ ...join, cluster: "a/b" }),
    "a cluster with a line end": JSON.stringify({ ...join, cluster: "shop\n" }),
    "a protocol that is text": JSON.stringify({ ...join, protocol: "1" }),
    "an empty session": JSON.stringify({ ...signal, session: "" }),
    "a payload that is no text": JSON.stringify({ ...signal, payload: {} }),
    "a lone surrogate": '{"type":"\ud800"}',
  };
  for (const [name, text] of Object.entries(malformed)) {
    test(name, () => {
      expect(() => parseClientMessage(text)).toThrow(MalformedMessageError);
      expect(() => parseClientMessage(text)).not.toThrow(OversizedError);
    });
  }

  test("among tabs of one browser: messages for the server, incomplete ones, and other protocols", () => {
    expect(() => parseRoomMessage(JSON.stringify(join))).toThrow(MalformedMessageError);
    expect(() => parseRoomMessage(JSON.stringify(signal))).toThrow(MalformedMessageError);
    expect(() => parseRoomMessage(JSON.stringify({ type: "here", protocol: 3, name: "x" }))).toThrow(
      ProtocolVersionError,
    );
    const long = { ...signal, from: alice, payload: "x".repeat(PAYLOAD_CHARACTERS_MAX + 1) };
    expect(() => parseRoomMessage(JSON.stringify(long))).toThrow(OversizedError);
  });

  test("a text or field that is too long", () => {
    expect(() => parseClientMessage(" ".repeat(TEXT_BYTES_MAX + 1))).toThrow(OversizedError);
    expect(() => parseClientMessage(`"${"é".repeat(TEXT_BYTES_MAX / 2)}"`)).toThrow(OversizedError);
    const long = JSON.stringify({ ...signal, payload: "x".repeat(PAYLOAD_CHARACTERS_MAX + 1) });
    expect(() => parseClientMessage(long)).toThrow(OversizedError);
    expect(() => parseClientMessage(JSON.stringify({ ...signal, session: "s".repeat(65) }))).toThrow(OversizedError);
    const crowd = { type: "joined", node: alice, members: Array<NodeId>(65).fill(alice), seed: null };
    expect(() => parseServerMessage(JSON.stringify(crowd))).toThrow(OversizedError);
    const quotes: ClientMessage = { type: "signal", to: alice, session: "s", payload: '"'.repeat(40_000) };
    expect(() => formatMessage(quotes)).toThrow(OversizedError);
  });

  test("the longest payload is accepted", () => {
    const longest: ClientMessage = {
      type: "signal",
      to: alice,
      session: "s",
      payload: "x".repeat(PAYLOAD_CHARACTERS_MAX),
    };
    expect(parseClientMessage(formatMessage(longest))).toStrictEqual(longest);
  });

  test("another protocol version, whatever its join looks like", () => {
    const later = { type: "join", protocol: 3, rooms: ["shop"] };
    expect(() => parseClientMessage(JSON.stringify(later))).toThrow(ProtocolVersionError);
  });

  test("an unknown error code", () => {
    const error = { type: "error", code: "teapot", message: "" };
    expect(() => parseServerMessage(JSON.stringify(error))).toThrow(MalformedMessageError);
  });

  test("keys such as __proto__, which change no prototype", () => {
    for (const key of ["__proto__", "constructor", "prototype", "toString", "hasOwnProperty"]) {
      const text = `{"type":"leave","${key}":{"polluted":true}}`;
      expect(() => parseClientMessage(text)).toThrow(MalformedMessageError);
    }
    expect(() => parseClientMessage('{"__proto__":{"type":"leave"}}')).toThrow(MalformedMessageError);
    expect(({} as { polluted?: boolean }).polluted).toBeUndefined();
  });

  test("changed messages are refused with a typed error", async () => {
    const texts = fc.oneof(...Object.values<fc.Arbitrary<ClientMessage>>(ofClient)).map(formatMessage);
    const changed = texts
      .chain((text) => mutated(Buffer.from(text)))
      .map((bytes) => Buffer.from(bytes).toString("utf8"));
    await fc.assert(
      fc.property(changed, (text) => {
        try {
          parseClientMessage(text);
        } catch (error) {
          expect(error).toBeInstanceOf(TabringError);
        }
      }),
      { numRuns: 2_000 },
    );
  });
});

describe("relay envelopes", () => {
  test("round trip", async () => {
    await fc.assert(
      fc.property(nodeId, fc.uint8Array({ maxLength: 900 }), (node, bytes) => {
        const envelope = encodeRelay(node, bytes);
        expect(envelope.length).toBe(17 + bytes.length);
        expect(decodeRelay(envelope)).toStrictEqual({ node, bytes });
        expect(decodeRelay(Buffer.from(envelope))).toStrictEqual({ node, bytes });
      }),
    );
  });

  test("the largest is accepted, a larger one is not", () => {
    const largest = encodeRelay(alice, new Uint8Array(RELAY_BYTES_MAX));
    expect(decodeRelay(largest).bytes.length).toBe(RELAY_BYTES_MAX);
    expect(() => encodeRelay(alice, new Uint8Array(RELAY_BYTES_MAX + 1))).toThrow(OversizedError);
    expect(() => decodeRelay(Uint8Array.of(...largest, 0))).toThrow(OversizedError);
  });

  test("envelopes that are too short and other versions are refused", () => {
    const envelope = encodeRelay(alice, new Uint8Array(0));
    for (let end = 0; end < envelope.length; end++) {
      expect(() => decodeRelay(envelope.subarray(0, end))).toThrow(MalformedMessageError);
    }
    envelope[0] = 3;
    expect(() => decodeRelay(envelope)).toThrow(ProtocolVersionError);
  });
});
