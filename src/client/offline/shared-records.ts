/**
 * The records that the tabs of a browser store outside their replicas: all that a light client or a guest has used, and
 * what a member that is not whole has used. Like a node's records, they go into a journal, and a checkpoint packs them
 * into pages (`shared-runs.ts`). A store reads all runs when it opens, and decodes a page when it needs it.
 *
 * A journal entry shares its transaction with the outbox's changes, so a delivered write is always in one of the two.
 * No transaction both reads and writes: at a reload, Chromium aborts such a one together with the page's last writes,
 * which wait behind it. Nor is there a lock, because a page on plain HTTP has none.
 *
 * Limits: SAVED_LIMITS. A checkpoint removes the least recently used records beyond them.
 */

import { crc32 } from "../../base/crc32.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { DeviceDisk, DeviceEntry } from "../../host/driver/device-disk.ts";
import type { StorageWrite } from "../../host/driver/ports.ts";
import type { Page } from "../../host/driver/record-pages.ts";
import {
  RUNS,
  type Run,
  RunIndex,
  type SavedRecord,
  type StoredRun,
  decodeSaved,
  journalEntryOf,
  runName,
  runOf,
  stampOf,
  writeOf,
} from "../../host/driver/shared-runs.ts";
import type { DeviceWriter } from "./device-writer.ts";
import type { PageHost } from "./open-pages.ts";

export const SAVED_LIMITS = { records: 50_000, bytes: 16 * 2 ** 20 };
/** An eviction reads every record's date, so it makes room for more than one. */
const EVICTED_PART = 1 / 32;
/** A checkpoint follows a write within twice this time. That also takes a deleted value off the disk. */
const CHECKPOINT_MS: Millis = 1_000;
/** After a large checkpoint, the next one waits until the average is down to this rate. */
const CHECKPOINT_BYTES_PER_MS = 1_024;
/** The journal is this long only if checkpoints fail or have to wait. */
const JOURNAL_MAX = { entries: 2_048, bytes: SAVED_LIMITS.bytes / 2 };
const SYNC_ATTEMPTS = 3;

type Disk = Pick<DeviceDisk, "read" | "write">;

export interface SharedHost extends Omit<PageHost, "now"> {
  /** Whether this tab must not see what the other tabs save. */
  playsDevice(): boolean;
  /** When this tab last used the record, if that is later than it was saved. */
  usedAt(key: Key): Millis;
}

export class SharedRecords {
  readonly #writer: DeviceWriter;
  readonly #host: SharedHost;
  readonly #limits: typeof SAVED_LIMITS;
  /** The runs on the disk as of the last sync, and those that this tab has written since. */
  readonly #runs = new Map<string, Run>();
  #index = new RunIndex([]);
  /** The journal entry that the writer has not taken yet. Its records are encoded only then. */
  #entry: { readonly name: string; readonly changes: Map<Key, (() => SavedRecord) | undefined> } | undefined;
  #disk: Disk | undefined;
  #stamp = 0;
  /** Changes when the runs are forgotten, which makes the reads in flight worthless. */
  #epoch = 0;
  #turn: Promise<void> = Promise.resolve();
  #nextSync: Promise<void> | undefined;
  #checkpointMs = CHECKPOINT_MS;
  #cancelCheckpoint: (() => void) | undefined;

  constructor(writer: DeviceWriter, host: SharedHost, limits = SAVED_LIMITS) {
    this.#writer = writer;
    this.#host = host;
    this.#limits = limits;
  }

  /** The number of records, or more. */
  get size(): number {
    return this.#index.size + (this.#entry?.changes.size ?? 0);
  }

  open(disk: Disk): void {
    this.#disk = disk;
  }

