/**
 * The messages between a tab and the signaling server, on one WebSocket: JSON for discovery and signaling, and binary
 * for relaying.
 *
 * A tab joins its cluster's room, learns which nodes are present, and sends them signals (offers, answers and
 * candidates) through the server. Signals are encrypted, so the server cannot read them; it only adds `from`. If two
 * nodes cannot connect by WebRTC, the server relays their encrypted frames. Tabs of one browser need no server and
 * broadcast `RoomMessage`s instead.
 *
 * Every message is checked against a strict schema and rebuilt from its known fields, so that `__proto__` and other
 * unknown fields are never passed on.
 */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import {
  finishEncoding,
  oversized,
  readByte,
  readRest,
  startDecoding,
  startEncoding,
  writeByte,
  writeRaw,
} from "./primitives.ts";
import { integer, list, node, object, oneOf, or, text, variant } from "../../core/dynamo/protocol/shapes.ts";
import {
  RELAY_BYTES_MAX,
  ROOM_MEMBERS_MAX,
  type RoomMessage,
  SIGNALING_PROTOCOL,
  assertProtocol,
  formatJson,
  greeted,
  parseJson,
  payload,
  protocol,
  session,
  validate,
} from "./room-messages.ts";
import { NODE_BYTES, nodeId } from "./values.ts";
import { VISITORS_MAX } from "./visit-log.ts";

export {
  PAYLOAD_CHARACTERS_MAX,
  RELAY_BYTES_MAX,
  ROOM_MEMBERS_MAX,
  type RoomMessage,
  SIGNALING_PROTOCOL,
  TEXT_BYTES_MAX,
  parseRoomMessage,
} from "./room-messages.ts";

const RELAY_HEADER_BYTES = 1 + NODE_BYTES;

export const signalingErrorCodes = [
  "malformed",
  "oversized",
  // Protocol 1 has this in place of the message `other-protocol`.
  "protocol-version",
  "room-full",
  "too-many-rooms",
  "rate-limited",
  "duplicate-node",
  "not-joined",
  "id-in-use",
  "other-cluster",
] as const;
export type SignalingErrorCode = (typeof signalingErrorCodes)[number];

const cluster = text(1, Infinity, /^[A-Za-z0-9_-]{1,64}$/);
/** See `join-ticket.ts`. */
const ticket = object({ key: text(32, 256, /^(?:[0-9a-f]{2})*$/), token: text(0, 32, /^(?:[0-9a-f]{32})?$/) });
const clientMessage = variant(
  {
    join: { protocol, cluster, node, ticket },
    signal: { to: node, session, payload },
    leave: {},
    /** Asks for a `probe-reply`, because a page cannot see the pings of its WebSocket. */
    probe: {},
    /** Sent in place of a join; see `secret-succession.ts`, which also has the reply. */
    succession: { cluster, challenge: text(64, 64, /^[0-9a-f]*$/), pins: list(64, text(32, 32)) },
  },
  "refused",
);

const time = integer(0);
const visitor = object({ node, arrivedAt: or(null, time), cameAt: or(null, time), leftAt: or(null, time) });
const serverMessage = variant(
  {
    joined: {
      node,
      /** The nodes present in the room. */
      members: list(ROOM_MEMBERS_MAX, node),
      /** The server's own node in this cluster, if it has one. */
      seed: or(null, node),
    },
    present: { node },
    absent: { node },
    /** When members were online; see `visit-log.ts`. The first lists them all, and later ones the changes. */
    visits: { time, since: time, visitors: list(VISITORS_MAX, visitor) },
    signal: { from: node, session, payload },
    undeliverable: { to: node, session },
    "probe-reply": {},
    /** Precedes `joined` if the server keeps sealed hints for this cluster; see `host/mailbox`. */
    mailbox: {},
    /** The STUN and TURN servers for a room in which the server has no node. `checkIceServers` validates them. */
    "ice-servers": { iceServers: list(16, (entry): unknown => entry) },
    /** Refuses a `join` of another protocol, and names the server's own. */
    "other-protocol": { protocol: integer() },
    error: { code: oneOf(...signalingErrorCodes), message: text(0, 1_024) },
  },
  "refused",
);

/** From a tab to the server. */
export type ClientMessage = ReturnType<typeof clientMessage>;
/** From the server to a tab. */
export type ServerMessage = ReturnType<typeof serverMessage>;

/** @throws MalformedMessageError, OversizedError, or ProtocolVersionError for a `join` of another protocol. */
export function parseClientMessage(text: string): ClientMessage {
  return validate(clientMessage, greeted(text));
}

/** @throws MalformedMessageError or OversizedError. */
export function parseServerMessage(text: string): ServerMessage {
  return validate(serverMessage, parseJson(text));
}

/** @throws OversizedError when the text would have over {@link TEXT_BYTES_MAX} bytes. */
export function formatMessage(message: ClientMessage | ServerMessage | RoomMessage): string {
  return formatJson(message);
}

/**
 * A binary WebSocket message: `version node payload`. `node` is the destination in a sent message and the source in
 * a received one.
 */
export function encodeRelay(node: NodeId, bytes: Uint8Array): Uint8Array {
  if (bytes.length > RELAY_BYTES_MAX) throw oversized("A relayed frame", bytes.length, RELAY_BYTES_MAX);
  const encoder = startEncoding();
  writeByte(encoder, SIGNALING_PROTOCOL);
  nodeId.write(encoder, node);
  writeRaw(encoder, bytes);
  return finishEncoding(encoder);
}

/**
 * The returned `bytes` are a view of `envelope`, not a copy, because a frame is forwarded or decrypted immediately.
 * @throws MalformedMessageError, OversizedError, ProtocolVersionError.
 */
export function decodeRelay(envelope: Uint8Array): { node: NodeId; bytes: Uint8Array } {
  if (envelope.length > RELAY_BYTES_MAX + RELAY_HEADER_BYTES) {
    throw oversized("A relay envelope", envelope.length, RELAY_BYTES_MAX + RELAY_HEADER_BYTES);
  }
  const decoder = startDecoding(envelope);
  const version = readByte(decoder, "the version");
  assertProtocol(version, "server");
  return { node: nodeId.read(decoder), bytes: readRest(decoder) };
}
