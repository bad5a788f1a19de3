/**
 * The binary encoding of messages between nodes: `kind epoch body`.
 *
 * - kind, one byte: see `client-codec.ts` and `codec.ts`
 * - epoch: the receiver's epoch if the sender knows it, otherwise 0. A receiver drops messages for an earlier epoch
 * - stamp: only if the highest bit of the kind is set
 * - body: the fields, in the order in which the `*-messages.ts` files declare them
 *
 * The encoding is canonical: any input that decodes re-encodes to the same bytes. The decoder rejects all other input
 * with MalformedMessageError, UnknownMessageError or OversizedError, in roughly linear time.
 */

import { assert, fail } from "../../base/assert.ts";
import { OversizedError, UnknownMessageError } from "../../base/errors.ts";
import { stampOf, stamped, takesStamp } from "../../core/extensions/forgetting/stamp.ts";
import type { Epoch } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message, RoutableMessage } from "../../core/dynamo/protocol/message.ts";
import { isRoutable } from "../../core/dynamo/protocol/message.ts";
import * as fence from "./fence-fields.ts";
import type { Field } from "./fields.ts";
import { LARGE_MESSAGE_BYTES_MAX } from "../../base/limits.ts";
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
  /** The byte that identifies the kind. */
  readonly id: number;
  readonly body: Field<M>;
}

/** All kinds of messages. Any change to them needs a new `PROTOCOL_VERSION`. */
export type MessageTable = { readonly [K in Kind]: Entry<Extract<Message, { kind: K }>> };

interface Decoded {
  readonly kind: Kind;
  readonly body: Field<Message>;
}

export const STAMPED = 0x80;

export type Codec = ReturnType<typeof codecOf>;

/** `tableOf` gets the field for the message inside a routed message, which is of the same table. */
export function codecOf(tableOf: (inner: Field<RoutableMessage>) => Partial<MessageTable>) {
  const messages = tableOf(innerMessage());
  /** The decoder's lookup table, indexed by the kind's byte. */
  const decoded: (Decoded | undefined)[] = new Array<undefined>(256).fill(undefined);
  for (const [kind, { id, body }] of Object.entries<Entry<Message>>(messages) as [Kind, Entry<Message>][]) {
    assert(decoded[id] === undefined, `two kinds of messages have the byte ${id}`);
    decoded[id] = { kind, body };
    if (takesStamp(kind)) decoded[id | STAMPED] = { kind, body: withStamp(body) };
  }

  function entryOf(message: Message): Entry<Message> {
    const entry: Entry<Message> = messages[message.kind] ?? fail(`only a member can send a ${message.kind}`);
    if (stampOf(message) === undefined) return entry;
    return { id: entry.id | STAMPED, body: decoded[entry.id | STAMPED]!.body };
  }

  /**
   * Encodes `message` into a buffer of its own. `epoch` is the receiver's. Times are rounded down, so that no relay
   * adds to a time to live. Lists of members and of wanted nodes are sorted by node id.
   * @throws OversizedError if the message is larger than LARGE_MESSAGE_BYTES_MAX.
   */
  function encodeMessage(message: Message, epoch: Epoch): Uint8Array {
    return lendMessage(message, epoch).slice();
  }

  /** Like {@link encodeMessage}, but the next encoding overwrites the bytes, so the caller must copy them now. */
  function lendMessage(message: Message, epoch: Epoch): Uint8Array {
    const { id, body } = entryOf(message);
    const encoder = startEncoding();
    writeByte(encoder, id);
    writeUint(encoder, epoch);
    body.write(encoder, message, undefined);
    const length = lengthOf(encoder);
    if (length > LARGE_MESSAGE_BYTES_MAX) {
      throw new OversizedError(
        `A ${message.kind} would have ${length} bytes, over the limit of ${LARGE_MESSAGE_BYTES_MAX}. It was not ` +
          "sent; stored data is unaffected. Reconcile siblings, or split the value.",
      );
    }
    return lendEncoding(encoder);
  }

  /**
   * Decodes `bytes` to a message that shares no memory with them.
   * @throws MalformedMessageError (code "damaged" when a value does not match its checksum), UnknownMessageError,
   *   OversizedError.
   */
  function decodeMessage(bytes: Uint8Array): { epoch: Epoch; message: Message } {
    if (bytes.length > LARGE_MESSAGE_BYTES_MAX) throw oversized("A message", bytes.length, LARGE_MESSAGE_BYTES_MAX);
    const decoder = startDecoding(bytes);
    const id = readByte(decoder, "the kind of the message");
    const epoch = readUint(decoder, "the epoch");
    const entry = decoded[id];
    if (entry === undefined) throw new UnknownMessageError(id);
    const message = entry.body.read(decoder, undefined);
    finishDecoding(decoder);
    return { epoch, message };
  }

  /** Reads the kind of an encoded message without validating the rest. Undefined if this build does not know it. */
  function kindOfMessage(bytes: Uint8Array): Message["kind"] | undefined {
    return decoded[bytes[0]!]?.kind;
  }

  /** The message inside a routed message: `kind body`. */
  function innerMessage(): Field<RoutableMessage> {
    return {
      write(encoder, message) {
        const { id, body } = entryOf(message);
        writeByte(encoder, id);
        body.write(encoder, message, undefined);
      },
      read(decoder) {
        const id = readByte(decoder, "the kind of the routed message");
        const entry = decoded[id];
        if (entry === undefined) throw new UnknownMessageError(id);
        const { kind, body } = entry;
        if (!isRoutable({ kind })) throw malformed(`a ${kind} cannot be routed`);
        return body.read(decoder, undefined) as RoutableMessage;
      },
    };
  }

  return { encodeMessage, lendMessage, decodeMessage, kindOfMessage };
}

function withStamp(body: Field<Message>): Field<Message> {
  return {
    write(encoder, message) {
      fence.stamp.write(encoder, stampOf(message)!, undefined);
      body.write(encoder, message, undefined);
    },
    read(decoder) {
      const stamp = fence.stamp.read(decoder, undefined);
      return stamped(body.read(decoder, undefined), stamp);
    },
  };
}
