/**
 * The signaling messages between the tabs of one browser, and the limits and checks that they share with those of a
 * server (`signaling.ts`). They have their own file because a page needs them at startup, before it loads its links.
 */

import { LoneSurrogateError, utf8Length } from "../../base/bytes.ts";
import { OversizedError, type ProtocolSpeaker, ProtocolVersionError } from "../../base/errors.ts";
import {
  fitting,
  integer,
  Misfit,
  node,
  object,
  oneOf,
  type Shape,
  text,
  variant,
} from "../../core/dynamo/protocol/shapes.ts";
import { malformed, oversized } from "./primitives.ts";

/**
 * The version of these messages and envelopes. Both ends must use the same. Every future version must keep what tells
 * an end that it is outdated: the `type` and `protocol` of a greeting, and the server's `other-protocol`.
 */
export const SIGNALING_PROTOCOL = 2;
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

export const session = text(1, 64);
export const payload = text(0, PAYLOAD_CHARACTERS_MAX);
export const protocol = oneOf(SIGNALING_PROTOCOL);

/** A `join` or `here` of another protocol version may have different fields, so the version is checked first. */
const anyGreeting = object({ type: oneOf("join", "here"), protocol: integer() });
const roomMessage = variant(
  { here: { protocol, node }, signal: { from: node, to: node, session, payload } },
  "refused",
);

/** From a tab to all tabs of the same browser in the same room. */
export type RoomMessage = ReturnType<typeof roomMessage>;

/** @throws MalformedMessageError, OversizedError, or ProtocolVersionError for a `here` of another protocol. */
export function parseRoomMessage(text: string): RoomMessage {
  return validate(roomMessage, greeted(text));
}

/** @throws OversizedError when the text would have over {@link TEXT_BYTES_MAX} bytes. */
export function formatJson(message: { readonly type: string }): string {
  const text = JSON.stringify(message);
  assertTextLength(text);
  return text;
}

export function greeted(text: string): unknown {
  const parsed = parseJson(text);
  const greeting = fitting(anyGreeting, parsed);
  if (greeting !== undefined) assertProtocol(greeting.protocol, "tab");
  return parsed;
}

export function parseJson(text: string): unknown {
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

export function assertProtocol(theirs: number, speaker: ProtocolSpeaker): void {
  if (theirs !== SIGNALING_PROTOCOL) throw new ProtocolVersionError(SIGNALING_PROTOCOL, theirs, speaker);
}

export function validate<T>(shape: Shape<T>, parsed: unknown): T {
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
