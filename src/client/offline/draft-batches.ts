/**
 * Saves the drafts of a bulk of puts under one name, because each name costs the disk a put and a delete. An entry
 * leaves its batch when it changes or is removed, and the batch is then saved without it. An entry that has a name of
 * its own on the disk takes precedence over its copy in a batch.
 *
 * Only its own page rewrites a batch while that is running. Another tab may not have heard of all removals yet, and would
 * bring a withdrawn draft back. If the page has just crashed, the disk keeps a delivered draft a little longer, which
 * is harmless: a batch has only stamped puts without conditions, and those may be sent any number of times.
 *
 * Limits: BATCHED_MAX entries, ROWS_MAX of them in one batch, with values of at most VALUE_BYTES_MAX each.
 */

import type { DeviceEntry } from "../../host/driver/device-disk.ts";
import type { DeviceWriter } from "./device-writer.ts";
import type { OpenPages } from "./open-pages.ts";
import { type Row, UNSENT, isConditional, nameOf, needsRead } from "./outbox-row.ts";
import { type SavedRow, toDisk } from "./saved-row.ts";

/** The names of batches start with this, and their values are arrays of `SavedRow`. A stored format. */
export const BATCH = "drafts/";
/** Entries are mostly acknowledged in order, so few batches of this size are ever rewritten. */
const ROWS_MAX = 256;
const BATCHED_MAX = 50_000;
const VALUE_BYTES_MAX = 4_096;
/** A page with fewer entries in flight saves each under its own name. */
const HELD_MIN = 8;

interface Batch {
  readonly name: string;
  readonly rows: Map<string, Row>;
  /** Whether this tab has added or removed an entry, and so has to keep the disk up to date. */
  isChanged: boolean;
}

/** Replaces the batches among the disk's entries by their drafts. */
export function unbatched(entries: readonly DeviceEntry[]): DeviceEntry[] {
  const all = new Map(entries.filter(([name]) => !name.startsWith(BATCH)));
  for (const [batch, rows] of entries)
    for (const row of batch.startsWith(BATCH) ? (rows as SavedRow[]) : [])
      all.set(nameOf(row), { ...(all.get(nameOf(row)) ?? row), batch });
  return [...all];
}

export class DraftBatches {
  readonly #writer: DeviceWriter;
  readonly #pages: OpenPages;
  readonly #byName = new Map<string, Batch>();
  readonly #byRow = new Map<string, Batch>();
  /** The batch that takes new drafts. Other tabs have not been told of it. */
  #open: Batch | undefined;
  #count = 0;

  constructor(writer: DeviceWriter, pages: OpenPages) {
    this.#writer = writer;
    this.#pages = pages;
  }

  /** The number of entries in all batches. */
  get size(): number {
    return this.#byRow.size;
  }

  get isFull(): boolean {
    return this.#open?.rows.size === ROWS_MAX;
  }

  /** The name of the batch that has the entry with this name. */
  of(name: string): string | undefined {
    return this.#byRow.get(name)?.name;
  }

  /** Saves a draft that the disk has in no form yet. Returns false if it has to be saved under its own name. */
  add(name: string, row: Row): boolean {
    const isPut = !isConditional(row) && !needsRead(row) && (row.steps ?? row.base ?? row.file) === undefined;
    // A guest's entries are sorted by their names when its person signs out.
    const isFit = isPut && row.origin === undefined && row.since !== UNSENT;
    const isSmall = (row.write!.value?.length ?? 0) <= VALUE_BYTES_MAX;
    if (!isFit || !isSmall || this.#pages.size < HELD_MIN || this.size >= BATCHED_MAX) return false;
    const batch = (this.#open ??= this.#named(`${BATCH}${this.#pages.name}/${this.#count++}`));
    this.#byRow.set(name, batch);
    batch.rows.set(name, row);
    batch.isChanged = true;
    this.#save(batch, false);
    return true;
  }

  /** Other tabs are being told of the open batch. They must know all its entries, in case they take it over. */
  seal(): void {
    this.#open = undefined;
  }

  /** This tab removes the entry, or saves it under its own name. */
  remove(name: string): void {
    const batch = this.#byRow.get(name);
    if (batch !== undefined) batch.isChanged = true;
    this.#leave(name);
  }

  /** The disk or another tab has the entry in this batch, or in none. */
  load(name: string, row: Row | undefined, batchName: string | undefined): void {
    if (this.of(name) === batchName) return;
    this.#leave(name);
    if (batchName === undefined) return;
    const batch = this.#named(batchName);
    this.#byRow.set(name, batch);
    batch.rows.set(name, row!);
  }

  #named(name: string): Batch {
    if (!this.#byName.has(name)) this.#byName.set(name, { name, rows: new Map(), isChanged: false });
    return this.#byName.get(name)!;
  }

  #leave(name: string): void {
    const batch = this.#byRow.get(name);
    if (batch === undefined) return;
    const row = batch.rows.get(name)!;
    this.#byRow.delete(name);
    batch.rows.delete(name);
    if (batch.rows.size === 0) {
      this.#byName.delete(batch.name);
      if (batch === this.#open) this.seal();
      if (batch.isChanged) this.#writer.set(batch.name, {});
    } else if (batch.isChanged) {
      const isOwn = row.holder === this.#pages.name;
      // On a full disk, a withdrawal matters more than the other drafts, unless their calls have ended.
      if (isOwn || !this.#pages.isElsewhere(row)) this.#save(batch, isOwn);
    }
  }

  #save({ name, rows }: Batch, isOptional: boolean): void {
    this.#writer.set(name, { value: () => Array.from(rows.values(), (row) => toDisk(row)), isOptional });
  }
}
