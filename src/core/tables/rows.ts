/** The state machine: all items as of the last committed entry, and the outcomes of the most recent operations. */

import type { Millis } from "../protocol/identifiers.ts";
import { type Entry, INVALID, type Outcome, type Page, type Row, WRITTEN, rowWeight, batchesOf } from "./entry.ts";

const OUTCOME_WEIGHT = 64;
/** Keeps a page below 64 KiB, the size at which Chromium moves a value into a file of its own. */
export const PAGE_WEIGHT = 48_000;

/** Binary search: the first index in a sorted array whose element does not satisfy `isBefore`. */
function lowerBound<T>(sorted: readonly T[], isBefore: (item: T) => boolean): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(sorted[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class Rows {
  bytes = 0;
  /** Sorted by address. */
  readonly #rows: Row[] = [];
  /** The rows that can expire, sorted by expiry time and then by address. */
  readonly #expiring: Row[] = [];
  /** Oldest first. */
  readonly #outcomes = new Map<string, { readonly outcome: Outcome; readonly digest: number }>();
  readonly #outcomesMax: number;
  /** The index of the oldest outcome. */
  #oldest = Infinity;

  constructor(outcomesMax: number, pages: readonly Page[] = []) {
    this.#outcomesMax = outcomesMax;
    for (const { rows, outcomes, digests } of pages) {
      for (const row of rows) this.#set(row);
      for (const [i, outcome] of outcomes.entries()) this.#remember(outcome, digests?.[i]);
    }
  }

  /** Operations up to this index may have been forgotten. */
  get forgottenUpTo(): number {
    return this.#outcomes.size < this.#outcomesMax ? 0 : this.#oldest - 1;
  }

  get size(): number {
    return this.#rows.length;
  }

  get memory(): unknown {
    return [this.#rows, this.#outcomes];
  }

  get firstExpiry(): Millis {
    return this.#expiring[0]?.[3] ?? Infinity;
  }

  all(): readonly Row[] {
    return this.#rows;
  }

  get(address: string): Row | undefined {
    const row = this.#rows[this.#indexOf(address)];
    return row?.[0] === address ? row : undefined;
  }

  /** Both bounds are included. */
  *between(first: string, last: string, isReverse = false): Generator<Row> {
    const [from, before] = [this.#indexOf(first), lowerBound(this.#rows, ([address]) => address <= last)];
    for (let i = 0; i < before - from; i++) yield this.#rows[isReverse ? before - 1 - i : from + i]!;
  }

  expiredAt(clock: Millis): Row[] {
    const count = lowerBound(this.#expiring, (row) => row[3] <= clock);
    return this.#expiring.slice(0, count);
  }

  outcomeOf(operation: string): Outcome | undefined {
    return this.#outcomes.get(operation)?.outcome;
  }

  /** Returns 0 if the operation is unknown, or if a build of protocol 3 has dropped its digest. */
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
    const ofOutcomes = batchesOf(this.#outcomes.values(), () => OUTCOME_WEIGHT, PAGE_WEIGHT);
    return [
      ...batchesOf(this.#rows, rowWeight, PAGE_WEIGHT).map((rows) => ({ rows, outcomes: [], entries: [] })),
      ...ofOutcomes.map((run) => ({
        rows: [],
        outcomes: run.map(({ outcome }) => outcome),
        digests: run.map(({ digest }) => digest),
        entries: [],
      })),
    ];
  }

  #remember(outcome: Outcome, digest = 0): void {
    this.#outcomes.set(outcome[0], { outcome, digest });
    this.#oldest = Math.min(this.#oldest, outcome[1]);
  }

  #set(row: Row): void {
    const at = this.#indexOf(row[0]);
    const old = this.#rows[at]?.[0] === row[0] ? this.#rows[at] : undefined;
    const kept = row[1] === null ? [] : [row];
    this.#rows.splice(at, old === undefined ? 0 : 1, ...kept);
    this.bytes += (row[1] === null ? 0 : rowWeight(row)) - (old === undefined ? 0 : rowWeight(old));
    if (old !== undefined && old[3] > 0) this.#expiring.splice(this.#expiryIndexOf(old), 1);
    if (row[3] > 0) this.#expiring.splice(this.#expiryIndexOf(row), 0, ...kept);
  }

  #indexOf(wanted: string): number {
    return lowerBound(this.#rows, ([address]) => address < wanted);
  }

  #expiryIndexOf([address, , , expiresAt]: Row): number {
    return lowerBound(this.#expiring, (row) => row[3] < expiresAt || (row[3] === expiresAt && row[0] < address));
  }
}
