/** What a group's log consists of. Entries have results, not commands: old and new builds must not compute apart. */

import type { Millis } from "../protocol/identifiers.ts";
import type { Seats } from "./seats.ts";
import type { FoundItem, TableFailure } from "./table-request.ts";

/** `text` is null for an absent item. `version` is the index of the entry that wrote it. `expiresAt` is 0 for never. */
export type Row = readonly [address: string, text: string | null, version: number, expiresAt: Millis];

export interface Entry {
  readonly term: number;
  /** The leader's wall clock. */
  readonly wall: Millis;
  /** Those whose version is the entry's index are written. The others were only seen, and are part of the answer. */
  readonly rows: readonly Row[];
  readonly seats?: Seats | undefined;
  readonly operation?: string | undefined;
  /** Of the request with this operation id; see `operations.ts`. Builds of protocol 3 drop it. */
  readonly digest?: number | undefined;
  /** A refusal is logged too. Otherwise a late copy of its request could succeed after the caller was refused. */
  readonly failed?: number | undefined;
  readonly failure?: TableFailure | undefined;
}

export interface LogPlace {
  readonly index: number;
  readonly term: number;
}

/** What is remembered of an operation when its entry has left the log. `failed` may also be WRITTEN or INVALID. */
export type Outcome = readonly [operation: string, index: number, failed: number];
export const WRITTEN = -1;
export const INVALID = -2;

/** A part of a snapshot, on the disk or in a copy. Only a copy has entries. */
export interface Page {
  readonly rows: readonly Row[];
  readonly outcomes: readonly Outcome[];
  /** One for each outcome, 0 where it is unknown. They are kept apart because an outcome's format is fixed. */
  readonly digests?: readonly number[] | undefined;
  readonly entries: readonly Entry[];
}

const ROW_WEIGHT = 128;
const ENTRY_WEIGHT = 384;

export const rowWeight = ([address, text]: Row): number => ROW_WEIGHT + address.length + (text?.length ?? 0);
export const entryWeight = ({ rows }: Entry): number => rows.reduce((sum, row) => sum + rowWeight(row), ENTRY_WEIGHT);

export function isNewer(a: LogPlace, b: LogPlace): boolean {
  return a.term > b.term || (a.term === b.term && a.index > b.index);
}

export function foundIn(row: Row | undefined): FoundItem {
  return typeof row?.[1] === "string" ? { version: row[2], text: row[1] } : { version: 0 };
}

/** Cuts a list into runs of this weight at most. A heavier item is alone in its run. */
export function runsOf<T>(items: Iterable<T>, weightOf: (item: T) => number, weightMax: number): T[][] {
  const runs: T[][] = [];
  let weight = Infinity;
  for (const item of items) {
    if ((weight += weightOf(item)) > weightMax) {
      runs.push([]);
      weight = weightOf(item);
    }
    runs.at(-1)!.push(item);
  }
  return runs;
}
