/**
 * The format of the records that the tabs of a browser share (`shared-records.ts`). They lie in **runs**, which never
 * change once they are written, and have unique names:
 *
 * - A journal entry has the changes of one transaction, including removals.
 * - A page has the records of a range of keys (`record-pages.ts`).
 *
 * Of two runs that have a key, the one with the higher name counts. Names sort all pages before all journal entries,
 * and each kind by a stamp that is above all that its writer knew. Pages overlap only if two tabs have run a checkpoint
 * at once. They are then read like journal entries, until the next checkpoint. A record that only one of the two has
 * removed then stays, as if the device had missed its delete.
 */

import type { Generation } from "../../core/dynamo/horizon/horizon.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { REMOVED, encodeRow } from "./journal-row.ts";
import type { StorageWrite } from "./ports.ts";
import { type Page, RecordPages, entriesOf, valueOf } from "./record-pages.ts";

export const RUNS = "records/";
const KINDS = { page: "0", journal: "1" };
const STAMP_DIGITS = 16;
const HEADER_BYTES = 16;

export interface SavedRecord {
  readonly record: Uint8Array;
  /** When a tab saved the record, by the device's own clock. */
  readonly usedAt: Millis;
  /** The generation in which nodes last had all of the record. */
  readonly since: Generation;
}

/** What the disk has under a run's name. A page says what it covers, so that it need not be decoded to be placed. */
export type StoredRun = readonly [bytes: Uint8Array, first?: string, last?: string, count?: number];

export interface Run {
  readonly name: string;
  readonly page: Page;
  /** Undefined for a journal entry. */
  readonly last: string | undefined;
  readonly count: number;
}

/** No name is the beginning of another, so a read of that prefix finds one run. */
export const runName = (kind: keyof typeof KINDS, stamp: number, writer: string, index = 0): string =>
  `${RUNS}${KINDS[kind]}${String(stamp).padStart(STAMP_DIGITS, "0")}-${writer}-${index}/`;

export const stampOf = (name: string): number => Number.parseInt(name.slice(RUNS.length + 1));

export const runOf = (name: string, [bytes, first = "", last, count = 0]: StoredRun): Run => ({
  name,
  page: [first, bytes],
  last,
  count,
});

export const writeOf = (key: string, value: Uint8Array | null): StorageWrite => ({ store: "records", key, value });

export function journalEntryOf(changes: Iterable<readonly [key: string, saved: SavedRecord | undefined]>): StoredRun {
  const writes = Array.from(changes, ([key, saved]) => writeOf(key, saved ? encodeSaved(saved) : null));
  return [encodeRow(0, writes, Infinity).head];
}

function encodeSaved({ record, usedAt, since }: SavedRecord): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + record.length);
  const view = new DataView(bytes.buffer);
  view.setFloat64(0, usedAt);
  view.setFloat64(8, since);
  bytes.set(record, HEADER_BYTES);
  return bytes;
}

export function decodeSaved(bytes: Uint8Array): SavedRecord {
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  return { record: bytes.subarray(HEADER_BYTES), usedAt: view.getFloat64(0), since: view.getFloat64(8) };
}

/** The records of some runs. */
export class RunIndex {
  readonly pages: RecordPages;
  /** The runs that are not among `pages`, and the records that they have. Null is a removal. */
  readonly loose: Run[] = [];
  readonly recent = new Map<string, Uint8Array | null>();
  looseBytes = 0;
  readonly #packedCount: number;

  constructor(runs: readonly Run[]) {
    const pages = runs.filter(({ last }) => last !== undefined).sort((a, b) => (a.page[0] < b.page[0] ? -1 : 1));
    const apart = new Set(pages);
    let widest: Run | undefined;
    for (const run of pages) {
      if (widest !== undefined && run.page[0] <= widest.last!) for (const each of [widest, run]) apart.delete(each);
      if (widest === undefined || run.last! > widest.last!) widest = run;
    }
    this.pages = new RecordPages([...apart].map(({ page }) => page));
    this.#packedCount = [...apart].reduce((sum, { count }) => sum + count, 0);
    for (const run of runs.filter((each) => !apart.has(each)).sort((a, b) => (a.name < b.name ? -1 : 1))) this.add(run);
  }

  /** The number of records, or more. */
  get size(): number {
    return this.#packedCount + this.recent.size;
  }

  /** Adds a run whose name is above all others. */
  add(run: Run): void {
    this.loose.push(run);
    this.looseBytes += run.page[1]!.length;
    for (const entry of entriesOf(run.page))
      this.recent.set(entry.key, entry.length === REMOVED ? null : valueOf(entry));
  }

  get(key: string): Uint8Array | undefined {
    const recent = this.recent.get(key);
    if (recent !== undefined) return recent ?? undefined;
    const entry = this.pages.entryOf(key);
    return entry && valueOf(entry);
  }

  keys(prefix: string): string[] {
    const range = { from: prefix, before: `${prefix}\uffff\uffff`, reverse: false, countMax: Infinity };
    const keys = this.pages.keysIn(range).keys.filter((key) => !this.recent.has(key));
    for (const [key, value] of this.recent) if (value !== null && key.startsWith(prefix)) keys.push(key);
    return keys;
  }
}
