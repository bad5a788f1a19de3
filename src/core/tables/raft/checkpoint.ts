/**
 * A log replica has no rows from which to make a snapshot. So the entry that reserves a vote beside one carries a
 * **checkpoint**, a copy of the committed state. If the leader fails before the absent server has returned, the log
 * replica sends that server the checkpoint as its snapshot, and then the entries after it.
 *
 * Limits: PAGES_MAX pages. A new group has only its settings.
 */

import type { Checkpoint } from "../rows/entry.ts";
import type { Log, Snapshot } from "./log.ts";

const PAGES_MAX = 2;

/** Returns undefined if the state is too large for an entry. */
export function checkpointOf(log: Log): Checkpoint | undefined {
  const pages = log.rows.pages();
  if (pages.length > PAGES_MAX) return undefined;
  return {
    at: { index: log.commitIndex, term: log.termAt(log.commitIndex)! },
    seats: log.committedConfig,
    rows: pages.flatMap(({ rows }) => rows),
    outcomes: pages.flatMap(({ outcomes }) => outcomes),
    digests: pages.flatMap(({ digests = [] }) => digests),
  };
}

/** The latest checkpoint that the log's entries continue, as a snapshot of one page. */
export function checkpointIn(log: Log): Snapshot | undefined {
  const entries = log.entriesFrom(log.base.index + 1, Infinity);
  const checkpoint = entries.flatMap((entry) => entry.checkpoint ?? []).at(-1);
  if (checkpoint === undefined || checkpoint.at.index < log.base.index) return undefined;
  const { at, seats, ...state } = checkpoint;
  return { at, base: at, seats, pages: [{ ...state, entries: [] }] };
}
