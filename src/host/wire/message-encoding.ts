/**
 * The binary encoding of messages between nodes: `version kind epoch body`.
 *
 * - version, one byte: the protocol version in which the body of this kind last changed, called its form
 * - kind, one byte: see `client-codec.ts` and `codec.ts`
 * - epoch: the receiver's epoch if the sender knows it, otherwise 0. A receiver drops messages for an earlier epoch
 * - stamp: only if the highest bit of the kind is set, which it is only for peers of protocol 5 and later
 * - body: the fields, in the order in which the `*-messages.ts` files declare them
 *
 * The encoding is canonical: any input that decodes re-encodes to the same bytes. The decoder rejects all other input
 * with MalformedMessageError, UnknownMessageError, ProtocolVersionError or OversizedError, in roughly linear time.
 */

import { assert, fail } from "../../base/assert.ts";
import { OversizedError, ProtocolVersionError, UnknownMessageError } from "../../base/errors.ts";
import { stampOf, stamped, takesStamp } from "../../core/extensions/forgetting/stamp.ts";
import type { Epoch } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message, RoutableMessage } from "../../core/dynamo/protocol/message.ts";
import {
  formOf,
  FORMS,
  isRoutable,
  PROTOCOL_MIN,
  PROTOCOL_VERSION,
} from "../../core/dynamo/protocol/protocol-versions.ts";
import * as fence from "./fence-fields.ts";
import type { Field } from "./fields.ts";
import { LARGE_MESSAGE_BYTES_MAX, messageBytesMax } from "../../base/limits.ts";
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
export type MessageTable = { readonly [K in Kind]: Entry<Extract<Message, { kind: K }>> };

interface Decoded {
  readonly kind: Kind;
  readonly forms: readonly number[];
  readonly body: Field<Message>;
}

export const STAMPED = 0x80;
const STAMPED_SINCE = 5;

export type Codec = ReturnType<typeof codecOf>;

/** `tableOf` gets the field for the message inside a routed message, which is of the same table. */
export function codecOf(tableOf: (inner: Field<RoutableMessage>) => Partial<MessageTable>) {
  const messages = tableOf(innerMessage());
  /** The decoder's lookup table, indexed by the kind's byte. */
  const decoded: (Decoded | undefined)[] = new Array<undefined>(256).fill(undefined);
  for (const [kind, { id, body }] of Object.entries<Entry<Message>>(messages) as [Kind, Entry<Message>][]) {
    assert(decoded[id] === undefined, `two kinds of messages have the byte ${id}`);
    decoded[id] = { kind, forms: FORMS[kind], body };
    if (takesStamp(kind)) decoded[id | STAMPED] = { kind, forms: FORMS[kind], body: withStamp(body) };
  }

  function entryOf(message: Message, version: number): Entry<Message> {
    const entry: Entry<Message> = messages[message.kind] ?? fail(`only a member can send a ${message.kind}`);
    if (version < STAMPED_SINCE || stampOf(message) === undefined) return entry;
    return { id: entry.id | STAMPED, body: decoded[entry.id | STAMPED]!.body };
  }

  /**
   * Encodes `message` for a receiver that reads protocol versions up to `version`, in a buffer of its own. `epoch` is
   * the receiver's. Times are rounded down, so that no relay adds to a time to live. Lists of members and of wanted
   * nodes are sorted by node id.
   * @throws OversizedError if the message is larger than that version allows.
   */
  function encodeMessage(message: Message, epoch: Epoch, version: number = PROTOCOL_VERSION): Uint8Array {
    return lendMessage(message, epoch, version).slice();
  }

  /** Like {@link encodeMessage}, but the next encoding overwrites the bytes, so the caller must copy them now. */
  function lendMessage(message: Message, epoch: Epoch, version: number = PROTOCOL_VERSION): Uint8Array {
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
  function decodeMessage(bytes: Uint8Array): { epoch: Epoch; message: Message } {
    if (bytes.length > LARGE_MESSAGE_BYTES_MAX) throw oversized("A message", bytes.length, LARGE_MESSAGE_BYTES_MAX);
    const decoder = startDecoding(bytes);
    const version = readByte(decoder, "the protocol version");
    if (version < PROTOCOL_MIN || version > PROTOCOL_VERSION) throw protocolVersionError(version);
    const id = readByte(decoder, "the kind of the message");
    const epoch = readUint(decoder, "the epoch");
    const entry = decoded[id];
    if (entry === undefined) throw new UnknownMessageError(id);
    if (!entry.forms.includes(version)) throw malformed(`a ${entry.kind} has no form ${version}`);
    const message = entry.body.read(decoder, version, undefined);
    finishDecoding(decoder);
    return { epoch, message };
  }

  /** Reads the kind of an encoded message without validating the rest. Undefined if this build does not know it. */
  function kindOfMessage(bytes: Uint8Array): Message["kind"] | undefined {
    return decoded[bytes[1]!]?.kind;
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
        const entry = decoded[id];
        if (entry === undefined) throw new UnknownMessageError(id);
        const { kind, body } = entry;
        const form = formOf(kind, version);
        if (form === undefined || !isRoutable({ kind }) || (id >= STAMPED && version < STAMPED_SINCE))
          throw malformed(`a ${kind} cannot be routed`);
        return body.read(decoder, form, undefined) as RoutableMessage;
      },
    };
  }

  return { encodeMessage, lendMessage, decodeMessage, kindOfMessage };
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

function protocolVersionError(theirs: number): ProtocolVersionError {
  const ours = PROTOCOL_MIN < PROTOCOL_VERSION ? `${PROTOCOL_MIN} to ${PROTOCOL_VERSION}` : `${PROTOCOL_VERSION}`;
  return new ProtocolVersionError(ours, `${theirs}`);
}
