/**
 * A replica's Raft log, and the state machine (`rows`) to which its committed entries have been applied. The disk holds
 * a snapshot of the rows plus the entries, and a restart replays the entries after the snapshot. A write therefore
 * costs one entry on disk.
 *
 *   base <= snapshot <= commitIndex <= last
 *
 * A log replica has entries but no rows. It drops entries only when the leader allows that (`dropUpTo`).
 *
 * Limits: committed entries beyond LOG_WEIGHT_MAX are compacted once their pages are written; see PACE. The leader
 * limits the uncommitted ones. One incoming snapshot at a time.
 */

import { assert } from "../../../base/assert.ts";
import type { Shape } from "../../dynamo/protocol/shapes.ts";
import { type Entry, type LogPosition, type Page, entryWeight, batchesOf } from "../rows/entry.ts";
import * as shapes from "../group-message.ts";
import { type History, NO_HISTORY, TERMS_MAX, type TermStart, lastTerms, unknownUpTo, upTo } from "./term-history.ts";
import { PAGE_WEIGHT, Rows } from "../rows/rows.ts";
import { StoredPages } from "./stored-pages.ts";
import { filledIn } from "./elided-entries.ts";
import type { TableDisk } from "./table-disk.ts";

const LOG_WEIGHT_MAX = 4 * 1_048_576;
/**
 * The weight of pages that may be written per weight of committed entries. The cost of a write therefore does not grow
 * with the tables. Instead, writes that are scattered over all pages let the log grow to about half the tables' size.
 */
const PACE = 2;
/** How much unused allowance for writing pages is carried over to later commits. */
const CREDIT_MAX = 524_288;
/** The most entries by which one commit shortens the log. */
const SHRINK_MAX = 1_024;
/** An incoming snapshot with more pages than this is written to disk as it arrives. */
const UNSTAGED_PAGES_MAX = 16;

export interface SavedLog {
  /** The position before the first entry. Without rows, the newest entry that this node may have acknowledged. */
  readonly base: LogPosition;
  /** The committed configuration. It applies unless a later entry has another. */
  readonly seats: shapes.IndexedConfiguration;
  readonly hasRows: boolean;
  readonly isLogOnly?: boolean | undefined;
  /** Every page has the effects of the entries up to this index. */
  readonly snapshot: number;
  readonly pages: number;
  /** Some pages have the effects of the entries up to this index. Stored states may lack it. */
  readonly pagesUpTo?: number | undefined;
  readonly committed: number;
  readonly lastIndex: number;
  /** Whether the key "history" holds the terms up to `base`. A stored state without this field may have a stale one. */
  readonly hasHistory?: boolean | undefined;
}

export interface Snapshot {
  readonly at: LogPosition;
  readonly base: LogPosition;
  readonly seats: shapes.IndexedConfiguration;
  readonly pages: readonly Page[];
}

/** State that is derived from the committed entries and kept in memory only. */
export interface LogObserver {
  onCommitted(index: number, entry: Entry): void;
  /** The log, whose entries now weigh `logWeight`, no longer has those up to `base`. */
  onCompacted(base: number, logWeight: number): void;
}

/** Called whenever the log starts afresh after the index `base`. It is compacted once it weighs `weightMax`. */
export type ObserverFactory = (base: number, weightMax: number) => LogObserver;

export const NO_CONFIG: shapes.IndexedConfiguration = { now: [], index: 0 };
export const START: LogPosition = { index: 0, term: 0 };

