/** A stream's record in rows. This is a stored format (see README.md). */

import { END } from "../../tables/rows/address.ts";
import type { Row } from "../../tables/rows/entry.ts";
import type { Rows } from "../../tables/rows/rows.ts";
import { recordsPrefix } from "../../tables/rows/stream-rows.ts";
import type { TypedItem } from "../values/attribute-value.ts";
import { type Position, type Stream, nameOf } from "./stream.ts";

/** Two images can exceed the limit on a row's text, so a long record continues in further rows. */
const PART_LENGTH = 2 ** 20;
const COUNT_DIGITS = 15;

export interface Change {
  readonly event: "INSERT" | "MODIFY" | "REMOVE";
  readonly isExpiry?: boolean | undefined;
  readonly keys: TypedItem;
  readonly before?: TypedItem | undefined;
  readonly after?: TypedItem | undefined;
}

/** What can be read of a record without parsing its images. */
export interface RecordHeader {
  /** The positions before and after the record. */
  readonly from: Position;
  readonly to: Position;
  readonly at: number;
}

const addressOf = (stream: Stream, count: number): string =>
  recordsPrefix(nameOf(stream)) + String(count).padStart(COUNT_DIGITS, "0");

/** `stream` already counts the record, and `previous` is its tag from before. */
export function recordRows(stream: Stream, previous: number, change: Change, index: number, wall: number): Row[] {
  const [address, text] = [
    addressOf(stream, stream.count),
    `${previous} ${stream.tag} ${wall} ${JSON.stringify(change)}`,
  ];
  return Array.from({ length: Math.ceil(text.length / PART_LENGTH) }, (_, part): Row => {
    const slice = text.slice(part * PART_LENGTH, (part + 1) * PART_LENGTH);
    return [part === 0 ? address : `${address}.${part}`, slice, index, stream.expiresAt];
  });
}

/** Undefined if the record was trimmed, is a gap, or has not been written. */
export function headerAt(rows: Rows, stream: Stream, count: number): RecordHeader | undefined {
  const row = rows.get(addressOf(stream, count));
  if (row === undefined) return undefined;
  const [previous, tag, at] = row[1]!.split(" ", 3).map(Number);
  return { from: { count: count - 1, tag: previous! }, to: { count, tag: tag! }, at: at! };
}

/** The records from which the stream's end can be reached, oldest first. */
export function* headersSinceGap(rows: Rows, stream: Stream): Iterable<RecordHeader> {
  const prefix = recordsPrefix(nameOf(stream));
  for (const [address] of rows.between(addressOf(stream, stream.gap), prefix + END))
    // Trimming removes a record's first row first, and may leave the others for later.
    if (address.length === prefix.length + COUNT_DIGITS)
      yield headerAt(rows, stream, Number(address.slice(prefix.length)))!;
}

/** The JSON of a record's `Change`. */
export function changeTextAt(rows: Rows, stream: Stream, count: number): string {
  const address = addressOf(stream, count);
  const text = [...rows.between(address, address + END)].map((row) => row[1]).join("");
  return text.slice(text.indexOf("{"));
}
