/**
 * A replica's log, and the rows that its committed entries have made. The disk has a snapshot of the rows and the
 * entries; a start applies those that came after the snapshot. So a write costs the disk one entry.
 *
 *   base  <=  snapshot  <=  committed  <=  last
 *
 * Limits: LOG_WEIGHT_MAX of committed entries. The leader limits the others.
 */

import type { Shape } from "../protocol/shapes.ts";
import { type Entry, type LogPlace, type Page, entryWeight, runsOf } from "./entry.ts";
import * as shapes from "./group-message.ts";
import { type History, NO_HISTORY, TERMS_MAX, type TermStart, lastTerms, unknownUpTo, upTo } from "./history.ts";
import { PAGE_WEIGHT, Rows } from "./rows.ts";
import type { TableDisk } from "./table-disk.ts";

const LOG_WEIGHT_MAX = 4 * 1_048_576;

export interface SavedLog {
  /** The entry before the first. Without rows: the newest entry that this node may have acknowledged. */
  readonly base: LogPlace;
  /** They hold unless an entry has others. */
  readonly seats: shapes.KnownSeats;
  readonly hasRows: boolean;
  readonly snapshot: number;
  readonly pages: number;
  readonly committed: number;
  readonly lastIndex: number;
  /**
   * The key "history" has the terms up to `base`. A build of protocol 3 drops this field when it writes the state, so
   * a key that such a build has left out of date is never trusted.
   */
  readonly hasHistory?: boolean | undefined;
}

export interface Snapshot {
  readonly at: LogPlace;
  readonly base: LogPlace;
  readonly seats: shapes.KnownSeats;
  readonly pages: readonly Page[];
}

export const NO_SEATS: shapes.KnownSeats = { now: [], index: 0 };
export const START: LogPlace = { index: 0, term: 0 };

export class Log {
  base = START;
  hasRows = false;
  committed = 0;
  rows: Rows;
  /** The latest in the log. They count from when they are appended, committed or not. */
  seats = NO_SEATS;
  committedSeats = NO_SEATS;
  readonly #disk: TableDisk;
  readonly #operationsMax: number;
  #entries: Entry[] = [];
  /** The terms that began up to `base`, and those that began among the entries. */
  #compacted = NO_HISTORY;
  #starts: TermStart[] = [];
  /** Of the committed entries. */
  #weight = 0;
  #snapshot = 0;
  #pages = 0;

  constructor(disk: TableDisk, operationsMax: number) {
    this.#disk = disk;
    this.#operationsMax = operationsMax;
    this.rows = new Rows(operationsMax);
  }

