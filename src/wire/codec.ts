/**
 * The binary encoding of messages between nodes: `version kind epoch body`.
 *
 * - version, one byte: the protocol version in which the body of this kind last changed, called its form
 * - kind, one byte: see MESSAGES below
 * - epoch: the receiver's epoch if the sender knows it, otherwise 0. A receiver drops messages for an earlier epoch
 * - stamp: only if the highest bit of the kind is set, which it is only for peers of protocol 5 and later
 * - body: the fields, in the order in which the `*-messages.ts` files declare them
 *
 * The encoding is canonical: any input that decodes re-encodes to the same bytes. The decoder rejects all other input
 * with MalformedMessageError, UnknownMessageError, ProtocolVersionError or OversizedError, in roughly linear time.
 */

import { assert, fail } from "../base/assert.ts";
import { OversizedError, ProtocolVersionError, UnknownMessageError } from "../base/errors.ts";
import { stampOf, stamped, takesStamp } from "../core/forgetting/stamp.ts";
import type { Epoch } from "../core/protocol/identifiers.ts";
import type { Message, RoutableMessage } from "../core/protocol/message.ts";
import { formOf, FORMS, isRoutable, PROTOCOL_MIN, PROTOCOL_VERSION } from "../core/protocol/protocol-versions.ts";
import { accessMessage } from "./access-messages.ts";
import { channelMessage } from "./channel-messages.ts";
import * as fence from "./fence-fields.ts";
import type { Field } from "./fields.ts";
import * as follow from "./follow-messages.ts";
import { LARGE_MESSAGE_BYTES_MAX, messageBytesMax } from "../base/limits.ts";
import * as membership from "./membership-messages.ts";
import * as overlay from "./overlay-messages.ts";
import {
  finishDecoding,
  lendEncoding,
  lengthOf,
  malformed,
  oversized,
  readByte,
  readUint,
  startDecoding,
  startEncoding,
  writeByte,
  writeUint,
} from "./primitives.ts";
import * as repair from "./repair-messages.ts";
import * as requests from "./request-messages.ts";
import * as statistics from "./statistics-messages.ts";
import { tableMessage } from "./table-messages.ts";
import * as transfer from "./transfer-messages.ts";

type Kind = Message["kind"];
interface Entry<M extends Message> {
  /** The byte that identifies the kind. It is never reused, even if the kind is retired. */
  readonly id: number;
  readonly body: Field<M>;
}

/**
 * All kinds of messages. Their forms are listed in FORMS in core/protocol/protocol-versions.ts, because the core uses
 * them to decide which messages it may send to which node. To change a body, add a form there or add a new kind.
 */