export class Log {
  base = START;
  hasRows = false;
  /** Whether this is the log of a log replica, which takes entries although it has no rows. */
  isLogOnly = false;
  commitIndex = 0;
  rows: Rows;
  observer: LogObserver;
  /** The latest configuration in the log. It takes effect when appended, committed or not (Raft thesis, 4.1). */
  config = NO_CONFIG;
  committedConfig = NO_CONFIG;
  /** Lets a server's archive see each committed entry before it is compacted. */
  onApplied: ((index: number, entry: Entry) => void) | undefined;
  /** Called when the whole state is that of this entry, so that a snapshot can be taken at it. */
  onCommitted: ((entry: Entry) => void) | undefined;
  /** A lagging follower needs the entries from this index on. They are kept unless they outweigh the rows. */
  neededFrom = Infinity;
  readonly #disk: TableDisk;
  readonly #operationsMax: number;
  readonly #observerFrom: ObserverFactory;
  #entries: Entry[] = [];
  /** The terms that began up to `base`, and those that began within the remaining entries. */
  #compacted = NO_HISTORY;
  #starts: TermStart[] = [];
  #weight = 0;
  #snapshot = 0;
  readonly #pages: StoredPages;
  #pagesUpTo: number | undefined;
  /** The weight of pages that may be written now. */
  #credit = CREDIT_MAX;
  #incoming: { readonly id: string; readonly pages: Page[]; readonly rows: Rows } | undefined;

  constructor(disk: TableDisk, operationsMax: number, observerFrom: ObserverFactory) {
    this.#observerFrom = observerFrom;
    this.observer = observerFrom(0, LOG_WEIGHT_MAX);
    this.#disk = disk;
    this.#pages = new StoredPages(disk);
    this.#operationsMax = operationsMax;
    this.rows = new Rows(operationsMax);
  }

