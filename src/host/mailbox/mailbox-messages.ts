/**
 * The messages between a member and a server's mailbox, on a WebSocket of their own. The server keeps one **box** for
 * each cluster: a head and up to SLOTS slots, all sealed (`sealed-box.ts`). It only stores them, under a version.
 *
 * Each request but "state" gets one reply, and a member has one request in flight. Every message of the server has the
 * box's present head, so a reply is consistent in itself, whatever other members write.
 */

import { MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { HEARD_MAX } from "../../core/dynamo/membership/cluster-state.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type Field, type PlainField, boolean, choice, hex, list, struct, uint, variant } from "../wire/fields.ts";
import {
  finishDecoding,
  finishEncoding,
  readBytes,
  startDecoding,
  startEncoding,
  writeBytes,
} from "../wire/primitives.ts";
import { nodeId } from "../wire/values.ts";

/** Each slot has the records of an equal part of the ring. This is a stored format. */
export const SLOTS = 512;
export const TOKEN_BYTES = 32;
/** The view of a thousand members fits. */
const HEAD_BYTES_MAX = 262_144;
/** A message ends after the slot that takes it beyond this size, so that a slow line shows progress. */
export const BATCH_BYTES = 262_144;
export const SLOT_BYTES_MAX = MESSAGE_BYTES_MAX - 1_048_576;

export interface Slot {
  readonly slot: number;
  /** Empty if the slot has no records. */
  readonly bytes: Uint8Array;
}

/** The server's note of a member's latest connection to the box. */
export interface Mark {
  readonly node: NodeId;
  /** When the connection ended, or else when it began. */
  readonly at: Millis;
  /** Whether it has ended while the box had everything that the member had. */
  readonly isDeposited: boolean;
}

export type Request =
  | { readonly kind: "open"; readonly token: string; readonly node: NodeId }
  | { readonly kind: "read"; readonly slots: readonly number[] }
  /** Takes effect only if the box still has this version. A write that loses hints must revoke the marks. */
  | {
      readonly kind: "write";
      readonly version: number;
      readonly head: Uint8Array;
      readonly slots: readonly Slot[];
      readonly drops: "nothing" | "marks" | "everything";
    }
  /** Whether the box of this version has everything that the member has. The last one decides about its mark. */
  | { readonly kind: "state"; readonly version: number; readonly isDeposited: boolean };

/** What a full mailbox has run out of. "refused" means that it serves only the server's own cluster. */
export const LIMITS = ["cluster", "address", "server", "disk", "connections", "refused"] as const;
export type Limit = (typeof LIMITS)[number];

export interface BoxNews {
  /** "changed" is no reply: another member has written, or has left a mark. "raced" refuses an outdated write. */
  readonly outcome: "ok" | "changed" | "raced" | Limit;
  /** 0 if there is no box, in which case the head is empty. */
  readonly version: number;
  readonly head: Uint8Array;
  readonly marks: readonly Mark[];
  /** The reply to a read has the first of the requested slots, in their order, and at least one. */
  readonly slots: readonly Slot[];
}

const sealed = (what: string, bytesMax: number): PlainField<Uint8Array> => ({
  write: writeBytes,
  read: (decoder) => readBytes(decoder, what, bytesMax),
});
const version = uint("a version");
const head = sealed("a head", HEAD_BYTES_MAX);
const isDeposited = boolean("whether all is deposited");
const slot = uint("a slot", 0, SLOTS - 1);
const slots = list("slots", SLOTS, 2, struct<Slot>({ slot, bytes: sealed("a slot", SLOT_BYTES_MAX) }));

const request = variant<Request, "kind">("kind", "a request", {
  open: { token: hex("a token", TOKEN_BYTES), node: nodeId },
  read: { slots: list("slots", SLOTS, 1, slot) },
  write: { version, head, slots, drops: choice("what is dropped", ["nothing", "marks", "everything"] as const) },
  state: { version, isDeposited },
});

const news = struct<BoxNews>({
  outcome: choice("an outcome", ["ok", "changed", "raced", ...LIMITS] as const),
  version,
  head,
  marks: list("marks", HEARD_MAX, 2, struct<Mark>({ node: nodeId, at: uint("a time"), isDeposited })),
  slots,
});

/** `decode` throws a `MalformedMessageError` or an `OversizedError`. */
function codecOf<T>(field: Field<T>): { encode(value: T): Uint8Array<ArrayBuffer>; decode(bytes: Uint8Array): T } {
  return {
    encode(value) {
      const encoder = startEncoding();
      field.write(encoder, value, undefined);
      return finishEncoding(encoder);
    },
    decode(bytes) {
      const decoder = startDecoding(bytes);
      const value = field.read(decoder, undefined);
      finishDecoding(decoder);
      return value;
    },
  };
}

export const requestCodec = codecOf(request);
export const newsCodec = codecOf(news);
