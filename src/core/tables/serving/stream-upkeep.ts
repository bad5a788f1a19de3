/**
 * What a leader does for DynamoDB's streams besides writing their records. None of it needs the engine.
 *
 * Limits: the records of all streams together are trimmed to `recordBytesMax`. Uncommitted ones come on top.
 */

import type { Log } from "../raft/log.ts";
import type { Replica } from "../raft/replica.ts";
import { END, TYPED } from "../rows/address.ts";
import { type Row, rowWeight } from "../rows/entry.ts";
import type { Rows } from "../rows/rows.ts";
import { STREAM_MARK } from "../rows/stream-rows.ts";

export const RECORD_BYTES_MAX = 8 * 1_048_576;
/** Trimming a little more than necessary spares most writes a further entry. */
const SLACK_BYTES = 1_048_576;
/** The most rows that are trimmed in one step. */
const TRIMMED_MAX = 8_192;

/** A quarter of the tables' limit, unless a tab may have to copy the records. */
export function recordBytesMax(replica: Replica): number {
  const { host } = replica;
  if (host.bytesMax === undefined) return RECORD_BYTES_MAX;
  const hasTabs =
    !replica.isForServersOnly && host.members().some(({ node, isServer }) => !isServer && node !== host.self);
  return hasTabs ? RECORD_BYTES_MAX : Math.max(RECORD_BYTES_MAX, replica.bytesMax / 4);
}

/**
 * The addresses of the records to trim. The largest streams lose their oldest records until they are equally large, so
 * a stream within its equal share of the room loses nothing, however much other tables write.
 */
export function surplusRecords(rows: Rows, bytesMax = RECORD_BYTES_MAX): string[] {
  const addresses: string[] = [];
  if (rows.recordBytes <= bytesMax) return addresses;
  const streams = [...rows.streamBytes].sort((a, b) => a[1] - b[1]);
  let room = bytesMax - SLACK_BYTES;
  for (const [i, [prefix, size]] of streams.entries()) {
    const share = room / (streams.length - i);
    let bytes = size;
    for (const row of rows.between(prefix, prefix + END)) {
      if (bytes <= share) break;
      if (addresses.push(row[0]) >= TRIMMED_MAX) return addresses;
      bytes -= rowWeight(row);
    }
    room -= bytes;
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
 * Whether typed items may have changed without records since the mark was written. A stored log can have terms
 * with neither records nor a mark, so the terms after the mark's own are searched for such changes.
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
