/**
 * Annotates each byte of a message or a record with the field it belongs to. The real encoder writes the bytes, and the
 * fields come from observing the real decoder (`observeReads` in wire/primitives.ts), so there is no second parser to
 * keep in sync.
 *
 * Limits: the size limits of messages and records apply. Values are truncated to VALUE_LENGTH_MAX characters.
 */

import { assert } from "../../base/assert.ts";
import { utf8Decode } from "../../base/bytes.ts";
import type { StoredRecord } from "../../core/protocol/effect.ts";
import type { Epoch } from "../../core/protocol/identifiers.ts";
import type { Message } from "../../core/protocol/message.ts";
import { decodeMessage, encodeMessage } from "../../wire/codec.ts";
import { observeReads } from "../../wire/primitives.ts";
import { decodeRecord, encodeRecord } from "../../wire/record.ts";
import type { Letter } from "../worlds/world.ts";

const VALUE_LENGTH_MAX = 120;

/** Bytes that are read as one unit. */
export interface Field {
  readonly start: number;
  /** The number of bytes, at least 1. */
  readonly length: number;
  /** The decoder's name for the field. */
  readonly name: string;
  /** The decoded value, formatted for display. */
  readonly value: string;
  /** The parts that contain the field, the outermost first: "set", "sibling 2", ... */
  readonly within: readonly string[];
}

export interface FieldMap<Content> {
  readonly bytes: Uint8Array;
  /** All bytes in order, each in exactly one field. */
  readonly fields: readonly Field[];
  /** The decoded result. */
  readonly content: Content;
}

export function mapOfLetter(letter: Letter): FieldMap<{ readonly epoch: Epoch; readonly message: Message }> {
  return mapOfMessage(bytesOfLetter(letter));
}

export function bytesOfLetter({ message, epoch, protocol }: Letter): Uint8Array {
  return encodeMessage(message, epoch, protocol);
}

/** Splits an encoded message into its fields. Throws the same errors as `decodeMessage`. */
export function mapOfMessage(bytes: Uint8Array): FieldMap<{ readonly epoch: Epoch; readonly message: Message }> {
  const { fields, content } = observed(() => decodeMessage(bytes));
  const kind = content.message.kind;
  return {
    bytes,
    fields: fields.map((field) => (field.start === KIND_AT ? { ...field, value: `${field.value}: ${kind}` } : field)),
    content,
  };
}
/** The offset of the message kind, which follows the version. */
const KIND_AT = 1;

export function mapOfRecord(record: StoredRecord): FieldMap<StoredRecord> {
  const bytes = encodeRecord(record);
  return { bytes, ...observed(() => decodeRecord(bytes)) };
}

const sizes = new WeakMap<Letter, number>();

/** The size of the encoded message in bytes, excluding the link's framing. */
export function sizeOf(letter: Letter): number {
  let size = sizes.get(letter);
  if (size === undefined) sizes.set(letter, (size = bytesOfLetter(letter).length));
  return size;
}

interface Group {
  readonly name: string;
  /** The number of parts seen so far in the group, by name. */
  readonly parts: Map<string, number>;
}

function observed<Content>(read: () => Content): { readonly fields: Field[]; readonly content: Content } {
  const fields: Field[] = [];
  const groups: Group[] = [{ name: "", parts: new Map() }];
  // The field that was read last, or undefined if that field was empty and so has no bytes to annotate.
  let last: Field | undefined;
  const content = observeReads(
    {
      read: (name, start, end, value) => {
        last = undefined;
        if (end === start) return;
        const within = groups.slice(1).map((group) => group.name);
        last = { start, length: end - start, name, value: shown(value), within };
        fields.push(last);
      },
      means: (value) => {
        if (last === undefined) return;
        last = { ...last, value: shown(value) };
        fields[fields.length - 1] = last;
      },
      enter: (name) => {
        const { parts } = groups.at(-1)!;
        const count = (parts.get(name) ?? 0) + 1;
        parts.set(name, count);
        groups.push({ name: REPEATED.has(name) ? `${name} ${count}` : name, parts: new Map() });
      },
      leave: () => {
        groups.pop();
        assert(groups.length > 0, "what was entered is left");
      },
    },
    read,
  );
  return { fields, content };
}
/** Parts that may occur several times in one group. */
const REPEATED = new Set(["sibling", "member"]);

function shown(value: unknown): string {
  if (typeof value === "boolean") return value ? "yes" : "no";
  if (typeof value === "number") return String(value);
  if (typeof value === "string") return shortened(value);
  if (value instanceof Uint8Array) {
    const text = utf8Decode(value);
    return text === undefined || /\p{Cc}/u.test(text) ? `${value.length} bytes` : shortened(`“${text}”`);
  }
  return "";
}

function shortened(text: string): string {
  return text.length > VALUE_LENGTH_MAX ? `${text.slice(0, VALUE_LENGTH_MAX - 1)}…` : text;
}
