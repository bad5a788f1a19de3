/**
 * Tells a schema's version from an application's own field of that name. A writer whose schema fixes the version marks
 * the stored value. In a bucket of JSON the mark is a tab after the text, which every build's JSON parser skips. A
 * record has it in its history (`bindings/records/record-schema.ts`). Table items and other codecs have none.
 */

import type { Codec } from "../api.ts";
import { isPlain } from "../driver/arguments.ts";

const TAB = 0x09;
const marked = new WeakSet<object>();

export const isMarked = (stored: unknown): boolean => isPlain(stored) && marked.has(stored);

export function withMark<Value>(stored: Value): Value {
  if (isPlain(stored)) marked.add(stored);
  return stored;
}

/** Extends a JSON codec. `needsMark` says whether the schema fixes the value's version. */
export function marking<Value>(codec: Codec<Value>, needsMark: (value: Value) => boolean): Codec<Value> {
  return {
    ...codec,
    encode(value) {
      const text = codec.encode(value);
      if (!needsMark(value)) return text;
      const bytes = new Uint8Array(text.length + 1).fill(TAB, -1);
      bytes.set(text);
      return bytes;
    },
    decode: (bytes) => (bytes.at(-1) === TAB ? withMark(codec.decode(bytes)) : codec.decode(bytes)),
  };
}