const MESSAGES: { readonly [K in Kind]: Entry<Extract<Message, { kind: K }>> } = {
  ping: { id: 1, body: membership.ping },
  pong: { id: 2, body: membership.pong },
  probe: { id: 3, body: membership.probe },
  "probe-reply": { id: 4, body: membership.probeReply },

  "gossip-digest": { id: 5, body: membership.gossipDigest },
  "gossip-versions": { id: 6, body: membership.gossipVersions },
  "gossip-news": { id: 7, body: membership.gossipNews },
  "gossip-entry": { id: 70, body: membership.gossipEntry },
  "load-news": { id: 44, body: membership.loadNews },
  "light-hello": { id: 40, body: membership.lightHello },
  "view-request": { id: 41, body: membership.viewRequest },
  "view-reply": { id: 42, body: membership.viewReply },

  liveness: { id: 90, body: overlay.liveness },
  routed: { id: 91, body: overlay.routed(innerMessage()) },
  unlink: { id: 92, body: overlay.unlink },
  "still-working": { id: 110, body: overlay.stillWorking },

  "replica-put": { id: 8, body: requests.replicaPut },
  "replica-put-reply": { id: 9, body: requests.replicaPutReply },
  "hint-offer": { id: 115, body: requests.hintOffer },
  "replica-get": { id: 10, body: requests.replicaGet },
  "replica-get-reply": { id: 11, body: requests.replicaGetReply },
  "coordinate-get": { id: 12, body: requests.coordinateGet },
  "coordinate-put": { id: 13, body: requests.coordinatePut },
  "coordinate-reply": { id: 14, body: requests.coordinateReply },

  "transfer-request": { id: 15, body: transfer.transferRequest },
  "transfer-page": { id: 16, body: transfer.transferPage },
  "release-request": { id: 17, body: transfer.releaseRequest },
  "release-reply": { id: 18, body: transfer.releaseReply },
  "known-request": { id: 25, body: transfer.knownRequest },
  "known-reply": { id: 26, body: transfer.knownReply },

  "tree-request": { id: 19, body: repair.treeRequest },
  "tree-reply": { id: 20, body: repair.treeReply },
  "leaf-request": { id: 21, body: repair.leafRequest },
  "leaf-reply": { id: 22, body: repair.leafReply },
  "fetch-request": { id: 23, body: repair.fetchRequest },
  "fetch-reply": { id: 24, body: repair.fetchReply },
  "recent-request": { id: 36, body: repair.recentRequest },
  "recent-reply": { id: 37, body: repair.recentReply },

  "reap-watch-request": { id: 50, body: repair.reapWatchRequest },
  "reap-watch-reply": { id: 51, body: repair.reapWatchReply },
  "reap-proof-request": { id: 52, body: repair.reapProofRequest },
  "reap-proof-reply": { id: 53, body: repair.reapProofReply },
  "reap-drop": { id: 54, body: repair.reapDrop },
  purge: { id: 127, body: repair.purge },
  "sync-request": { id: 120, body: fence.syncRequest },
  "sync-reply": { id: 121, body: fence.syncReply },

  "archive-request": { id: 30, body: transfer.archiveRequest },
  "archive-page": { id: 31, body: transfer.archivePage },
  "follow-request": { id: 57, body: follow.followRequest },
  "follow-page": { id: 58, body: follow.followPage },
  "follow-news": { id: 59, body: follow.followNews },
  "follow-renew": { id: 80, body: follow.followRenew },
  "follow-renewed": { id: 81, body: follow.followRenewed },
  "follow-version": { id: 82, body: follow.followVersion },
  "follow-end": { id: 83, body: follow.followEnd },
  "access-message": { id: 100, body: accessMessage },
  "channel-message": { id: 60, body: channelMessage },
  "table-message": { id: 61, body: tableMessage },
  "sizes-request": { id: 55, body: statistics.sizesRequest },
  "sizes-reply": { id: 56, body: statistics.sizesReply },
  "statistics-request": { id: 48, body: statistics.statisticsRequest },
  "statistics-reply": { id: 49, body: statistics.statisticsReply },
};

const STAMPED = 0x80;
const STAMPED_SINCE = 5;

/** The decoder's lookup table, indexed by the kind's byte. */
const DECODED: (Decoded | undefined)[] = new Array<undefined>(256).fill(undefined);
interface Decoded {
  readonly kind: Kind;
  readonly forms: readonly number[];
  readonly body: Field<Message>;
}
for (const [kind, { id, body }] of Object.entries<Entry<Message>>(MESSAGES) as [Kind, Entry<Message>][]) {
  assert(DECODED[id] === undefined, `two kinds of messages have the byte ${id}`);
  DECODED[id] = { kind, forms: FORMS[kind], body };
  if (takesStamp(kind)) DECODED[id | STAMPED] = { kind, forms: FORMS[kind], body: withStamp(body) };
}

function withStamp(body: Field<Message>): Field<Message> {
  return {
    write(encoder, message, form) {
      fence.stamp.write(encoder, stampOf(message)!, form, undefined);
      body.write(encoder, message, form, undefined);
    },
    read(decoder, form) {
      const stamp = fence.stamp.read(decoder, form, undefined);
      return stamped(body.read(decoder, form, undefined), stamp);
    },
  };
}

function entryOf(message: Message, version: number): Entry<Message> {
  const entry: Entry<Message> = MESSAGES[message.kind];
  if (version < STAMPED_SINCE || stampOf(message) === undefined) return entry;
  return { id: entry.id | STAMPED, body: DECODED[entry.id | STAMPED]!.body };
}

