/**
 * The committed changes of each plain table, in memory. A feed therefore reads only its own table's changes, however
 * long the log is, and keeps them after other tables' entries have pushed them out of the log. A restart or a snapshot
 * starts again with the entries of the log.
 *
 * Limits: a change that is still in the log is always kept. Beyond the log, one table keeps changes up to `weightMax`,
 * and all tables together twice that; the table with the most gives way.
 */

import { assert } from "../../../base/assert.ts";
import type { Log, LogObserver } from "../raft/log.ts";
import { SETTINGS, parseAddress } from "../rows/address.ts";
import { isDropMarker } from "../plain/drop.ts";
import { type Entry, type Row, entryWeight } from "../rows/entry.ts";
import { TABLES_MAX, TABLE_NAME } from "../table-request.ts";

/** Dropped tables are remembered too. */
const FEEDS_MAX = 4 * TABLES_MAX;

/** The rows of one entry that change one table, and their positions in the entry. */
export interface TableChanges {
  readonly index: number;
  readonly rows: Row[];
  readonly positions: number[];
}

interface Feed {
  /** Every change after this index is listed. */
  after: number;
  /** Oldest first. Those before `first` are forgotten, and are removed in batches. */
  changes: (TableChanges | undefined)[];
  first: number;
  weight: number;
}

export function feedsOf({ observer }: Log): ChangeFeeds {
  assert(observer instanceof ChangeFeeds, "the log of tables must have change feeds");
  return observer;
}

export class ChangeFeeds implements LogObserver {
  readonly #feeds = new Map<string, Feed>();
  readonly #weightMax: number;
  /** A table without a feed has had no change after this index. */
  #after: number;

  constructor(after: number, weightMax: number) {
    this.#after = after;
    this.#weightMax = weightMax;
  }

  /** The table's changes from the entry `index` on. Undefined if some are forgotten, or the table was dropped since. */
  from(table: string, index: number): Iterable<TableChanges> | undefined {
    const feed = this.#feeds.get(table);
    if (index <= (feed?.after ?? this.#after)) return undefined;
    return feed === undefined ? [] : changesFrom(feed, index);
  }

  onCommitted(index: number, entry: Entry): void {
    const byTable = new Map<string, TableChanges>();
    const dropped: string[] = [];
    for (const [position, row] of entry.rows.entries()) {
      if (row[2] !== index) continue;
      const table = row[0].slice(0, row[0].indexOf("\0"));
      if (table === SETTINGS && (row[1] === null || isDropMarker(row)))
        dropped.push(String(parseAddress(row[0]).key[0]));
      if (!TABLE_NAME.test(table)) continue;
      const changes = byTable.get(table) ?? { index, rows: [], positions: [] };
      changes.rows.push(row);
      changes.positions.push(position);
      byTable.set(table, changes);
    }
    for (const [table, changes] of byTable) {
      const feed = this.#feeds.get(table) ?? this.#begin(table, this.#after);
      feed.changes.push(changes);
      feed.weight += entryWeight(changes);
    }
    for (const table of dropped) this.#begin(table, index);
  }

  onCompacted(base: number, logWeight: number): void {
    const canShrink = ({ changes, first }: Feed): boolean => (changes[first]?.index ?? Infinity) <= base;
    const feeds = [...this.#feeds.values()];
    let total = feeds.reduce((sum, { weight }) => sum + weight, 0);
    for (;;) {
      const [largest] = feeds.filter(canShrink).sort((a, b) => b.weight - a.weight);
      if (largest === undefined) break;
      if (largest.weight <= this.#weightMax && total <= logWeight + 2 * this.#weightMax) break;
      total -= forgetOldest(largest);
    }
    // Once the log has passed a drop, its table needs no feed of its own to end earlier cursors.
    for (const [table, { weight, after }] of this.#feeds)
      if (this.#feeds.size > FEEDS_MAX && weight === 0 && after <= base) {
        this.#feeds.delete(table);
        this.#after = Math.max(this.#after, after);
      }
  }

  #begin(table: string, after: number): Feed {
    const feed = { after, changes: [], first: 0, weight: 0 };
    this.#feeds.set(table, feed);
    return feed;
  }
}

function* changesFrom({ changes, first }: Feed, index: number): Iterable<TableChanges> {
  let [low, high] = [first, changes.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (changes[middle]!.index < index) low = middle + 1;
    else high = middle;
  }
  while (low < changes.length) yield changes[low++]!;
}

/** Returns the weight that is freed. */
function forgetOldest(feed: Feed): number {
  const oldest = feed.changes[feed.first]!;
  feed.changes[feed.first++] = undefined;
  if (2 * feed.first > feed.changes.length) [feed.changes, feed.first] = [feed.changes.slice(feed.first), 0];
  feed.after = oldest.index;
  feed.weight -= entryWeight(oldest);
  return entryWeight(oldest);
}
