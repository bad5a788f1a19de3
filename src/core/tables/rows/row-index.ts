/**
 * A secondary index: one table's rows in another order. It is derived from the committed rows in memory, so it has no
 * log entries, needs no backfill and never lags.
 */

import { SortedList } from "../../../base/sorted-list.ts";
import { END } from "./address.ts";
import { type Row, rowWeight } from "./entry.ts";

export interface IndexDefinition {
  /** The prefix of the table's addresses. */
  readonly prefix: string;
  /** Unique within the table. */
  readonly name: string;
  /** The address of the row that defines the index. When that row changes, the index is built again. */
  readonly definedBy: string;
  /** The row's sort key in the index; undefined if the row is not in it. Rows with equal keys are in address order. */
  keyOf(row: Row): string | undefined;
}

/** A position is the row's key, U+0000, and its address without the table's prefix. */
export type IndexEntry = readonly [position: string, row: Row];

export class RowIndex {
  readonly definition: IndexDefinition;
  readonly #entries = new SortedList<IndexEntry>();
  /** Each row's position by its address, so that removing a row does not parse it again. */
  readonly #positions = new Map<string, string>();
  /** The address at which building continues; undefined once the index has every row. */
  #next: string | undefined;

  constructor(definition: IndexDefinition) {
    this.definition = definition;
    this.#next = definition.prefix;
  }

  get isComplete(): boolean {
    return this.#next === undefined;
  }

  /**
   * Adds further rows until their weight reaches `weightMax`, and returns that weight. Rows that change between two
   * calls must be passed to `set`, whether or not building has reached them.
   */
  build(rows: Pick<SortedList<Row>, "between">, weightMax: number): number {
    let weight = 0;
    if (this.#next === undefined) return weight;
    for (const row of rows.between(this.#next, this.definition.prefix + END)) {
      this.#next = row[0];
      if (weight >= weightMax) return weight;
      this.set(row);
      weight += rowWeight(row);
    }
    this.#next = undefined;
    return weight;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Both bounds are included. */
  between(first: string, last: string, isReverse = false): Iterable<IndexEntry> {
    return this.#entries.between(first, last, isReverse);
  }

  set(row: Row): void {
    const [address, text] = row;
    const key = text === null ? undefined : this.definition.keyOf(row);
    const position = key === undefined ? undefined : `${key}\0${address.slice(this.definition.prefix.length)}`;
    const before = this.#positions.get(address);
    if (before !== undefined && before !== position) this.#entries.delete(before);
    if (position === undefined) return void this.#positions.delete(address);
    this.#positions.set(address, position);
    this.#entries.set([position, row]);
  }
}
