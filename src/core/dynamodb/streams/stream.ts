/**
 * A stream as it is stored: its head row, and positions in its only shard. README.md describes the design.
 *
 * Limits: a closed stream is kept for KEPT_MS, and at most CLOSED_MAX of them are.
 */

import { hash52 } from "../../../base/hash52.ts";
import { encodePart } from "../../tables/rows/address.ts";
import type { Row } from "../../tables/rows/entry.ts";
import type { RowView } from "../../tables/rows/row-view.ts";
import { STREAM_HEADS, STREAM_MARK } from "../../tables/rows/stream-rows.ts";
import { type KeySchema, type StreamView, type TypedSettings, findTable } from "../catalog/table.ts";

export const KEPT_MS = 24 * 3_600_000;
const CLOSED_MAX = 1_024;
export const TAG_DIGITS = 10;

/**
 * The place after a stream's `count`th record. The tag is a hash of all records up to there, so a position from a
 * history that a recovery or a restored disk has lost matches no position of the present one.
 */
export interface Position {
  readonly count: number;
  readonly tag: number;
}

/** The JSON in a stream's head row, whose position is the stream's end. This is a stored format (see README.md). */
export interface Stream extends Position {
  readonly table: string;
  readonly label: string;
  readonly createdAt: number;
  readonly view: StreamView;
  /** A closed stream outlives its table's settings. */
  readonly key: KeySchema;
  /** The count of the latest gap, which is a record that was never stored; 0 if there is none. */
  readonly gap: number;
  /** When the latest record expires. */
  readonly expiresAt: number;
  readonly isClosed?: boolean | undefined;
}

export type StreamName = Pick<Stream, "table" | "label">;

export const nameOf = ({ table, label }: StreamName): string => `${table}/${label}`;

const headAddress = (stream: StreamName): string => STREAM_HEADS + encodePart(nameOf(stream));

export const tagOf = (text: string): number => hash52(text) % 10 ** TAG_DIGITS;

export const startOf = (stream: StreamName): Position => ({ count: 0, tag: tagOf(nameOf(stream)) });

export const headRow = (stream: Stream, index: number): Row => [
  headAddress(stream),
  JSON.stringify(stream),
  index,
  stream.isClosed === true ? stream.expiresAt : 0,
];

/** Skips a count, so that every reader that reaches this place gets an error. */
export const withGap = (stream: Stream, cause: string): Stream => ({
  ...stream,
  count: stream.count + 1,
  tag: tagOf(`${stream.tag} gap ${cause}`),
  gap: stream.count + 1,
});

export function findStream(view: RowView, name: StreamName): Stream | undefined {
  const row = view.at(headAddress(name));
  return row && streamIn(view, row);
}

/** The streams of one table or of all, in no particular order. */
export const streamsIn = (view: RowView, table?: string): Stream[] =>
  [...view.within(STREAM_HEADS + (table === undefined ? "" : encodePart(`${table}/`)))].map((row) =>
    streamIn(view, row),
  );

/** The stream that the table's changes go to, if it has one. */
export function openStreamOf(view: RowView, settings: TypedSettings): Stream | undefined {
  if (settings.stream?.view === undefined) return undefined;
  // Only a recovery from a corrupt disk can lose the head and keep the settings.
  return findStream(view, { table: settings.name, ...settings.stream }) ?? withGap(emptyStream(settings), "lost");
}

/** The rows that begin the stream that these settings name. */
export function openingRows(view: RowView, settings: TypedSettings, index: number): Row[] {
  const mark: Row[] = view.at(STREAM_MARK) === undefined ? [[STREAM_MARK, "0", index, 0]] : [];
  // Only the head of a closed stream has an expiry time.
  const closed = [...view.within(STREAM_HEADS)].filter((row) => row[3] > 0);
  const forgotten = closed.sort((a, b) => b[3] - a[3]).slice(CLOSED_MAX);
  const deletes = forgotten.map(([address]): Row => [address, null, index, 0]);
  return [headRow(emptyStream(settings), index), ...mark, ...deletes];
}

/** The rows that end the table's stream, if it has one. Its records stay readable. */
export function closingRows(view: RowView, settings: TypedSettings, index: number, wall: number): Row[] {
  const stream = openStreamOf(view, settings);
  if (stream === undefined) return [];
  return [headRow({ ...stream, isClosed: true, expiresAt: Math.max(stream.expiresAt, wall + KEPT_MS) }, index)];
}

function emptyStream({ name: table, key, stream }: TypedSettings): Stream {
  const { label, createdAt, view } = stream!;
  return { table, label, createdAt, view: view!, key, ...startOf({ table, label }), gap: 0, expiresAt: 0 };
}

/** Adds what a term without records may have done since the head was written: changed items, or deleted the table. */
function streamIn(view: RowView, [, text, version]: Row): Stream {
  const stored = JSON.parse(text!) as Stream;
  if (stored.isClosed === true) return stored;
  const lacksRecordsBefore = Number(view.at(STREAM_MARK)?.[1] ?? 0);
  const stream = version < lacksRecordsBefore ? withGap(stored, String(lacksRecordsBefore)) : stored;
  return findTable(view, stream.table)?.settings.stream?.label === stream.label
    ? stream
    : { ...stream, isClosed: true };
}
