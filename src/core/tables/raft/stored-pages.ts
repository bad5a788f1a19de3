/**
 * The snapshot on disk, kept up to date one page at a time (a fuzzy checkpoint). A page holds one range of addresses,
 * as of the commit at which it was last written. Entries hold results, so replaying the log over pages of different
 * ages gives the committed state, provided that an entry stays in the log until every page that it changed is written.
 *
 * A start reads the keys `page/0` to `page/<count - 1>` and replays the log. So no address is in two pages, and an
 * unused slot below `count` holds an empty page.
 *
 * Limits: one record per page.
 */

import { SortedList, lowerBound } from "../../../base/sorted-list.ts";
import { type Entry, type Page, type Row, batchesOf, rowWeight } from "../rows/entry.ts";
import { OUTCOME_WEIGHT, PAGE_WEIGHT, type Rows } from "../rows/rows.ts";
import type { TableDisk } from "./table-disk.ts";

const pageOf = (rows: readonly Row[]): Page => ({ rows, outcomes: [], entries: [] });
const EMPTY_PAGE = JSON.stringify(pageOf([]));
/** Addresses begin with a table's name, which is ASCII. */
const AFTER_ALL = "\uffff";
/** The cost of writing a page, apart from its contents. */
const SLOT_WEIGHT = 256;
/** A range is written in one step, so it is split early once this much has been written to it. */
const CHANGED_WEIGHT_MAX = 10 * PAGE_WEIGHT;

/** The addresses from `first` up to the next range. Only the first range can be without a page. */
type Range = readonly [first: string, slot: number | undefined];
type Part = Range | "outcomes";

export class StoredPages {
  count = 0;
  readonly #disk: TableDisk;
  #ranges = new SortedList<Range>();
  #outcomeSlots: number[] = [];
  /** The unused slots below `count`, highest first. */
  #free: number[] = [];
  /** The parts that differ from their pages, in the order of the first entry that changed them. */
  readonly #dirty = new Map<Part, { readonly since: number; weight: number }>();
  readonly #overgrown = new Set<Range>();
  /** The pages of an incoming snapshot. They are in the slots from `count` on, which a restart does not read. */
  #staged: Page[] = [];

  constructor(disk: TableDisk) {
    this.#disk = disk;
    this.load([]);
  }

  /** The pages have the effects of all entries before this index. */
  get dirtySince(): number {
    return this.#dirty.values().next().value?.since ?? Infinity;
  }

  get hasOvergrown(): boolean {
    return this.#overgrown.size > 0;
  }

