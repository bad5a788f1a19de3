/**
 * Keeps rows, replies and log entries small enough to be sent. A node drops a message that exceeds these limits, so an
 * oversized entry would stall the log. DynamoDB's own limits do not suffice, because they count an item's data, and its
 * JSON can be many times longer: a list of empty strings takes nine characters for each byte.
 */

import { utf8Length } from "../../base/bytes.ts";
import type { Row } from "../tables/entry.ts";
import { DYNAMODB_BYTES_MAX, ROW_LENGTH_MAX } from "../tables/table-request.ts";
import { unsupported } from "./errors.ts";

/** The most that one UTF-16 unit can take in a message, as in `\u0000`. */
const UNIT_BYTES_MAX = 6;
/** The punctuation, version and expiry time of a row. */
const ROW_OVERHEAD_BYTES = 64;

/** The size of a text in a message, where it is a JSON string in UTF-8. */
export const sentBytes = (text: string): number => utf8Length(JSON.stringify(text));

export const sentRowBytes = ([address, text]: Row): number =>
  ROW_OVERHEAD_BYTES + sentBytes(address) + sentBytes(text ?? "");

export function checkRowLength(text: string | null): void {
  if (text !== null && text.length > ROW_LENGTH_MAX)
    throw unsupported(`an item of more than ${ROW_LENGTH_MAX} characters as JSON; this one has ${text.length}`);
}

/** Throws unless the reply and the rows that its request writes fit into one message. */
export function checkMessageSize(reply: string, rows: readonly Row[] = []): void {
  let length = reply.length;
  for (const [address, text] of rows) {
    checkRowLength(text);
    length += ROW_OVERHEAD_BYTES + address.length + (text?.length ?? 0);
  }
  // Nearly every request is too short to need measuring.
  if (length * UNIT_BYTES_MAX < DYNAMODB_BYTES_MAX) return;
  if (rows.reduce((sum, row) => sum + sentRowBytes(row), sentBytes(reply)) > DYNAMODB_BYTES_MAX)
    throw unsupported(`a request whose response and written items exceed ${DYNAMODB_BYTES_MAX} bytes as escaped JSON`);
}