  /** Takes the runs among the entries that the store has read. */
  load(entries: readonly DeviceEntry[]): void {
    for (const [name, value] of entries) if (name.startsWith(RUNS)) this.#add(name, value as StoredRun);
    this.#reindex();
    if (this.#index.loose.length > 0) this.#checkpointAfter(this.#isJournalFull ? 0 : CHECKPOINT_MS);
  }

  /** Must follow the writer's last transaction. */
  close(): void {
    this.#disk = this.#nextSync = undefined;
    this.#turn = Promise.resolve();
    this.#forget();
  }

  has(key: Key): boolean {
    const changes = this.#entry?.changes;
    return changes?.has(key) ? changes.get(key) !== undefined : this.#index.get(key) !== undefined;
  }

  get(key: Key): SavedRecord | undefined {
    if (this.#entry?.changes.has(key)) return this.#entry.changes.get(key)?.();
    const bytes = this.#index.get(key);
    return bytes && decodeSaved(bytes);
  }

  keys(prefix: string): Key[] {
    const keys = this.#index.keys(prefix) as Key[];
    const changes = this.#entry?.changes;
    if (changes === undefined) return keys;
    const added = [...changes.keys()].filter((key) => key.startsWith(prefix) && this.has(key));
    return [...keys.filter((key) => !changes.has(key)), ...added];
  }

  /** Saves a record with the writer's next transaction, or removes it. */
  set(key: Key, saved: (() => SavedRecord) | undefined): void {
    if (this.#disk !== undefined) (this.#entry ??= this.#newEntry()).changes.set(key, saved);
  }

  /** Learns what the other tabs have saved until now. Never rejects. */
  sync(): Promise<void> {
    return (this.#nextSync ??= this.#inTurn(async () => {
      this.#nextSync = undefined;
      await this.#sync();
    }));
  }

  /** Deletes the known runs with the writer's next transaction, and then those that other tabs have added. */
  clear(): void {
    if (this.#entry !== undefined) this.#writer.cancel(this.#entry.name);
    for (const name of this.#runs.keys()) this.#writer.set(name, {});
    this.#forget();
    void this.#inTurn(async () => {
      for (const [name] of (await this.#disk?.read(RUNS, true)) ?? [])
        if (!this.#runs.has(name)) this.#writer.set(name, {});
    });
  }

  get #isJournalFull(): boolean {
    return this.#index.loose.length > JOURNAL_MAX.entries || this.#index.looseBytes > JOURNAL_MAX.bytes;
  }

  #newEntry() {
    this.#stamp = Math.max(this.#stamp + 1, Math.floor(this.#host.wall()));
    const name = runName("journal", this.#stamp, this.#host.self());
    const changes = new Map<Key, (() => SavedRecord) | undefined>();
    let [stored, replacesSaved]: [StoredRun | undefined, boolean] = [undefined, false];
    const value = (): StoredRun => {
      if (stored !== undefined) return stored;
      stored = journalEntryOf(Array.from(changes, ([key, saved]) => [key, saved?.()]));
      replacesSaved = [...changes.keys()].some((key) => this.#index.get(key) !== undefined);
      this.#entry = undefined;
      this.#index.add(this.#add(name, stored, true)!);
      // Tabs that follow the same keys write at the same moments, and their checkpoints should not coincide.
      const spreadMs = crc32(new TextEncoder().encode(name)) % CHECKPOINT_MS;
      this.#checkpointAfter(this.#isJournalFull ? 0 : this.#checkpointMs + spreadMs);
      return stored;
    };
    // The next visit must not show an older version of a write that has left the outbox.
    this.#writer.set(name, { value, isOptional: true, onDropped: () => replacesSaved && this.clear() });
    return { name, changes };
  }

  /** Leaves out a run that this tab is about to delete. */
  #add(name: string, stored: StoredRun | undefined, isOwn = false): Run | undefined {
    if (stored === undefined || this.#runs.has(name) || (!isOwn && this.#writer.isPending(name))) return undefined;
    this.#stamp = Math.max(this.#stamp, stampOf(name));
    return this.#runs.set(name, runOf(name, stored)).get(name);
  }

  #reindex(): void {
    this.#index = new RunIndex([...this.#runs.values()]);
  }

  #forget(): void {
    this.#epoch++;
    this.#cancelCheckpoint?.();
    this.#entry = this.#cancelCheckpoint = undefined;
    this.#runs.clear();
    this.#reindex();
  }

  /** A failure leaves the disk as it was, and the next sync corrects the memory. */
  #inTurn(work: () => Promise<void>): Promise<void> {
    return (this.#turn = this.#turn.then(work).catch(() => undefined));
  }

  /** Returns the runs that the disk had at one moment. Undefined if that is not known. */
  async #sync(): Promise<Run[] | undefined> {
    const [disk, epoch] = [this.#disk, this.#epoch];
    for (let attempt = 0; disk !== undefined && attempt < SYNC_ATTEMPTS; attempt++) {
      const written = [...this.#runs.keys()].filter((name) => !this.#writer.isPending(name));
      const names = new Set((await disk.read(RUNS, true)).map(([name]) => name));
      const read = await Promise.all([...names].flatMap((name) => (this.#runs.has(name) ? [] : disk.read(name))));
      if (epoch !== this.#epoch) break;
      // Another tab's checkpoint has replaced a run meanwhile.
      if (read.some((entries) => entries.length === 0)) continue;
      const gone = written.filter((name) => !names.has(name));
      for (const name of gone) this.#runs.delete(name);
      for (const [name, value] of read.flat()) this.#add(name, value as StoredRun);
      if (gone.length + read.length > 0) this.#reindex();
      return [...names].flatMap((name) => this.#runs.get(name) ?? []);
    }
    return undefined;
  }

  /** An earlier timer stays, unless `ms` is 0. */
  #checkpointAfter(ms: Millis): void {
    if (this.#disk === undefined || (this.#cancelCheckpoint !== undefined && ms > 0)) return;
    this.#cancelCheckpoint?.();
    this.#cancelCheckpoint = this.#host.after(ms, () => {
      this.#cancelCheckpoint = undefined;
      const mustSucceed = this.#isJournalFull;
      if (this.#host.playsDevice() && !mustSucceed) return this.#checkpointAfter(CHECKPOINT_MS);
      void this.#inTurn(() => this.#checkpoint().catch(() => void (mustSucceed && this.clear())));
    });
  }

  /** One transaction writes the new pages and deletes the runs that they replace. */
  async #checkpoint(): Promise<void> {
    // Of two checkpoints at once, the one that has seen more must get the higher names.
    const wall = this.#host.wall();
    const runs = await this.#sync();
    const index = new RunIndex(runs ?? []);
    if (runs === undefined || index.loose.length === 0 || this.#disk === undefined) return;
    for (const key of this.#evicted(index)) index.recent.set(key, null);
    const byPage = new Map<Page | undefined, StorageWrite[]>();
    for (const [key, value] of index.recent) {
      if (value === null && index.pages.entryOf(key) === undefined) continue;
      const page = index.pages.pageFor(key);
      (byPage.get(page) ?? byPage.set(page, []).get(page)!).push(writeOf(key, value));
    }
    const stamp = runs.reduce((highest, { name }) => Math.max(highest, stampOf(name)), Math.floor(wall)) + 1;
    const added = [...byPage]
      .flatMap(([page, writes]) => index.pages.rewrite(page, writes))
      .map(([first, bytes, entries], i): [string, StoredRun] => [
        runName("page", stamp, this.#host.self(), i),
        [bytes, first, entries.at(-1)!.key, entries.length],
      ]);
    const replaced = [...index.loose, ...runs.filter(({ page }) => byPage.has(page))].map(({ name }) => name);
    for (const name of replaced) this.#runs.delete(name);
    for (const [name, stored] of added) this.#add(name, stored);
    this.#reindex();
    const bytes = added.reduce((sum, [, [page]]) => sum + page.length, 0);
    this.#checkpointMs = Math.max(CHECKPOINT_MS, bytes / CHECKPOINT_BYTES_PER_MS);
    await this.#disk.write([...added, ...replaced.map((name): DeviceEntry => [name, undefined])], false);
  }

  #evicted(index: RunIndex): string[] {
    const { records, bytes } = this.#limits;
    if (index.size <= records && index.pages.bytes + index.looseBytes <= bytes) return [];
    const byUse = index.keys("").map((key) => {
      const value = index.get(key)!;
      const usedAt = Math.max(decodeSaved(value).usedAt, this.#host.usedAt(key as Key));
      return { key, size: key.length + value.length, usedAt };
    });
    if (byUse.length <= records && byUse.reduce((sum, { size }) => sum + size, 0) <= bytes) return [];
    let total = 0;
    return byUse
      .sort((a, b) => b.usedAt - a.usedAt)
      .filter(({ size }, i) => Math.max((total += size) / bytes, (i + 1) / records) > 1 - EVICTED_PART)
      .map(({ key }) => key);
  }
}
