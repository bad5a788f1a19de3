/** The entries that this leader has appended and not yet seen committed, and the latest state that they produce. */

import { assert } from "../../../base/assert.ts";
import { type Entry, type Row, entryWeight, rowWeight } from "../rows/entry.ts";
import type { Leader } from "../raft/leader.ts";
import type { Replica } from "../raft/replica.ts";
import { type RowView, viewOf } from "../rows/row-view.ts";
import { isOfStream } from "../rows/stream-rows.ts";

export type Decision = Omit<Entry, "term" | "wall">;

export class PendingEntries {
  weight = 0;
  /** The part of `weight` that belongs to streams. */
  streamWeight = 0;
  /** The number of their rows that can expire. */
  expiring = 0;
  readonly #replica: Replica;
  readonly #leader: Leader;
  readonly #entries: (readonly [index: number, entry: Entry])[] = [];
  readonly #latest = new Map<string, Row>();
  readonly #operations = new Map<string, number>();

  constructor(replica: Replica, leader: Leader) {
    this.#replica = replica;
    this.#leader = leader;
  }

  /** Everything else is derived from the entries. */
  get memory(): unknown {
    return this.#entries;
  }

  /** The rows that the entries write, by address. */
  get rows(): ReadonlyMap<string, Row> {
    return this.#latest;
  }

  /** The committed rows, overlaid with those of the entries. */
  get view(): RowView {
    const { log } = this.#replica;
    return viewOf(log.rows, this.#latest);
  }

  /** The index of the entry that has this operation id, committed or not. */
  indexOf(operation: string): number | undefined {
    return this.#operations.get(operation) ?? this.#replica.log.rows.outcomeOf(operation)?.[1];
  }

  /** Returns the index of the new entry. */
  append(decision: Decision): number {
    const index = this.#leader.append(decision);
    const entry = this.#replica.log.entry(index)!;
    for (const row of entry.rows) if (row[2] === index) this.#latest.set(row[0], row);
    if (entry.operation !== undefined) this.#operations.set(entry.operation, index);
    this.#entries.push([index, entry]);
    this.#count(entry, 1);
    return index;
  }

  /** Whether the followers have been told that this entry is committed. */
  isAnnounced(index: number): boolean {
    return this.#leader.hasAnnounced(index);
  }

  /** Removes the committed entries. They are returned because a large commit may already have compacted them. */
  takeCommitted(): Map<number, Entry> {
    const done = new Map<number, Entry>();
    while ((this.#entries[0]?.[0] ?? Infinity) <= this.#replica.log.commitIndex) {
      const [index, entry] = this.#entries.shift()!;
      done.set(index, entry);
      for (const row of entry.rows)
        if (this.#latest.get(row[0]) === row && row[2] === index) this.#latest.delete(row[0]);
      this.#operations.delete(entry.operation ?? "");
      this.#count(entry, -1);
    }
    assert(this.#entries.length > 0 || this.#latest.size === 0, "an uncommitted row must belong to a pending entry");
    return done;
  }

  #count(entry: Entry, sign: 1 | -1): void {
    this.weight += sign * entryWeight(entry);
    for (const row of entry.rows) if (isOfStream(row)) this.streamWeight += sign * rowWeight(row);
    this.expiring += sign * entry.rows.filter((row) => row[3] > 0).length;
  }
}
