/** Codecs for the records in the catalogue and sessions buckets. Records are JSON and are validated on read. */

import * as v from "valibot";
import type { Codec } from "../../src/client/api.ts";
import { MalformedMessageError } from "../../src/base/errors.ts";
import { isItemId } from "../../src/reconcile/cart-names.ts";
import type { Book } from "../shop/books.ts";

const itemId = v.pipe(v.string(), v.check(isItemId));
const line = v.pipe(v.string(), v.minLength(1), v.maxLength(200));

const bookSchema = v.strictObject({
  id: itemId,
  title: line,
  author: line,
  year: v.pipe(v.number(), v.integer(), v.minValue(-3_000), v.maxValue(3_000)),
  cents: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(1_000_000)),
});

const shelfSchema = v.strictObject({
  id: itemId,
  name: line,
  books: v.pipe(v.array(bookSchema), v.maxLength(200)),
});

const markerSchema = v.strictObject({ shelves: v.pipe(v.array(itemId), v.maxLength(50)), books: v.number() });

const sessionSchema = v.strictObject({
  name: v.pipe(v.string(), v.check(isSessionName)),
  /** The book that was looked at last. */
  lastBook: v.optional(itemId),
  /** Wall-clock time, in milliseconds since 1970. */
  at: v.number(),
});

export type StoredShelf = v.InferOutput<typeof shelfSchema>;
export type Marker = v.InferOutput<typeof markerSchema>;
export type Session = v.InferOutput<typeof sessionSchema>;

/** `name` identifies the record in error messages. */
export function jsonOf<T>(name: string, schema: v.GenericSchema<unknown, T>): Codec<T> {
  return {
    encode: (value) => new TextEncoder().encode(JSON.stringify(value)),
    decode: (bytes) => {
      try {
        return v.parse(schema, JSON.parse(new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes)));
      } catch {
        const message = `This ${name} in the store cannot be read. It was left as it is.`;
        throw new MalformedMessageError(message, "malformed-record");
      }
    },
  };
}

export const bookCodec: Codec<Book> = jsonOf("book", bookSchema);
export const shelfCodec: Codec<StoredShelf> = jsonOf("shelf", shelfSchema);
export const markerCodec: Codec<Marker> = jsonOf("catalogue marker", markerSchema);
export const sessionCodec: Codec<Session> = jsonOf("shopper's session", sessionSchema);

/** A name as people write it. A cart's signature allows fewer characters, and is derived from it. */
export function isSessionName(text: string): boolean {
  return /^[^\p{Cc}\p{Cs}]{1,24}$/u.test(text);
}
