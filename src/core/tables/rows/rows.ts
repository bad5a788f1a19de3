/** The state machine: all items as of the last committed entry, and the outcomes of the most recent operations. */

import { HASH52_END, hash52 } from "../../../base/hash52.ts";
import { SortedList } from "../../../base/sorted-list.ts";
import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { SETTINGS, encodePart, tablePrefix, typeIn } from "./address.ts";
import { type Entry, INVALID, type Outcome, type Page, type Row, WRITTEN, rowWeight, batchesOf } from "./entry.ts";
import { type IndexDefinition, RowIndex } from "./row-index.ts";
import { isOfStream, isRecord } from "./stream-rows.ts";

export const OUTCOME_WEIGHT = 64;
/** Keeps a page below 64 KiB, the size at which Chromium moves a value into a file of its own. */
export const PAGE_WEIGHT = 48_000;
/** Building a full table's index at once would block a node for a second, and a phone until its links time out. */
const SLICE_WEIGHT = 256 * 1_024;
/** The pause between two slices. */
export const SLICE_PAUSE_MS = 1;
/** The gap keeps a size near the threshold from sending the tabs one snapshot after another. */
const LARGE_ABOVE_BYTES = 32 * 1_048_576;
const LARGE_DOWN_TO_BYTES = 24 * 1_048_576;

export type KeyCounts = [rows: number, numericPartitions: number, numericSorts: number];

export function countKey(counts: KeyCounts, address: string, change: number): void {
  counts[0] += change;
  if (typeIn(address, 0) === "number") counts[1] += change;
  if (typeIn(address, 1) === "number") counts[2] += change;
}

export class Rows {
  /** Without the rows of streams. */
  bytes = 0;
  recordBytes = 0;
  /** The parts of `recordBytes`, by the prefix of each stream that has records. */
  readonly streamBytes = new Map<string, number>();
  /** Counts the changes to the settings of tables, so that what is derived from them can be cached. */
  settingsChanges = 0;
  /** The sum of the rows' hashes, which replicas compare. It is part of the protocol. */
  digest = 0;
  /** Whether the rows are too large for a tab to keep a copy. */
  isLarge = false;
  /** Sorted by address. */
  readonly #rows = new SortedList<Row>();
  /** The secondary indexes that have been used, by table prefix. Bounded by the rows that define them. */
  readonly #indexes = new Map<string, RowIndex[]>();
  /** The table prefix of the indexes that each row defines. */
  readonly #definitions = new Map<string, string>();
  /** The rows that can expire, sorted by expiry time and then by address. */
  readonly #expiring = new SortedList<readonly [key: string, row: Row]>();
  /** By table prefix: the number of rows, and of those whose partition key and whose sort key is a number. */
  readonly #counts = new Map<string, KeyCounts>();
  /** By table prefix: the length of all texts. */
  readonly #lengths = new Map<string, number>();
  /** Oldest first. */
  readonly #outcomes = new Map<string, { readonly outcome: Outcome; readonly digest: number }>();
  readonly #outcomesMax: number;
  /** The index of the oldest outcome. */
  #oldest = Infinity;
  /** The time of the latest slice of index building, and the weight that it may still add. */
  #slice = { at: -Infinity, weightLeft: 0 };
  /** Defined during `unlessBuilding`. */
  #reading: { isComplete: boolean } | undefined;

  constructor(outcomesMax: number, pages: readonly Page[] = []) {
    this.#outcomesMax = outcomesMax;
    for (const page of pages) this.load(page);
  }

  /** Adds the next page of a snapshot, without the outcomes of entries after `upTo`. */
  load({ rows, outcomes, digests }: Page, upTo = Infinity): void {
    for (const row of rows) this.#set(row);
    for (const [i, outcome] of outcomes.entries()) if (outcome[1] <= upTo) this.#remember(outcome, digests?.[i]);
  }

  /** Operations up to this index may have been forgotten. */
  get forgottenUpTo(): number {
    return this.#outcomes.size < this.#outcomesMax ? 0 : this.#oldest - 1;
  }

