/**
 * What a leader does for DynamoDB's streams besides writing their records. None of it needs the engine.
 *
 * Limits: the records of all streams together are trimmed to RECORD_BYTES_MAX. Uncommitted ones come on top.
 */

import type { Log } from "../raft/log.ts";
import { TYPED } from "../rows/address.ts";
import { type Row, rowWeight } from "../rows/entry.ts";
import type { Rows } from "../rows/rows.ts";
import { STREAM_MARK, isRecord } from "../rows/stream-rows.ts";

export const RECORD_BYTES_MAX = 8 * 1_048_576;
/** Trimming a little more than necessary spares most writes a further entry. */
const TRIMMED_TO_BYTES = 7 * 1_048_576;

/** The addresses of the oldest records, if there are too many. Records expire in the order of their streams. */
export function surplusRecords(rows: Rows): string[] {
  const addresses: string[] = [];
  let bytes = rows.recordBytes;
  if (bytes <= RECORD_BYTES_MAX) return addresses;
  for (const row of rows.expiring()) {
    if (!isRecord(row)) continue;
    addresses.push(row[0]);
    if ((bytes -= rowWeight(row)) <= TRIMMED_TO_BYTES) break;
  }
  return addresses;
}

/** The next entry's row, for a leader that has committed all earlier terms. Undefined if no stream ever existed. */
export function renewedMark(log: Log): Row | undefined {
  const mark = log.rows.get(STREAM_MARK);
  if (mark === undefined) return undefined;
  const index = log.last.index + 1;
  return [STREAM_MARK, mayLackRecords(log, mark[2]) ? String(index) : mark[1], index, 0];
}

/**
 * Whether typed items may have changed without records since the mark was written. A leader of 0.3.0 writes neither
 * records nor a mark, so the terms after the mark's own are searched for such changes.
 */
function mayLackRecords(log: Log, markedAt: number): boolean {
  const { starts } = log.history;
  // The mark's term is unknown after a recovery, which may have lost changes that consumers have seen.
  if (!starts.some(([index]) => index <= markedAt)) return true;
  const unmarked = starts.filter(([index]) => index > markedAt).map(([index]) => index);
  // The last term is this leader's own, which has no writes yet.
  for (let index = unmarked[0] ?? 0; index < (unmarked.at(-1) ?? 0); index++)
    if (log.entry(index)?.rows.some(([address]) => address.startsWith(TYPED)) !== false) return true;
  return false;
}
