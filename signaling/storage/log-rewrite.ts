/**
 * Writes the current keys and values to a new log while commits continue in the old log. The steps are:
 *
 *   copy      all keys are written page by page, followed by the keys that were committed in the meantime
 *   finish    with commits paused, the last changed keys are written and the file is flushed
 *   replace   the caller renames the file; after a crash before this step, the old log is used
 *
 * Memory use is bounded by one page plus the names of the changed keys.
 */

import { rm, type FileHandle } from "node:fs/promises";
import type { SortedBytes } from "../../src/driver/memory-storage.ts";
import type { StorageWrite, StoreName } from "../../src/driver/ports.ts";
import { type LogContents, bytesOfWrite } from "./log-contents.ts";
import { LOG_START, encodeEntry } from "./log-format.ts";
import { createPrivate, writeAll } from "./private-files.ts";

const ENTRY_BYTES = 262_144;
/** The copy writes this many bytes per committed byte, so that it finishes under any write load. */
const PACE = 8;
/** The file is flushed in steps, because one large flush would delay the flushes of commits. */
const FLUSH_BYTES = 16 * 1_048_576;
/** The most that is encoded in one turn of the event loop, during which the server answers nothing. */
const TURN_BYTES = 4 * 1_048_576;
const CATCH_UPS_MAX = 4;
const KEYS_PER_SCAN = 1_024;
/** Longer than any key in the log, so it sorts after all of them. */
const AFTER_ALL_KEYS = "\uffff".repeat(65_536);
/** The node's own state comes first, so that it survives a truncation. */
const STORES: readonly StoreName[] = ["meta", "records", "hints", "history", "leaves"];

export class LogRewrite {
  readonly path: string;
  readonly file: FileHandle;
  /** The offsets of the last entry and of the next entry, and the next entry's number. */
  lastStart = 0;
  end = 0;
  number = 0;
  readonly #contents: LogContents;
  readonly #isCancelled: () => boolean;
  #changed = new Map<StoreName, Set<string>>();
  #changedBytes = 0;
  /** The number of bytes that the copy must still write to keep pace with commits. */
  #owedBytes = 0;
  #flushedEnd = 0;

  static async create(path: string, contents: LogContents, isCancelled = () => false): Promise<LogRewrite> {
    return new LogRewrite(path, await createPrivate(path), contents, isCancelled);
  }

  private constructor(path: string, file: FileHandle, contents: LogContents, isCancelled: () => boolean) {
    this.path = path;
    this.file = file;
    this.#contents = contents;
    this.#isCancelled = isCancelled;
  }

  /** Must be called for every commit once `copy` has started. */
  onCommitted(writes: readonly StorageWrite[]): void {
    for (const write of writes) {
      const keys = this.#changed.get(write.store) ?? new Set();
      this.#changed.set(write.store, keys.add(write.key));
      this.#changedBytes += bytesOfWrite(write);
      this.#owedBytes += PACE * bytesOfWrite(write);
    }
  }

  async copy(): Promise<void> {
    // The empty first entry marks a log that has a watermark; see `log-replay.ts`.
    await this.#append([LOG_START, encodeEntry(this.number++, [])]);
    await this.#write(this.#currentValues(STORES.map((store) => [store, keysOf(this.#contents.stores[store])])));
    await this.#flush();
    for (let i = 0; i < CATCH_UPS_MAX && this.#changedBytes > ENTRY_BYTES; i++) await this.#writeChanged();
  }

  async finish(): Promise<void> {
    await this.#writeChanged();
    // A log that is truncated within its last entry opens without a salvage, so that entry must not hold old data.
    const last = encodeEntry(this.number++, []);
    this.lastStart = this.end;
    await this.#append([last]);
    await this.#flush();
  }

  async discard(): Promise<void> {
    await this.file.close().catch(() => {});
    await rm(this.path, { force: true }).catch(() => {});
  }

  #writeChanged(): Promise<void> {
    const changed = this.#changed;
    this.#changed = new Map();
    this.#changedBytes = 0;
    return this.#write(this.#currentValues(changed));
  }

  *#currentValues(keys: Iterable<readonly [StoreName, Iterable<string>]>): Generator<StorageWrite> {
    for (const [store, names] of keys)
      for (const key of names) yield { store, key, value: this.#contents.stores[store].get(key) ?? null };
  }

  async #write(writes: Iterable<StorageWrite>): Promise<void> {
    let entries: Uint8Array[] = [];
    let page: StorageWrite[] = [];
    let pageBytes = 0;
    for (const write of writes) {
      page.push(write);
      pageBytes += bytesOfWrite(write);
      if (pageBytes < ENTRY_BYTES) continue;
      entries.push(encodeEntry(this.number++, page));
      this.#owedBytes = Math.max(0, this.#owedBytes - pageBytes);
      page = [];
      pageBytes = 0;
      if (this.#owedBytes > 0 && entries.length * ENTRY_BYTES < TURN_BYTES) continue;
      await this.#append(entries);
      entries = [];
      if (this.end - this.#flushedEnd >= FLUSH_BYTES) await this.#flush();
    }
    if (page.length > 0) entries.push(encodeEntry(this.number++, page));
    await this.#append(entries);
  }

  async #append(parts: readonly Uint8Array[]): Promise<void> {
    if (this.#isCancelled()) throw new Error("the storage was closed");
    const bytes = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
    await writeAll(this.file, bytes, this.end);
    this.end += bytes.length;
  }

  async #flush(): Promise<void> {
    await this.file.datasync();
    this.#flushedEnd = this.end;
  }
}

/** Scans page by page, because listing a million keys at once would block commits. */
function* keysOf(store: SortedBytes): Generator<string> {
  if (store.get("") !== undefined) yield "";
  for (let after = "", done = false; !done;) {
    const page = store.scan({ after, before: AFTER_ALL_KEYS, countMax: KEYS_PER_SCAN, bytesMax: Infinity });
    for (const [key] of page.entries) yield (after = key);
    done = page.done;
  }
}
