/**
 * The on-disk encoding of table data: a string with a checksum, like a record's. `core/tables` interprets it.
 * A snapshot or a start converts many megabytes in one step, so this uses the platform's UTF-8 codec, which the
 * layers below the driver may not use.
 */

import { TabringError } from "../../base/errors.ts";
import { MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import type { Field } from "../wire/fields.ts";
import { readBytes, writeBytes } from "../wire/primitives.ts";
import { decodeGuarded, lendGuarded } from "../wire/record.ts";

const textEncoder = new TextEncoder();
const textDecoder = new TextDecoder();
/** Allocating a buffer costs more than encoding a small row. */
const scratch = new Uint8Array(49_152);

function utf8Of(content: string): Uint8Array {
  const { read, written } = textEncoder.encodeInto(content, scratch);
  return read === content.length ? scratch.subarray(0, written) : textEncoder.encode(content);
}

/** The same bytes as the field `text`. Every row is JSON, which has no lone surrogates and no byte order mark. */
const row: Field<string> = {
  write: (encoder, content) => writeBytes(encoder, utf8Of(content)),
  read: (decoder) => textDecoder.decode(readBytes(decoder, "a row of the tables", MESSAGE_BYTES_MAX)),
};

/** The bytes are valid only until the next encoding. */
export function lendTableRow(content: string): Uint8Array {
  return lendGuarded(content, row);
}

export function encodeTableRow(content: string): Uint8Array {
  return lendTableRow(content).slice();
}

/** Returns undefined if the row is corrupt. */
export function decodeTableRow(bytes: Uint8Array): string | undefined {
  try {
    return decodeGuarded(bytes, "row of the tables", row);
  } catch (error) {
    if (error instanceof TabringError) return undefined;
    throw error;
  }
}
