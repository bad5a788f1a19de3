/**
 * Saves a page's drafts as a log of batches, and tells the other tabs of them. The drafts of one task share a batch,
 * which is one name on the disk and one message. A draft leaves its batch when it is removed or changes its state, and
 * the batch is then saved without it. An entry with a name of its own takes precedence over its copy in a batch.
 *
 * Only its own page rewrites a batch while that is running. Another tab may not have heard of all removals yet, and
 * would bring a withdrawn draft back. If the page has just crashed, the disk keeps a delivered draft a little longer,
 * which is harmless, because any entry may be sent twice.
 *
 * Saving a draft and deleting it a moment later costs as much as the write itself. So during a stream of quick
 * acknowledgements, a batch waits for the writer's next transaction, and is usually empty by then.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { DeviceDisk, DeviceEntry } from "../../host/driver/device-disk.ts";
import type { DeviceWriter } from "./device-writer.ts";
import type { OpenPages, PageHost } from "./open-pages.ts";
import { ROW, type Row, nameOf } from "./outbox-row.ts";
import { type SavedRow, toDisk } from "./saved-row.ts";

/** The names of batches start with this, and their values are arrays of `SavedRow`. A stored format. */
export const BATCH = "drafts/";
/** Drafts are mostly acknowledged in order, so few batches of this size are ever rewritten. */
const BATCH_MAX = { rows: 256, bytes: 256 * 1_024 };
/** A stream is this many acknowledgements, each within this time of its call and of the one before. */
const STREAM = { length: 32, quickMs: 100 };

interface Batch {
  readonly name: string;
  readonly rows: Map<string, Row>;
  bytes: number;
  /** Whether this tab has added or removed an entry, and so has to keep the disk up to date. */
  isChanged: boolean;
  /** Whether other tabs may know one of its entries, if only in an earlier form. */
  isKnown: boolean;
}

export const isOutboxName = (name: string): boolean => name.startsWith(ROW) || name.startsWith(BATCH);

/** Replaces the batches among the disk's entries by their drafts. */
export function unbatched(entries: readonly DeviceEntry[]): DeviceEntry[] {
  const all = new Map(entries.filter(([name]) => !name.startsWith(BATCH)));
  for (const [batch, rows] of entries)
    for (const row of batch.startsWith(BATCH) ? (rows as SavedRow[]) : [])
      all.set(nameOf(row), { ...(all.get(nameOf(row)) ?? row), batch });
  return [...all];
}

/** All outbox entries of a disk. An entry can move from a batch to a name of its own, so the batches are read first. */
export async function readOutbox(disk: Pick<DeviceDisk, "read">): Promise<[string, SavedRow][]> {
  return unbatched([...(await disk.read(BATCH)), ...(await disk.read(ROW))]) as [string, SavedRow][];
}

export class DraftLog {
  readonly #host: PageHost;
  readonly #writer: DeviceWriter;
  readonly #pages: OpenPages;
  readonly #byName = new Map<string, Batch>();
  readonly #byRow = new Map<string, Batch>();
  /** The batch that takes new drafts. Neither the disk nor another tab has it. */
  #open: Batch | undefined;
  #isSealDue = false;
  #count = 0;
  #streak = 0;
  #quickAt: Millis = -Infinity;

  constructor(host: PageHost, writer: DeviceWriter, pages: OpenPages) {
    this.#host = host;
    this.#writer = writer;
    this.#pages = pages;
  }

  /** The number of entries in all batches. */
  get size(): number {
    return this.#byRow.size;
  }

  get isWaiting(): boolean {
    return this.#open !== undefined;
  }

  /** Whether the entry with this name is in a batch, and whether other tabs have it in this or an earlier form. */
  stateOf(name: string): "unknown" | "outdated" | "known" | undefined {
    const batch = this.#byRow.get(name);
    return batch && (batch !== this.#open ? "known" : batch.isKnown ? "outdated" : "unknown");
  }

  /** `isKnown` means that other tabs have an earlier draft of the call, which this one has to follow at once. */
  add(name: string, row: Row, isKnown: boolean): void {
    this.remove(name);
    const batch = (this.#open ??= this.#named(`${BATCH}${this.#pages.name}/${this.#count++}`));
    this.#byRow.set(name, batch);
    batch.rows.set(name, row);
    batch.bytes += row.write!.value?.length ?? 0;
    batch.isChanged = true;
    batch.isKnown ||= isKnown;
    this.#save(batch, false);
    // The other tabs can show a full batch while this one plans the next.
    if (batch.rows.size === BATCH_MAX.rows || batch.bytes >= BATCH_MAX.bytes) this.seal();
    if (isKnown || this.#streak < STREAM.length || !this.#isQuick(this.#quickAt)) this.saveSoon();
  }

  /** The message leaves before the transaction and the requests of its drafts. */
  saveSoon(): void {
    if (!this.#isSealDue) void Promise.resolve().then(() => ((this.#isSealDue = false), this.seal()));
    this.#isSealDue = true;
    this.#writer.flushSoon();
  }

  /** Tells the other tabs of the open batch. They must know all its entries, in case they take it over. */
  seal(): void {
    const batch = this.#open;
    this.#open = undefined;
    if (batch) this.#writer.announce(Array.from(batch.rows, ([name, row]) => [name, toDisk(row, batch.name)]));
  }

  onAcknowledged({ at }: Row): void {
    if (!this.#isQuick(at)) return;
    this.#streak = this.#isQuick(this.#quickAt) ? this.#streak + 1 : 1;
    this.#quickAt = this.#host.wall();
  }

  /** This tab removes the entry, or saves it under its own name. */
  remove(name: string): void {
    const batch = this.#byRow.get(name);
    if (batch !== undefined) batch.isChanged = true;
    this.#leave(name);
  }

  /** The disk or another tab has the entry in this batch, or in none. */
  load(name: string, row: Row | undefined, batchName: string | undefined): void {
    if (this.#byRow.get(name)?.name !== batchName) this.#leave(name);
    if (batchName === undefined) return;
    const batch = this.#named(batchName);
    this.#byRow.set(name, batch);
    batch.rows.set(name, row!);
  }

  #isQuick(since: Millis): boolean {
    return Math.abs(this.#host.wall() - since) < STREAM.quickMs;
  }

  #named(name: string): Batch {
    const batch = this.#byName.get(name) ?? { name, rows: new Map(), bytes: 0, isChanged: false, isKnown: false };
    return this.#byName.set(name, batch).get(name)!;
  }

  #leave(name: string): void {
    const batch = this.#byRow.get(name);
    if (batch === undefined) return;
    const row = batch.rows.get(name)!;
    this.#byRow.delete(name);
    batch.rows.delete(name);
    if (batch.rows.size === 0) {
      this.#byName.delete(batch.name);
      if (batch === this.#open) this.#writer.cancel(batch.name);
      else if (batch.isChanged) this.#writer.set(batch.name, {});
      if (batch === this.#open) this.#open = undefined;
    } else if (batch.isChanged && batch !== this.#open && !this.#pages.isElsewhere(row))
      // On a full disk, a withdrawal matters more than the other drafts, unless their calls have ended.
      this.#save(batch, row.holder === this.#pages.name);
  }

  #save(batch: Batch, isOptional: boolean): void {
    const value = () => {
      if (batch === this.#open) this.seal();
      return Array.from(batch.rows.values(), (row) => toDisk(row));
    };
    this.#writer.set(batch.name, { value, isOptional });
  }
}