  /**
   * Loads the log from disk. Returns false if anything is corrupt or missing; the log then holds what could be read
   * before the first lost entry.
   */
  restore(saved: SavedLog, read: <T>(shape: Shape<T>, key: string) => T | undefined): boolean {
    const pages = Array.from({ length: saved.pages }, (_, i) => read(shapes.page, `page/${i}`));
    this.rows = new Rows(this.#operationsMax);
    // Outcomes are evicted in order, so those after the snapshot are left to the replay.
    for (const page of pages) if (page !== undefined) this.rows.load(page, saved.snapshot);
    this.#compacted = (saved.hasHistory && read(shapes.history, "history")) || unknownUpTo(saved.base.index);
    this.hasRows = saved.hasRows;
    this.isLogOnly = saved.isLogOnly === true;
    this.#pages.load(pages);
    this.#pagesUpTo = saved.pagesUpTo;
    this.base = saved.base;
    this.observer = this.#observerFrom(saved.base.index, LOG_WEIGHT_MAX);
    this.commitIndex = this.#snapshot = saved.snapshot;
    this.config = this.committedConfig = saved.seats;
    for (let index = saved.base.index + 1; index <= saved.lastIndex; index++) {
      const entry = read(shapes.entry, `log/${index}`);
      // A lost entry gets a placeholder if pages are ahead of it, because the state before it cannot be rebuilt.
      if (entry === undefined && index > Math.max(saved.snapshot, saved.pagesUpTo ?? 0)) break;
      this.#push(entry ?? { term: this.last.term, wall: 0, rows: [] });
      if (index <= saved.snapshot) this.#count(index, this.#entries.at(-1)!);
    }
    const isWhole = this.last.index === saved.lastIndex && !pages.includes(undefined);
    const hasAllEntries = this.#entries.every(({ wall }) => wall > 0);
    this.#apply(Math.min(saved.committed, this.last.index));
    // A lost entry may have started a term, so the term history is unknown.
    if (!hasAllEntries) [this.#compacted, this.#starts] = [unknownUpTo(saved.lastIndex), []];
    return isWhole && hasAllEntries;
  }

  get saved(): SavedLog {
    const { base, hasRows, commitIndex: committed } = this;
    const [seats, snapshot, pages, pagesUpTo] = [
      this.committedConfig,
      this.#snapshot,
      this.#pages.count,
      this.#pagesUpTo,
    ];
    const hasHistory = this.#compacted.from < base.index;
    const bounds = { snapshot, pages, pagesUpTo, committed, lastIndex: this.last.index };
    return { base, seats, hasRows, ...(this.isLogOnly && { isLogOnly: true }), ...bounds, hasHistory };
  }

  get takesEntries(): boolean {
    return this.hasRows || this.isLogOnly;
  }

  /** The total weight of the committed entries. */
  get weight(): number {
    return this.#weight;
  }

  /** Whether the log has this position, or has compacted it. */
  contains({ index, term }: LogPosition): boolean {
    return index <= this.commitIndex || this.termAt(index) === term;
  }

  get history(): History {
    return { from: this.#compacted.from, starts: [...this.#compacted.starts, ...this.#starts] };
  }

  get memory(): unknown {
    const incoming = this.#incoming && [this.#incoming.id, this.#incoming.pages];
    return [this.saved, this.#compacted, this.#entries, this.rows.memory, incoming];
  }

  get last(): LogPosition {
    return { index: this.base.index + this.#entries.length, term: this.#entries.at(-1)?.term ?? this.base.term };
  }

  entry(index: number): Entry | undefined {
    return this.#entries[index - this.base.index - 1];
  }

  /** Returns undefined for an index outside the log. */
  termAt(index: number): number | undefined {
    return index === this.base.index ? this.base.term : this.entry(index)?.term;
  }

  /** Returns the entries from `index` to `last`, up to `weightMax` in total, but at least one if any exists. */
  entriesFrom(index: number, weightMax: number, last = Infinity): Entry[] {
    const entries: Entry[] = [];
    for (let weight = 0, entry = this.entry(index); entry !== undefined && index <= last; entry = this.entry(++index)) {
      if ((weight += entryWeight(entry)) > weightMax && entries.length > 0) break;
      entries.push(entry);
    }
    return entries;
  }

  append(entry: Entry): void {
    assert(this.takesEntries, "only a replica or a log replica may take entries");
    this.#push(entry);
    this.#disk.set(`log/${this.last.index}`, JSON.stringify(entry));
  }

  /** Deletes the entries from this index on, none of which may be committed. */
  truncate(from: number): void {
    assert(from > this.commitIndex, "a committed entry must not be truncated");
    for (let index = this.last.index; index >= from; index--) this.#disk.set(`log/${index}`, null);
    const kept = this.#entries.slice(0, from - this.base.index - 1);
    this.#entries = [];
    this.#starts = [];
    this.config = this.committedConfig;
    for (const entry of kept) this.#push(entry);
  }

  commit(index: number): void {
    if (index <= this.commitIndex) return;
    const [count, weightBefore] = [index - this.commitIndex, this.#weight];
    // New pages would overwrite the staged ones, and rows that advance need no snapshot.
    if (!this.isLogOnly) this.#dropIncoming();
    this.#apply(index);
    // The commit index need not be flushed: after a restart the node learns it again from the leader.
    this.#disk.changed("lazy");
    if (this.isLogOnly) return;
    this.#credit = Math.min(CREDIT_MAX, this.#credit) + PACE * (this.#weight - weightBefore);
    this.#compact(count + SHRINK_MAX);
  }

  /** Writes an entry or a page again from memory, because the disk has lost or changed it. */
  rewrite(kind: "log" | "page", number: number): void {
    if (kind === "page") {
      // New pages would overwrite the staged ones.
      this.#dropIncoming();
      this.#pages.rewrite(number, this.rows);
      if (this.hasRows) this.#pagesUpTo = this.commitIndex;
    } else if (this.entry(number) !== undefined) this.#disk.set(`log/${number}`, JSON.stringify(this.entry(number)));
  }

  /** Returns false if the pace does not allow it. */
  #writePage(): boolean {
    if (this.#credit <= 0) return false;
    this.#credit -= this.#pages.writeNext(this.rows);
    this.#pagesUpTo = this.commitIndex;
    return true;
  }

  /** Takes a step towards dropping these committed entries, however short the log is. True once they are gone. */
  compactUpTo(index: number): boolean {
    assert(this.hasRows && index <= this.commitIndex, "only applied entries may be compacted");
    // New pages would overwrite the staged ones.
    this.#dropIncoming();
    this.#credit = LOG_WEIGHT_MAX;
    this.#compact(8 * SHRINK_MAX, index);
    return this.base.index >= index;
  }

  #compact(countMax: number, forcedUpTo = 0): void {
    while (this.#pages.hasOvergrown) if (!this.#writePage()) break;
    let count = 0;
    while ((this.#weight > LOG_WEIGHT_MAX || this.base.index < forcedUpTo) && count < countMax) {
      const index = this.base.index + 1;
      if (index >= this.neededFrom && this.#weight <= this.rows.bytes && index > forcedUpTo) break;
      if (this.#pages.dirtySince <= index) {
        if (this.#writePage()) continue;
        break;
      }
      // A crash that undoes this only leaves a longer log. A flush of its own would make two for every write.
      this.#passOver(this.#entries[count++]!, "lazy");
    }
    if (count > 0) this.#entries.splice(0, count);
    if (count > 0) this.observer.onCompacted(this.base.index, this.#weight);
    this.#snapshot = Math.max(this.#snapshot, this.base.index);
  }

  /** Moves `base` to this entry, the oldest. The caller removes it from `#entries`. */
  #passOver(oldest: Entry, how: "strict" | "lazy" = "strict"): void {
    this.#weight -= entryWeight(oldest);
    this.base = { index: this.base.index + 1, term: oldest.term };
    this.#disk.set(`log/${this.base.index}`, null, how);
    if (this.#starts[0]?.[0] === this.base.index || this.#compacted.from === this.base.index - 1) {
      this.#storeHistory(this.history);
      this.#starts = this.#starts.filter((start) => start[0] > this.base.index);
    }
  }

  /** Makes this the empty log of a log replica. Pages of a snapshot that have already arrived are kept. */
  beginWithoutRows(base: LogPosition, seats: shapes.IndexedConfiguration, history: History | undefined): void {
    assert(!this.hasRows, "a replica must not drop its rows until it is dismissed");
    const incoming = this.#incoming;
    // A node that was dismissed at a later position must go on refusing its vote to logs that lack that position.
    if (base.index >= this.commitIndex) this.#reset(base, seats, history);
    this.#incoming = incoming;
    this.isLogOnly = true;
    this.#disk.changed("strict");
  }

  /** Drops a log replica's committed entries up to this index. */
  dropUpTo(floor: number): void {
    const count = Math.min(floor, this.commitIndex) - this.base.index;
    for (const oldest of this.#entries.splice(0, Math.max(0, count))) this.#passOver(oldest);
    this.#snapshot = this.base.index;
  }

  /**
   * A snapshot of the committed state, in at least one page. It also includes the latest committed entries,
   * so that change cursors stay valid if the receiver becomes the leader.
   */
  snapshot(): Snapshot {
    const entries = this.#entries.slice(0, this.commitIndex - this.base.index);
    let skipped = entries.length;
    for (let weight = 0; skipped > 0; skipped--) {
      weight += entryWeight(entries[skipped - 1]!);
      if (weight > LOG_WEIGHT_MAX) break;
    }
    entries.splice(0, skipped);
    const baseIndex = this.base.index + skipped;
    const runs = entries.length === 0 ? [[]] : batchesOf(entries, entryWeight, PAGE_WEIGHT);
    return {
      at: { index: this.commitIndex, term: this.termAt(this.commitIndex)! },
      base: { index: baseIndex, term: this.termAt(baseIndex)! },
      seats: this.committedConfig,
      pages: [...this.rows.pages(), ...runs.map((run) => ({ rows: [], outcomes: [], entries: run }))],
    };
  }

  /** Replaces the log and the rows, in one step. */
  install(snapshot: Omit<Snapshot, "at">, history: History | undefined): void {
    this.#adopt(snapshot, history, new Rows(this.#operationsMax, snapshot.pages));
    this.#pages.replace(this.rows.pages());
  }

  /**
   * Takes a page of the leader's snapshot, and returns how many it has. The last one installs the snapshot. Until then
   * the present rows and entries stay valid, in memory and on disk, because they may have been acknowledged.
   */
  receive(copy: Omit<shapes.MessageOf<"copy">, "type" | "group" | "era" | "incarnation" | "round">): number {
    const { at, term, page, number, count } = copy;
    // A leader that was restored from a backup can reuse a term and an index, but not the time at which the term began.
    const id = [term, at.index, copy.history?.starts.at(-1)].join();
    if (this.#incoming?.id !== id) {
      this.#dropIncoming();
      this.#incoming = { id, pages: [], rows: new Rows(this.#operationsMax) };
    }
    const { pages, rows } = this.#incoming;
    if (number !== pages.length) return pages.length;
    const isStaged = count > UNSTAGED_PAGES_MAX;
    rows.load(page);
    if (isStaged && page.entries.length === 0) this.#pages.stage(page);
    if (pages.push(filledIn(page, rows)) < count) return pages.length;
    // A log replica may have acknowledged later entries while the pages arrived.
    const later = this.isLogOnly && this.contains(at) ? this.entriesFrom(at.index + 1, Infinity) : [];
    const committed = this.commitIndex;
    this.#adopt({ ...copy, pages }, copy.history, rows);
    if (isStaged) this.#pages.adoptStaged();
    else this.#pages.replace(rows.pages());
    for (const entry of later) this.append(entry);
    this.commit(committed);
    return count;
  }

  #dropIncoming(): void {
    this.#incoming = undefined;
    this.#pages.dropStaged();
  }

  #adopt({ base, seats, pages }: Omit<Snapshot, "at">, history: History | undefined, rows: Rows): void {
    this.#reset(base, seats, history);
    this.hasRows = true;
    this.rows = rows;
    for (const entry of pages.flatMap(({ entries }) => entries)) {
      this.append(entry);
      this.#count(this.last.index, entry);
    }
    this.#snapshot = this.commitIndex = this.last.index;
  }

  /**
   * Drops all rows and entries. `base` remains as the last log position, so that this node never votes for a candidate
   * that lacks that entry.
   */
  clear(base: LogPosition, seats: shapes.IndexedConfiguration, history: History | undefined): void {
    this.#reset(base, seats, history);
    this.#pages.replace([]);
  }

  #reset(base: LogPosition, seats: shapes.IndexedConfiguration, history: History | undefined): void {
    for (let index = this.last.index; index > this.base.index; index--) this.#disk.set(`log/${index}`, null);
    this.base = base;
    this.hasRows = this.isLogOnly = false;
    this.commitIndex = base.index;
    this.rows = new Rows(this.#operationsMax);
    this.config = this.committedConfig = seats;
    this.observer = this.#observerFrom(base.index, LOG_WEIGHT_MAX);
    this.#entries = [];
    this.#starts = [];
    this.#storeHistory(history ?? unknownUpTo(base.index));
    this.#weight = 0;
    this.#snapshot = base.index;
    this.#incoming = this.#pagesUpTo = undefined;
    this.#disk.changed("strict");
  }

  #push(entry: Entry): void {
    if (entry.term !== this.last.term) this.#starts.push([this.last.index + 1, entry.term, entry.wall]);
    const index = this.base.index + this.#entries.push(entry);
    if (entry.seats !== undefined && index > this.config.index) this.config = { ...entry.seats, index };
  }

  #apply(last: number): void {
    while (this.commitIndex < last) {
      const entry = this.entry(++this.commitIndex)!;
      if (!this.isLogOnly) {
        this.rows.apply(this.commitIndex, entry);
        this.onApplied?.(this.commitIndex, entry);
        this.#pages.onApplied(this.commitIndex, entry);
      }
      this.#count(this.commitIndex, entry);
      if (entry.seats !== undefined && this.commitIndex > this.committedConfig.index)
        this.committedConfig = { ...entry.seats, index: this.commitIndex };
      if (!this.isLogOnly) this.onCommitted?.(entry);
    }
  }

  #count(index: number, committed: Entry): void {
    this.#weight += entryWeight(committed);
    if (!this.isLogOnly) this.observer.onCommitted(index, committed);
  }

  #storeHistory(history: History): void {
    this.#compacted = lastTerms(upTo(history, this.base.index), TERMS_MAX);
    this.#disk.set("history", this.#compacted.from < this.base.index ? JSON.stringify(this.#compacted) : null);
  }
}
