/**
 * Tells a schema's version from an application's own field of that name. A writer whose schema fixes the version marks
 * the stored value with the names of the fields that its upgrade converts (`schema-conversion.ts`). In a table or a
 * bucket of JSON the mark is white space after the text, which a JSON parser skips. A record has it in its
 * history (`client/bindings/records/record-schema.ts`). Other codecs have none.
 */

import type { Codec } from "../api.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { MARK_LENGTH_MAX } from "../../core/tables/table-request.ts";
import { isPlain } from "../../host/driver/arguments.ts";
import { EVERY_FIELD } from "./schema-version.ts";

/** The names of the converted fields. */
export type Mark = readonly string[];

/** Each of JSON's four white space characters is a digit for two bits of the names. A tab ends the mark. */
const DIGITS = " \n\r\t";
const TAB = 0x09;
const marks = new WeakMap<object, Mark>();

export const markOf = (stored: unknown): Mark | undefined => (isPlain(stored) ? marks.get(stored) : undefined);

export function withMark<Value>(stored: Value, mark: Mark | undefined): Value {
  if (mark && isPlain(stored)) marks.set(stored, mark);
  return stored;
}

export function markText(mark: Mark): string {
  const digitsOf = (byte: number) => [6, 4, 2, 0].map((shift) => DIGITS[(byte >> shift) & 3]).join("");
  const text = `${[...utf8Encode(mark.join("\0"))].map(digitsOf).join("")}\t`;
  return text.length > MARK_LENGTH_MAX ? markText([EVERY_FIELD]) : text;
}

/** Returns the mark at the end of a JSON text. */
export function markIn(text: string): Mark | undefined {
  const digits = text.endsWith("\t") ? text.slice(text.trimEnd().length) : "";
  if (digits.length % 4 !== 1) return undefined;
  const byteOf = (four: string) => four.split("").reduce((byte, digit) => 4 * byte + DIGITS.indexOf(digit), 0);
  const bytes = Uint8Array.from(digits.match(/[^]{4}/g) ?? [], byteOf);
  return bytes.length === 0 ? [] : new TextDecoder().decode(bytes).split("\0");
}

/** Extends a JSON codec. `markFor` returns undefined unless the schema fixes the value's version. */
export function marking<Value>(codec: Codec<Value>, markFor: (value: Value) => Mark | undefined): Codec<Value> {
  return {
    ...codec,
    encode(value) {
      const [text, mark] = [codec.encode(value), markFor(value)];
      if (mark === undefined) return text;
      const suffix = utf8Encode(markText(mark));
      const bytes = new Uint8Array(text.length + suffix.length);
      bytes.set(text);
      bytes.set(suffix, text.length);
      return bytes;
    },
    decode(bytes) {
      const end = bytes.at(-1) === TAB ? new TextDecoder().decode(bytes.subarray(-MARK_LENGTH_MAX)) : "";
      return withMark(codec.decode(bytes), markIn(end));
    },
  };
}
