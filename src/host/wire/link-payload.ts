/**
 * The transport's own messages, one layer below the messages of a node. The first byte of each message on a link gives
 * its kind:
 *
 *     node message   0 | the bytes that the node passed to `send`
 *     route          1 | hops | to, 16 bytes | from, 16 bytes | session | sequence | payload
 *
 * A route carries one signal between two nodes that have no link, so that they can connect while the server is down. A
 * member forwards a route to its target. If it has no link to the target and hops are left, it forwards the route to
 * its neighbours.
 *
 *     relay payload  kind | session | a frame of the link, if the kind has one
 *
 * A relay payload is the content of a relay envelope. The dialing node gives its attempts ascending session numbers,
 * which keep the frames of an earlier attempt out of a later one.
 */

import { OversizedError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { struct, text, uint } from "./fields.ts";
import { LARGE_MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import {
  finishDecoding,
  finishEncoding,
  malformed,
  readByte,
  readChoice,
  readRest,
  readUint,
  startDecoding,
  startEncoding,
  writeByte,
  writeChoice,
  writeRaw,
  writeUint,
} from "./primitives.ts";
import { RELAY_BYTES_MAX } from "./signaling.ts";
import { nodeId } from "./values.ts";

/** The number that the dialing node gave to one connection attempt; 0 if there is none. */
export type Session = number;

/** The maximum number of members that a signal passes through. */
export const HOPS_MAX = 2;
/** The largest payload of a routed signal, in bytes. An offer has about 1,500. */
export const ROUTE_PAYLOAD_BYTES_MAX = 16_384;
/** The largest frame of a relayed link. A relay envelope holds 64 KiB, including the relay payload's header. */
export const RELAYED_FRAME_BYTES_MAX = RELAY_BYTES_MAX - 16;

export interface Route {
  readonly to: NodeId;
  readonly from: NodeId;
  readonly session: Session;
  /** Unique for each signal of `from`, so that members can drop duplicates. */
  readonly sequence: number;
  readonly hops: number;
  readonly payload: string;
}

export type LinkPayload =
  | { readonly kind: "node"; readonly bytes: Uint8Array }
  | { readonly kind: "route"; readonly route: Route };

const NODE_MESSAGE = 0;
const ROUTE = 1;

/** Reused, and grown up to this size for larger messages. */
const WRAPPING_BYTES_MAX = 524_288;
let wrapping = new Uint8Array(16_384);

/**
 * Wraps a node's message for the link, which copies it: the next call overwrites the result.
 * @throws OversizedError if it does not fit into one link message.
 */
export function wrapNodeMessage(bytes: Uint8Array): Uint8Array {
  if (bytes.length >= LARGE_MESSAGE_BYTES_MAX)
    throw new OversizedError(
      `A message of ${bytes.length} bytes is over the limit of ${LARGE_MESSAGE_BYTES_MAX - 1}. It was not sent; the ` +
        "link and stored data are unaffected. Reconcile siblings, or split the value.",
    );
  if (bytes.length >= wrapping.length && bytes.length < WRAPPING_BYTES_MAX)
    wrapping = new Uint8Array(WRAPPING_BYTES_MAX);
  const wrapped =
    bytes.length < wrapping.length ? wrapping.subarray(0, bytes.length + 1) : new Uint8Array(bytes.length + 1);
  wrapped[0] = NODE_MESSAGE;
  wrapped.set(bytes, 1);
  return wrapped;
}

const routeFields = struct<Route>({
  hops: uint("the hops", 0, HOPS_MAX),
  to: nodeId,
  from: nodeId,
  session: uint("the session"),
  sequence: uint("the sequence number"),
  payload: text("the signal", 1, ROUTE_PAYLOAD_BYTES_MAX),
});

export function encodeRoute(route: Route): Uint8Array {
  const encoder = startEncoding();
  writeByte(encoder, ROUTE);
  routeFields.write(encoder, route, undefined);
  return finishEncoding(encoder);
}

/** The bytes of a node's message are a view of `message`. @throws MalformedMessageError, OversizedError */
export function decodeLinkPayload(message: Uint8Array): LinkPayload {
  if (message[0] === NODE_MESSAGE) return { kind: "node", bytes: message.subarray(1) };
  const decoder = startDecoding(message);
  const kind = readByte(decoder, "the kind of a link message");
  if (kind !== ROUTE) throw malformed(`kind ${kind} of a link message is unknown`);
  const route = routeFields.read(decoder, undefined);
  finishDecoding(decoder);
  return { kind: "route", route };
}

const relayKinds = ["open", "frame", "closed", "ask", "early-hello", "cut", "cut-over"] as const;

/**
 * - `open`: the first frame of a new attempt.
 * - `frame`: a later frame.
 * - `closed`: the sender does not have this link, or no longer has it.
 * - `ask`: asks the receiver to dial. With a session, it asks to dial again because that session's WebRTC connection
 *   failed at the sender.
 * - `early-hello`: the hello with which a server will answer the tab's next `open`. It follows `joined`, so the tab can
 *   send its proof a round trip sooner.
 * - `cut`, `cut-over`: a simulated partition has begun or ended (`host/driver/cut-notices.ts`).
 */
export interface RelayPayload {
  readonly kind: (typeof relayKinds)[number];
  readonly session: Session;
  readonly frame: Uint8Array;
}

export const NO_FRAME = new Uint8Array();

export function encodeRelayPayload({ kind, session, frame }: RelayPayload): Uint8Array {
  const encoder = startEncoding();
  writeChoice(encoder, relayKinds, kind);
  writeUint(encoder, session);
  writeRaw(encoder, frame);
  return finishEncoding(encoder);
}

/** The frame is a view of `bytes`. @throws MalformedMessageError */
export function decodeRelayPayload(bytes: Uint8Array): RelayPayload {
  const decoder = startDecoding(bytes);
  const kind = readChoice(decoder, "the kind of a relay payload", relayKinds);
  const session = readUint(decoder, "the session");
  return { kind, session, frame: readRest(decoder) };
}