/**
 * Encodes `message` for a receiver that reads protocol versions up to `version`, in a buffer of its own. `epoch` is
 * the receiver's. Times are rounded down, so that no relay adds to a time to live. Lists of members and of wanted
 * nodes are sorted by node id.
 * @throws OversizedError if the message is larger than that version allows.
 */
export function encodeMessage(message: Message, epoch: Epoch, version: number = PROTOCOL_VERSION): Uint8Array {
  return lendMessage(message, epoch, version).slice();
}

/** Like {@link encodeMessage}, but the next encoding overwrites the bytes, so the caller must copy them immediately. */
export function lendMessage(message: Message, epoch: Epoch, version: number = PROTOCOL_VERSION): Uint8Array {
  const form = formOf(message.kind, version);
  if (form === undefined) fail(`a ${message.kind} for a node that reads up to version ${version}`);
  const { id, body } = entryOf(message, version);
  const encoder = startEncoding();
  writeByte(encoder, form);
  writeByte(encoder, id);
  writeUint(encoder, epoch);
  body.write(encoder, message, form, undefined);
  const length = lengthOf(encoder);
  const bytesMax = messageBytesMax(version);
  if (length > bytesMax) {
    throw new OversizedError(
      `A ${message.kind} would have ${length} bytes, over protocol ${version}'s limit of ${bytesMax}. It was not ` +
        "sent; stored data is unaffected. Reconcile siblings, or split the value.",
    );
  }
  return lendEncoding(encoder);
}

/**
 * Decodes `bytes` to a message that shares no memory with them.
 * @throws MalformedMessageError (code "damaged" when a value does not match its checksum), UnknownMessageError,
 *   ProtocolVersionError, OversizedError.
 */
export function decodeMessage(bytes: Uint8Array): { epoch: Epoch; message: Message } {
  if (bytes.length > LARGE_MESSAGE_BYTES_MAX) throw oversized("A message", bytes.length, LARGE_MESSAGE_BYTES_MAX);
  const decoder = startDecoding(bytes);
  const version = readByte(decoder, "the protocol version");
  if (version < PROTOCOL_MIN || version > PROTOCOL_VERSION) throw protocolVersionError(version);
  const id = readByte(decoder, "the kind of the message");
  const epoch = readUint(decoder, "the epoch");
  const entry = DECODED[id];
  if (entry === undefined) throw new UnknownMessageError(id);
  if (!entry.forms.includes(version)) throw malformed(`a ${entry.kind} has no form ${version}`);
  const message = entry.body.read(decoder, version, undefined);
  finishDecoding(decoder);
  return { epoch, message };
}

/** Reads the kind of an encoded message without validating the rest. Undefined if this build does not know it. */
export function kindOfMessage(bytes: Uint8Array): Message["kind"] | undefined {
  return DECODED[bytes[1]!]?.kind;
}

/** The message inside a routed message: `kind body`. Its form follows from the routed message's version. */
function innerMessage(): Field<RoutableMessage> {
  return {
    write(encoder, message, version) {
      const { id, body } = entryOf(message, version);
      writeByte(encoder, id);
      body.write(encoder, message, formOf(message.kind, version)!, undefined);
    },
    read(decoder, version) {
      const id = readByte(decoder, "the kind of the routed message");
      const entry = DECODED[id];
      if (entry === undefined) throw new UnknownMessageError(id);
      const { kind, body } = entry;
      const form = formOf(kind, version);
      if (form === undefined || !isRoutable({ kind }) || (id >= STAMPED && version < STAMPED_SINCE))
        throw malformed(`a ${kind} cannot be routed`);
      return body.read(decoder, form, undefined) as RoutableMessage;
    },
  };
}

function protocolVersionError(theirs: number): ProtocolVersionError {
  const ours = PROTOCOL_MIN < PROTOCOL_VERSION ? `${PROTOCOL_MIN} to ${PROTOCOL_VERSION}` : `${PROTOCOL_VERSION}`;
  return new ProtocolVersionError(ours, `${theirs}`);
}
