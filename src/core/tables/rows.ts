/** The items of a group after its last committed entry, and the outcomes of its last operations. */

import type { Millis } from "../protocol/identifiers.ts";
import { type Entry, INVALID, type Outcome, type Page, type Row, WRITTEN, rowWeight, runsOf } from "./entry.ts";

const OUTCOME_WEIGHT = 64;
/** Chromium puts a value of 64 KiB into a file of its own. */
export const PAGE_WEIGHT = 48_000;

/** The first place in a sorted list whose item is not `before`. */
function placeIn<T>(sorted: readonly T[], isBefore: (item: T) => boolean): number {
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
  /** By address. */
  readonly #rows: Row[] = [];
  /** Those that expire: by that time, then by address. */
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
    const row = this.#rows[this.#placeOf(address)];
    return row?.[0] === address ? row : undefined;
  }

  /** Both bounds are included. */
  *between(first: string, last: string, isReverse = false): Generator<Row> {
    const [from, before] = [this.#placeOf(first), placeIn(this.#rows, ([address]) => address <= last)];
    for (let i = 0; i < before - from; i++) yield this.#rows[isReverse ? before - 1 - i : from + i]!;
  }

  expiredAt(clock: Millis): Row[] {
    const count = placeIn(this.#expiring, (row) => row[3] <= clock);
    return this.#expiring.slice(0, count);
  }

  outcomeOf(operation: string): Outcome | undefined {
    return this.#outcomes.get(operation)?.outcome;
  }

  /** 0 if the operation is unknown, or has passed through a build of protocol 3. */
  digestOf(operation: string): number {
    return this.#outcomes.get(operation)?.digest ?? 0;
  }

  apply(index: number, { rows, operation, digest, failed = WRITTEN, failure }: Entry): void {
    for (const row of rows) if (row[2] === index) this.#set(row);
    if (operation === undefined) return;
    this.#remember([operation, index, failure === undefined ? failed : INVALID], digest);
    // Many at once, because a map finds its first entry slowly after deletes.
    if (this.#outcomes.size < this.#outcomesMax * (1 + 1 / 64)) return;
    for (const [oldest, { outcome }] of this.#outcomes) {
      this.#oldest = outcome[1];
      if (this.#outcomes.size === this.#outcomesMax) break;
      this.#outcomes.delete(oldest);
    }
  }

  /** A snapshot. Rows are never changed in place, so it shares them. */
  pages(): Page[] {
    const ofOutcomes = runsOf(this.#outcomes.values(), () => OUTCOME_WEIGHT, PAGE_WEIGHT);
    return [
      ...runsOf(this.#rows, rowWeight, PAGE_WEIGHT).map((rows) => ({ rows, outcomes: [], entries: [] })),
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
    const at = this.#placeOf(row[0]);
    const old = this.#rows[at]?.[0] === row[0] ? this.#rows[at] : undefined;
    const kept = row[1] === null ? [] : [row];
    this.#rows.splice(at, old === undefined ? 0 : 1, ...kept);
    this.bytes += (row[1] === null ? 0 : rowWeight(row)) - (old === undefined ? 0 : rowWeight(old));
    if (old !== undefined && old[3] > 0) this.#expiring.splice(this.#placeByExpiry(old), 1);
    if (row[3] > 0) this.#expiring.splice(this.#placeByExpiry(row), 0, ...kept);
  }

  #placeOf(wanted: string): number {
    return placeIn(this.#rows, ([address]) => address < wanted);
  }

  #placeByExpiry([address, , , expiresAt]: Row): number {
    return placeIn(this.#expiring, (row) => row[3] < expiresAt || (row[3] === expiresAt && row[0] < address));
  }
}
