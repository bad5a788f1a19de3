/** The on-disk encoding of table data: a string with a checksum, like a record's. `core/tables` interprets it. */

import { TabringError } from "../base/errors.ts";
import { MESSAGE_BYTES_MAX } from "../base/limits.ts";
import { text } from "./fields.ts";
import { decodeGuarded, encodeGuarded } from "./record.ts";

const row = text("a row of the tables", 0, MESSAGE_BYTES_MAX);

export function encodeTableRow(content: string): Uint8Array {
  return encodeGuarded(content, row);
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
