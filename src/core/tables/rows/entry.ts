/**
 * The contents of the log. Entries hold results, not commands, so that different builds cannot compute different states
 * from the same log.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { Configuration } from "../raft/quorum.ts";
import type { FoundItem, TableFailure } from "../table-request.ts";

/**
 * `text` is null for an absent item. `version` is the index of the entry that wrote it; `item-versions.ts` derives the
 * version that callers see. `expiresAt` 0 means never.
 */
export type Row = readonly [address: string, text: string | null, version: number, expiresAt: Millis];

export interface Entry {
  readonly term: number;
  /** The leader's wall-clock time when it appended the entry. */
  readonly wall: Millis;
  /** Rows whose version equals the entry's index are writes. The others were only read, and are part of the reply. */
  readonly rows: readonly Row[];
  /** Present in a configuration entry. */
  readonly seats?: Configuration | undefined;
  readonly checkpoint?: Checkpoint | undefined;
  readonly operation?: string | undefined;
  /** A hash of the request that used this operation id; see `operations.ts`. Stored entries may lack it. */
  readonly digest?: number | undefined;
  /** Rejections are logged too. Otherwise a delayed duplicate could succeed after the caller was told it failed. */
  readonly failed?: number | undefined;
  readonly failure?: TableFailure | undefined;
}

/** The whole state at an earlier, committed position; see `raft/checkpoint.ts`. */
export interface Checkpoint extends Omit<Page, "entries"> {
  readonly at: LogPosition;
  readonly seats: Configuration & { readonly index: number };
}

export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/**
 * What is remembered of an operation after its entry is compacted. `failed` is the position of the write whose
 * condition failed, or WRITTEN or INVALID.
 */
export type Outcome = readonly [operation: string, index: number, failed: number];
export const WRITTEN = -1;
export const INVALID = -2;

/** One page of a snapshot. Only pages that are sent to a follower have entries; those on disk do not. */
export interface Page {
  readonly rows: readonly Row[];
  readonly outcomes: readonly Outcome[];
  /** One per outcome, or 0 if unknown. They are stored separately because the format of an outcome is fixed. */
  readonly digests?: readonly number[] | undefined;
  readonly entries: readonly Entry[];
}

const ROW_WEIGHT = 128;
const ENTRY_WEIGHT = 384;

export const rowWeight = ([address, text]: Row): number => ROW_WEIGHT + address.length + (text?.length ?? 0);
export const entryWeight = ({ rows }: Pick<Entry, "rows">): number =>
  rows.reduce((sum, row) => sum + rowWeight(row), ENTRY_WEIGHT);

export function isNewer(a: LogPosition, b: LogPosition): boolean {
  return a.term > b.term || (a.term === b.term && a.index > b.index);
}

export function foundIn(row: Row | undefined): FoundItem {
  return typeof row?.[1] === "string" ? { version: row[2], text: row[1] } : { version: 0 };
}

/** Splits the items into batches of at most `weightMax`. A heavier item gets a batch of its own. */
export function batchesOf<T>(items: Iterable<T>, weightOf: (item: T) => number, weightMax: number): T[][] {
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
