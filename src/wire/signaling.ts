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

import { LoneSurrogateError, utf8Length } from "../base/bytes.ts";
import { OversizedError, ProtocolVersionError } from "../base/errors.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import {
  finishEncoding,
  malformed,
  oversized,
  readByte,
  readRest,
  startDecoding,
  startEncoding,
  writeByte,
  writeRaw,
} from "./primitives.ts";
import {
  fitting,
  integer,
  list,
  Misfit,
  node,
  object,
  oneOf,
  or,
  type Shape,
  text,
  variant,
} from "../core/protocol/shapes.ts";
import { NODE_BYTES, nodeId } from "./values.ts";

/** The version of these messages and envelopes. Both ends must use the same. */
export const SIGNALING_PROTOCOL = 1;
/** The largest text message, in bytes of UTF-8. */
export const TEXT_BYTES_MAX = 65_536;
/**
 * The largest payload of a signal, in characters. JSON escaping makes it longer, and the whole message must still fit
 * into {@link TEXT_BYTES_MAX}.
 */
export const PAYLOAD_CHARACTERS_MAX = 49_152;
/** The maximum number of nodes in one browser's room, and in a `joined`. A server announces the rest with `present`. */
export const ROOM_MEMBERS_MAX = 64;
/** The largest payload of a relay envelope. */
export const RELAY_BYTES_MAX = 65_536;
const RELAY_HEADER_BYTES = 1 + NODE_BYTES;

export const signalingErrorCodes = [
  "malformed",
  "oversized",
  "protocol-version",
  "room-full",
  "too-many-rooms",
  "rate-limited",
  "duplicate-node",
  "not-joined",
  // Older builds reject the following codes, so they are sent only to a node that has presented a ticket.
  "id-in-use",
  "other-cluster",
] as const;
export type SignalingErrorCode = (typeof signalingErrorCodes)[number];

const session = text(1, 64);
const payload = text(0, PAYLOAD_CHARACTERS_MAX);
const protocol = oneOf(SIGNALING_PROTOCOL);

/** A `join` or `here` of another protocol version may have different fields, so the version is checked first. */
const anyGreeting = object({ type: oneOf("join", "here"), protocol: integer() });
const clientMessage = variant(
  {
    join: { protocol, cluster: text(1, Infinity, /^[A-Za-z0-9_-]{1,64}$/), node },
    signal: { to: node, session, payload },
    leave: {},
  },
  "refused",
);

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
    signal: { from: node, session, payload },
    undeliverable: { to: node, session },
    error: { code: oneOf(...signalingErrorCodes), message: text(0, 1_024) },
  },
  "refused",
);

const roomMessage = variant(
  { here: { protocol, node }, signal: { from: node, to: node, session, payload } },
  "refused",
);

/** From a tab to the server. */
export type ClientMessage = ReturnType<typeof clientMessage>;
/** From the server to a tab. */
export type ServerMessage = ReturnType<typeof serverMessage>;
/** From a tab to all tabs of the same browser in the same room. */
export type RoomMessage = ReturnType<typeof roomMessage>;

/** @throws MalformedMessageError, OversizedError, or ProtocolVersionError for a `join` of another protocol. */
export function parseClientMessage(text: string): ClientMessage {
  return validate(clientMessage, greeted(text));
}

/** @throws MalformedMessageError or OversizedError. */
export function parseServerMessage(text: string): ServerMessage {
  return validate(serverMessage, parseJson(text));
}

/** @throws MalformedMessageError, OversizedError, or ProtocolVersionError for a `here` of another protocol. */
export function parseRoomMessage(text: string): RoomMessage {
  return validate(roomMessage, greeted(text));
}

/** @throws OversizedError when the text would have over {@link TEXT_BYTES_MAX} bytes. */
export function formatMessage(message: ClientMessage | ServerMessage | RoomMessage): string {
  const text = JSON.stringify(message);
  assertTextLength(text);
  return text;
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
  assertProtocol(version);
  return { node: nodeId.read(decoder), bytes: readRest(decoder) };
}

function greeted(text: string): unknown {
  const parsed = parseJson(text);
  const greeting = fitting(anyGreeting, parsed);
  if (greeting !== undefined) assertProtocol(greeting.protocol);
  return parsed;
}

function parseJson(text: string): unknown {
  assertTextLength(text);
  try {
    return JSON.parse(text);
  } catch {
    throw malformed("it is not JSON");
  }
}

function assertTextLength(text: string): void {
  let length = text.length;
  try {
    if (length <= TEXT_BYTES_MAX) length = utf8Length(text);
  } catch (error) {
    if (error instanceof LoneSurrogateError) throw malformed("it contains a lone surrogate");
    throw error;
  }
  if (length > TEXT_BYTES_MAX) throw oversized("A signaling message", length, TEXT_BYTES_MAX);
}

function assertProtocol(theirs: number): void {
  if (theirs !== SIGNALING_PROTOCOL) throw new ProtocolVersionError(`${SIGNALING_PROTOCOL}`, `${theirs}`);
}

function validate<T>(shape: Shape<T>, parsed: unknown): T {
  try {
    return shape(parsed, []);
  } catch (error) {
    if (!(error instanceof Misfit)) throw error;
    if (error.path.length === 0) throw malformed("the message type is unknown");
    const place = error.path.join(".");
    if (error.isTooLong)
      throw new OversizedError(`The field ${place} is too long. The message was dropped and nothing was changed.`);
    throw malformed(`the field ${place.slice(0, 64)} is missing, wrong or unknown`);
  }
}