  /** Takes note of what is in each slot on disk. A slot that is empty or corrupt may be undefined. */
  load(pages: readonly (Page | undefined)[]): void {
    this.count = pages.length;
    this.#ranges = new SortedList();
    [this.#outcomeSlots, this.#free, this.#staged] = [[], [], []];
    this.#dirty.clear();
    this.#overgrown.clear();
    this.#ranges.set(["", undefined]);
    for (const [slot, page] of pages.entries())
      if (page?.rows[0] !== undefined) this.#ranges.set([page.rows[0][0], slot]);
      else (page?.outcomes[0] === undefined ? this.#free : this.#outcomeSlots).push(slot);
    this.#free.reverse();
  }

  /** Replaces all pages at once, with those of `Rows.pages`. */
  replace(pages: readonly Page[]): void {
    this.dropStaged();
    for (let slot = 0; slot < Math.max(pages.length, this.count); slot++)
      this.#disk.set(`page/${slot}`, slot < pages.length ? JSON.stringify(pages[slot]) : null);
    this.load(pages);
  }

  stage(page: Page): void {
    this.#disk.set(`page/${this.count + this.#staged.length}`, JSON.stringify(page));
    this.#staged.push(page);
  }

  dropStaged(): void {
    while (this.#staged.pop() !== undefined) this.#disk.set(`page/${this.count + this.#staged.length}`, null);
  }

  /** Replaces all pages with the staged ones. */
  adoptStaged(): void {
    for (let slot = 0; slot < this.count; slot++) this.#disk.set(`page/${slot}`, EMPTY_PAGE);
    this.load([...Array.from({ length: this.count }, () => undefined), ...this.#staged]);
  }

  onApplied(index: number, { rows, operation }: Entry): void {
    if (operation !== undefined) this.#markDirty("outcomes", index);
    for (const row of rows) {
      if (row[2] !== index) continue;
      const range = this.#ranges.atOrBefore(row[0])!;
      if ((this.#markDirty(range, index).weight += rowWeight(row)) > CHANGED_WEIGHT_MAX) this.#overgrown.add(range);
    }
  }

  /** Writes an overgrown range, or else the part that has been dirty the longest. Returns the weight written. */
  writeNext(rows: Rows): number {
    const part = this.#overgrown.values().next().value ?? this.#dirty.keys().next().value!;
    const weight = part === "outcomes" ? this.#writeOutcomes(rows) : this.#writeRange(part, rows);
    while (this.#free[0] === this.count - 1) {
      this.count = this.#free.shift()!;
      this.#disk.set(`page/${this.count}`, null);
    }
    return SLOT_WEIGHT + weight;
  }

  /** Writes the contents of this slot again, from the present rows. */
  rewrite(slot: number, rows: Rows): void {
    const range = this.#ranges.all().find((each) => each[1] === slot);
    if (range !== undefined) this.#writeRange(range, rows);
    else if (this.#outcomeSlots.includes(slot)) this.#writeOutcomes(rows);
    else if (slot < this.count) this.#disk.set(`page/${slot}`, EMPTY_PAGE);
  }

  #markDirty(part: Part, since: number): { weight: number } {
    if (!this.#dirty.has(part)) this.#dirty.set(part, { since, weight: 0 });
    return this.#dirty.get(part)!;
  }

  #writeOutcomes(rows: Rows): number {
    const pages = rows.outcomePages();
    this.#dirty.delete("outcomes");
    for (const slot of this.#outcomeSlots) this.#release(slot);
    this.#outcomeSlots = pages.map((page) => this.#store(page));
    return pages.reduce((sum, { outcomes }) => sum + OUTCOME_WEIGHT * outcomes.length, 0);
  }

  #writeRange(range: Range, all: Rows): number {
    const [first] = range;
    const rows: Row[] = [];
    let weight = 0;
    // A range that has shrunk is merged with the following ones. An empty range is left to its predecessor.
    for (let next: Range | undefined = range; next !== undefined && weight < PAGE_WEIGHT / 4;) {
      const from = next[0];
      this.#remove(next);
      [next] = this.#ranges.between(from, AFTER_ALL);
      for (const row of all.between(from, next?.[0] ?? AFTER_ALL)) {
        if (row[0] === next?.[0]) break;
        rows.push(row);
        weight += rowWeight(row);
      }
      if (weight === 0) break;
    }
    if (first === "") this.#ranges.set(["", undefined]);
    // The pages of a split have room to grow, so that the next insert does not split them again.
    const runs = batchesOf(rows, rowWeight, weight > PAGE_WEIGHT ? 0.75 * PAGE_WEIGHT : PAGE_WEIGHT);
    for (const [i, run] of runs.entries()) this.#ranges.set([i === 0 ? first : run[0]![0], this.#store(pageOf(run))]);
    return weight;
  }

  #remove(range: Range): void {
    this.#ranges.delete(range[0]);
    this.#dirty.delete(range);
    this.#overgrown.delete(range);
    if (range[1] !== undefined) this.#release(range[1]);
  }

  #release(slot: number): void {
    this.#free.splice(
      lowerBound(this.#free, (each) => each > slot),
      0,
      slot,
    );
    this.#disk.set(`page/${slot}`, EMPTY_PAGE);
  }

  /** Uses the lowest free slot, so that `count` shrinks with the data. */
  #store(page: Page): number {
    const slot = this.#free.pop() ?? this.count++;
    this.#disk.set(`page/${slot}`, JSON.stringify(page));
    return slot;
  }
}