  /** The index of the latest entry that had an operation id, or 0. */
  get lastOperationIndex(): number {
    return [...this.#outcomes.values()].reduce((last, { outcome }) => Math.max(last, outcome[1]), 0);
  }

  get size(): number {
    return this.#rows.size;
  }

  get memory(): unknown {
    return [this.#rows.all(), this.#outcomes];
  }

  get firstExpiry(): Millis {
    return this.#expiring.first?.[1][3] ?? Infinity;
  }

  all(): readonly Row[] {
    return this.#rows.all();
  }

  get(address: string): Row | undefined {
    return this.#rows.get(address);
  }

  keyCounts(prefix: string): KeyCounts {
    return [...(this.#counts.get(prefix) ?? [0, 0, 0])];
  }

  textLength(prefix: string): number {
    return this.#lengths.get(prefix) ?? 0;
  }

  /** Both bounds are included. */
  between(first: string, last: string, isReverse = false): Generator<Row> {
    return this.#rows.between(first, last, isReverse);
  }

  /** Builds the index at its first use, and keeps it up to date from then on. */
  index(definition: IndexDefinition): RowIndex {
    const { prefix, name, definedBy } = definition;
    const indexes = this.#indexes.get(prefix) ?? [];
    let index = indexes.find((each) => each.definition.name === name);
    if (index === undefined) {
      index = new RowIndex(definition);
      this.#indexes.set(prefix, [...indexes, index]);
      this.#definitions.set(definedBy, prefix);
    }
    this.#slice.weightLeft -= index.build(this.#rows, this.#reading ? this.#slice.weightLeft : Infinity);
    if (index.isComplete) return index;
    this.#reading!.isComplete = false;
    // The result of this read is discarded, so give it nothing to work through.
    return new RowIndex(definition);
  }

  /**
   * Runs a read, which must have no side effects, and builds at most one slice of the indexes that it needs. Returns
   * "building" if that was not enough; repeat the read after SLICE_PAUSE_MS. All reads at one time share a slice.
   */
  unlessBuilding<Result>(now: Millis, read: () => Result): Result | "building" {
    if (now !== this.#slice.at) this.#slice = { at: now, weightLeft: SLICE_WEIGHT };
    const reading = (this.#reading = { isComplete: true });
    try {
      const result = read();
      return reading.isComplete ? result : "building";
    } finally {
      this.#reading = undefined;
    }
  }

  expiredAt(clock: Millis, countMax = Infinity): Row[] {
    const rows: Row[] = [];
    for (const [, row] of this.#expiring.between("", `${encodePart(clock)}\uffff`))
      if (rows.push(row) >= countMax) break;
    return rows;
  }

  outcomeOf(operation: string): Outcome | undefined {
    return this.#outcomes.get(operation)?.outcome;
  }

  /** Returns 0 if the operation is unknown, or if it was stored without a digest. */
  digestOf(operation: string): number {
    return this.#outcomes.get(operation)?.digest ?? 0;
  }

  apply(index: number, { rows, operation, digest, failed = WRITTEN, failure }: Entry): void {
    for (const row of rows) if (row[2] === index) this.#set(row);
    if (operation === undefined) return;
    this.#remember([operation, index, failure === undefined ? failed : INVALID], digest);
    // Evict in batches, because a Map is slow to find its first entry after deletions.
    if (this.#outcomes.size < this.#outcomesMax * (1 + 1 / 64)) return;
    for (const [oldest, { outcome }] of this.#outcomes) {
      this.#oldest = outcome[1];
      if (this.#outcomes.size === this.#outcomesMax) break;
      this.#outcomes.delete(oldest);
    }
  }

  /** Takes a snapshot. Rows are immutable, so it shares them instead of copying. */
  pages(): Page[] {
    const runs = batchesOf(this.#rows.all(), rowWeight, PAGE_WEIGHT);
    return [...runs.map((rows) => ({ rows, outcomes: [], entries: [] })), ...this.outcomePages()];
  }

  outcomePages(): Page[] {
    return batchesOf(this.#outcomes.values(), () => OUTCOME_WEIGHT, PAGE_WEIGHT).map((run) => ({
      rows: [],
      outcomes: run.map(({ outcome }) => outcome),
      digests: run.map(({ digest }) => digest),
      entries: [],
    }));
  }

  #remember(outcome: Outcome, digest = 0): void {
    this.#outcomes.set(outcome[0], { outcome, digest });
    this.#oldest = Math.min(this.#oldest, outcome[1]);
  }

  #set(row: Row): void {
    const old = row[1] === null ? this.#rows.delete(row[0]) : this.#rows.set(row);
    if ((old === undefined) !== (row[1] === null)) this.#count(row[0], old === undefined ? 1 : -1);
    if (old !== undefined) this.digest = digestDifference(this.digest, hashOf(old));
    if (row[1] !== null) this.digest = (this.digest + hashOf(row)) % HASH52_END;
    if (this.#indexes.size > 0) this.#updateIndexes(row);
    const growth = (row[1] === null ? 0 : rowWeight(row)) - (old === undefined ? 0 : rowWeight(old));
    addTo(this.#lengths, prefixOf(row[0]), (row[1]?.length ?? 0) - (old?.[1]?.length ?? 0));
    if (!isOfStream(row)) this.bytes += growth;
    else if (isRecord(row)) this.#countRecord(prefixOf(row[0]), growth);
    if (row[0].startsWith(tablePrefix(SETTINGS))) this.settingsChanges++;
    this.isLarge = this.bytes > (this.isLarge ? LARGE_DOWN_TO_BYTES : LARGE_ABOVE_BYTES);
    if (old !== undefined && old[3] > 0) this.#expiring.delete(expiryKeyOf(old));
    if (row[3] > 0 && row[1] !== null) this.#expiring.set([expiryKeyOf(row), row]);
  }

  #countRecord(prefix: string, growth: number): void {
    this.recordBytes += growth;
    addTo(this.streamBytes, prefix, growth);
  }

  #count(address: string, change: 1 | -1): void {
    const prefix = prefixOf(address);
    const counts = this.#counts.get(prefix) ?? [0, 0, 0];
    countKey(counts, address, change);
    if (counts[0] === 0) this.#counts.delete(prefix);
    else this.#counts.set(prefix, counts);
  }

  #updateIndexes(row: Row): void {
    const [address] = row;
    for (const index of this.#indexes.get(prefixOf(address)) ?? []) index.set(row);
    const redefined = this.#definitions.get(address);
    if (redefined === undefined) return;
    this.#definitions.delete(address);
    this.#indexes.delete(redefined);
  }
}

export const digestDifference = (a: number, b: number): number => (a - b + HASH52_END) % HASH52_END;

function addTo(sums: Map<string, number>, key: string, change: number): void {
  const sum = (sums.get(key) ?? 0) + change;
  if (sum === 0) sums.delete(key);
  else sums.set(key, sum);
}

const prefixOf = (address: string): string => address.slice(0, address.indexOf("\0") + 1);

const hashOf = (row: Row): number => hash52(row.join("\n"));

const expiryKeyOf = ([address, , , expiresAt]: Row): string => encodePart(expiresAt) + address;
