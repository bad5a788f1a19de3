/**
 * Keeps rows, replies and log entries small enough to be sent. A node drops a message that exceeds these limits, so an
 * oversized entry would stall the log. DynamoDB's own limits do not suffice, because they count an item's data, and its
 * JSON can be many times longer: a list of empty strings takes nine characters for each byte.
 */

import { utf8Length } from "../../base/bytes.ts";
import type { Row } from "../tables/rows/entry.ts";
import { DYNAMODB_BYTES_MAX } from "../tables/table-request.ts";
import { unsupported } from "./errors.ts";

/** Below ROW_LENGTH_MAX, because an item that is left behind is stored in one row together with its key. */
const ITEM_LENGTH_MAX = 2_000_000;
/** The most that one UTF-16 unit can take in a message, as in `\u0000`. */
const UNIT_BYTES_MAX = 6;
/** The punctuation, version and expiry time of a row. */
const ROW_OVERHEAD_BYTES = 64;

/** Room for a batch's capacity and item collection metrics, which repeat the names of tables and partition keys. */
export const REPORT_BYTES_MAX = 512 * 1_024;

/** The size of a text in a message, where it is a JSON string in UTF-8. */
export const sentBytes = (text: string): number => utf8Length(JSON.stringify(text));

export const sentRowBytes = ([address, text]: Row): number =>
  ROW_OVERHEAD_BYTES + sentBytes(address) + sentBytes(text ?? "");

export function checkRowLength(text: string | null): void {
  if (text !== null && text.length > ITEM_LENGTH_MAX)
    throw unsupported(`an item of more than ${ITEM_LENGTH_MAX} characters as JSON; this one has ${text.length}`);
}

/** Whether the rows and a reply of this length fit however they are escaped, as those of nearly every request do. */
export function fitsUnmeasured(replyLength: number, rows: readonly Row[]): boolean {
  const length = rows.reduce((sum, [address, text]) => sum + address.length + (text?.length ?? 0), replyLength);
  return length * UNIT_BYTES_MAX + rows.length * ROW_OVERHEAD_BYTES < DYNAMODB_BYTES_MAX;
}

export const fitsMessage = (reply: string, rows: readonly Row[]): boolean =>
  fitsUnmeasured(reply.length, rows) ||
  rows.reduce((sum, row) => sum + sentRowBytes(row), sentBytes(reply)) <= DYNAMODB_BYTES_MAX;

/** Throws unless the reply and the rows that its request writes fit into one message. */
export function checkMessageSize(reply: string, rows: readonly Row[] = []): void {
  for (const row of rows) checkRowLength(row[1]);
  if (!fitsMessage(reply, rows))
    throw unsupported(`a request whose response and written items exceed ${DYNAMODB_BYTES_MAX} bytes as escaped JSON`);
}