  /** False if something is damaged or missing. The log then has what could be read before the first lost entry. */
  restore(saved: SavedLog, read: <T>(shape: Shape<T>, key: string) => T | undefined): boolean {
    const pages = Array.from({ length: saved.pages }, (_, i) => read(shapes.page, `page/${i}`));
    this.rows = new Rows(
      this.#operationsMax,
      pages.filter((page) => page !== undefined),
    );
    this.#compacted = (saved.hasHistory && read(shapes.history, "history")) || unknownUpTo(saved.base.index);
    this.hasRows = saved.hasRows;
    this.#pages = saved.pages;
    this.base = saved.base;
    this.committed = this.#snapshot = saved.snapshot;
    this.seats = this.committedSeats = saved.seats;
    for (let index = saved.base.index + 1; index <= saved.lastIndex; index++) {
      const entry = read(shapes.entry, `log/${index}`);
      // The snapshot has what a lost entry before it had written.
      if (entry === undefined && index > saved.snapshot) break;
      this.#push(entry ?? { term: this.last.term, wall: 0, rows: [] });
      if (index <= saved.snapshot) this.#weight += entryWeight(this.#entries.at(-1)!);
    }
    const isWhole = this.last.index === saved.lastIndex && !pages.includes(undefined);
    const hasAllEntries = this.#entries.every(({ wall }) => wall > 0);
    this.#apply(Math.min(saved.committed, this.last.index));
    // A lost entry may have begun a term.
    if (!hasAllEntries) [this.#compacted, this.#starts] = [unknownUpTo(saved.lastIndex), []];
    return isWhole && hasAllEntries;
  }

  get saved(): SavedLog {
    const { base, hasRows, committed } = this;
    const [seats, snapshot, pages] = [this.committedSeats, this.#snapshot, this.#pages];
    const hasHistory = this.#compacted.from < base.index;
    return { base, seats, hasRows, snapshot, pages, committed, lastIndex: this.last.index, hasHistory };
  }

  get history(): History {
    return { from: this.#compacted.from, starts: [...this.#compacted.starts, ...this.#starts] };
  }

  get memory(): unknown {
    return [this.saved, this.#compacted, this.#entries, this.rows.memory];
  }

  get last(): LogPlace {
    return { index: this.base.index + this.#entries.length, term: this.#entries.at(-1)?.term ?? this.base.term };
  }

  entry(index: number): Entry | undefined {
    return this.#entries[index - this.base.index - 1];
  }

  /** Undefined outside the log. */
  termAt(index: number): number | undefined {
    return index === this.base.index ? this.base.term : this.entry(index)?.term;
  }

  /** From this index on, up to a weight, but one at least if there is any. */
  entriesFrom(index: number, weightMax: number): Entry[] {
    const entries: Entry[] = [];
    for (let weight = 0, entry = this.entry(index); entry !== undefined; entry = this.entry(++index)) {
      if ((weight += entryWeight(entry)) > weightMax && entries.length > 0) break;
      entries.push(entry);
    }
    return entries;
  }

  append(entry: Entry): void {
    this.#push(entry);
    this.#disk.set(`log/${this.last.index}`, JSON.stringify(entry));
  }

  /** Drops the entries from this index on. None of them is committed. */
  cut(from: number): void {
    for (let index = this.last.index; index >= from; index--) this.#disk.set(`log/${index}`, null);
    const kept = this.#entries.slice(0, from - this.base.index - 1);
    this.#entries = [];
    this.#starts = [];
    this.seats = this.committedSeats;
    for (const entry of kept) this.#push(entry);
  }

  commit(index: number): void {
    if (index <= this.committed) return;
    this.#apply(index);
    // A start that does not know it yet learns it from the leader.
    this.#disk.changed("lazy");
    while (this.#weight > LOG_WEIGHT_MAX) {
      if (this.base.index === this.#snapshot) this.#storeSnapshot(this.rows.pages());
      const oldest = this.#entries.shift()!;
      this.#weight -= entryWeight(oldest);
      this.base = { index: this.base.index + 1, term: oldest.term };
      this.#disk.set(`log/${this.base.index}`, null);
      if (this.#starts[0]?.[0] === this.base.index || this.#compacted.from === this.base.index - 1) {
        this.#storeHistory(this.history);
        this.#starts = this.#starts.filter((start) => start[0] > this.base.index);
      }
    }
  }

  /**
   * Only what is committed, in one page at least. It includes the whole log, so that cursors of changes stay valid if
   * the receiver becomes the leader.
   */
  snapshot(): Snapshot {
    const entries = this.#entries.slice(0, this.committed - this.base.index);
    const runs = entries.length === 0 ? [[]] : runsOf(entries, entryWeight, PAGE_WEIGHT);
    return {
      at: { index: this.committed, term: this.termAt(this.committed)! },
      base: this.base,
      seats: this.committedSeats,
      pages: [...this.rows.pages(), ...runs.map((run) => ({ rows: [], outcomes: [], entries: run }))],
    };
  }

  install({ base, seats, pages }: Omit<Snapshot, "at">, history: History | undefined): void {
    this.clear(base, seats, history);
    this.hasRows = true;
    this.rows = new Rows(this.#operationsMax, pages);
    for (const entry of pages.flatMap(({ entries }) => entries)) {
      this.append(entry);
      this.#weight += entryWeight(entry);
    }
    this.committed = this.last.index;
    this.#storeSnapshot(this.rows.pages());
  }

  /**
   * Drops all rows and entries. `base` stays as the last entry, so that this node elects nobody who lacks it. A leader
   * of protocol 3 sends no `history`.
   */
  clear(base: LogPlace, seats: shapes.KnownSeats, history: History | undefined): void {
    for (let index = this.last.index; index > this.base.index; index--) this.#disk.set(`log/${index}`, null);
    this.base = base;
    this.hasRows = false;
    this.committed = base.index;
    this.rows = new Rows(this.#operationsMax);
    this.seats = this.committedSeats = seats;
    this.#entries = [];
    this.#starts = [];
    this.#storeHistory(history ?? unknownUpTo(base.index));
    this.#weight = 0;
    this.#storeSnapshot([]);
    this.#disk.changed("strict");
  }

  #push(entry: Entry): void {
    if (entry.term !== this.last.term) this.#starts.push([this.last.index + 1, entry.term, entry.wall]);
    const index = this.base.index + this.#entries.push(entry);
    if (entry.seats !== undefined && index > this.seats.index) this.seats = { ...entry.seats, index };
  }

  #apply(last: number): void {
    while (this.committed < last) {
      const entry = this.entry(++this.committed)!;
      this.rows.apply(this.committed, entry);
      this.#weight += entryWeight(entry);
      if (entry.seats !== undefined && this.committed > this.committedSeats.index)
        this.committedSeats = { ...entry.seats, index: this.committed };
    }
  }

  #storeHistory(history: History): void {
    this.#compacted = lastTerms(upTo(history, this.base.index), TERMS_MAX);
    this.#disk.set("history", this.#compacted.from < this.base.index ? JSON.stringify(this.#compacted) : null);
  }

  #storeSnapshot(pages: readonly Page[]): void {
    for (let i = 0; i < Math.max(pages.length, this.#pages); i++)
      this.#disk.set(`page/${i}`, i < pages.length ? JSON.stringify(pages[i]) : null);
    this.#pages = pages.length;
    this.#snapshot = this.committed;
  }
}
