/**
 * Storage for a node in Node.js: an append-only log in a folder, with all values also held in memory.
 *
 * Commits are grouped. Each group is written as one entry, flushed once (for strict and relaxed commits alike), applied
 * in memory and then acknowledged. Only one group is written at a time, so a crash can corrupt only the end of the log.
 * `open` locks the folder and replays the log (`log-opening.ts`). Compaction (`log-rewrite.ts`) runs concurrently with
 * commits, which pause only while the new log replaces the old one.
 *
 * After a failed write, the log is truncated to the last complete group, and the next write proceeds normally. If the
 * truncation fails, a flush fails, or another program has changed the log, every call is refused until the folder is
 * reopened. For limits, see the constants below and `data-limit.ts`.
 */

import { fstatSync } from "node:fs";
import { mkdir, rename, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { StorageError } from "../../src/base/errors.ts";
import { InvalidArgumentError } from "../../src/driver/arguments.ts";
import type { KeyRange } from "../../src/core/ring/key-range.ts";
import { keysInRange } from "../../src/driver/keys-in-range.ts";
import { NoRoomError } from "../../src/driver/no-room.ts";
import { META_KEY } from "../../src/driver/node-disk.ts";
import type { Durability, ScanPage, ScanRange, Storage, StorageWrite, StoreName } from "../../src/driver/ports.ts";
import { DataLimit } from "./data-limit.ts";
import { lockFolder } from "./folder-lock.ts";
import { LogContents, bytesOfWrite } from "./log-contents.ts";
import { copyOfWrite, encodeEntry } from "./log-format.ts";
import { type LogOwner, openLog } from "./log-opening.ts";
import { LogRewrite } from "./log-rewrite.ts";
import { WatermarkFile } from "./log-watermark.ts";
import { LOG_FILE, causeOf, isDiskFull, messageOf, restrictFiles, syncFolder, writeAll } from "./private-files.ts";

const WAITING_BYTES_MAX = 64 * 1_048_576;
const WAITING_COMMITS_MAX = 65_536;
const GROUP_BYTES_MAX = 16 * 1_048_576;
/** Compact at this ratio of log size to live data. Concurrent commits then have headroom before the ratio reaches 2. */
const COMPACT_FACTOR = 1.5;
const GARBAGE_BYTES_MIN = 65_536;
/** The delay before replaced data is purged, per MiB of log. Scaling the delay keeps write amplification low. */
const PURGE_MS_PER_MIB = 5_000;
const PURGE_MS_MAX = 3_600_000;
const COMPACT_AGAIN_MS = 30_000;
/** Peers keep offering data that a full server lacks, so the "full" notice is repeated at most this often. */
const FULL_NOTICE_MS = 600_000;

export interface FileStorageOptions extends LogOwner {
  /** Created if it does not exist. Only one server at a time can use it. */
  readonly folder: string;
  /** See `data-limit.ts`. */
  readonly dataBytesMax?: number | undefined;
  /** Called when `open` repairs something, and when writes or compactions start to fail. */
  readonly onNotice?: (text: string) => void;
}

interface WaitingCommit {
  readonly writes: readonly StorageWrite[];
  readonly bytes: number;
  readonly resolve: () => void;
  readonly reject: (error: StorageError) => void;
}

export class FileStorage implements Storage {
  readonly takesViews = true;
  readonly #options: FileStorageOptions;
  readonly #logPath: string;
  readonly #limit: DataLimit;
  readonly #notice: (text: string) => void;
  #state: "new" | "opening" | "open" | "broken" | "closed" = "new";
  #refusal = new StorageError("The storage is not open yet. Nothing was written. Wait for open().");
  #unlock: (() => Promise<void>) | undefined;
  #log: FileHandle | undefined;
  #watermark: WatermarkFile | undefined;
  #disk = new LogContents();
  #hasTables = false;
  /** The offset of the next entry, and its number. */
  #end = 0;
  #number = 0;
  /** Whether the last group failed to be written. `onNotice` has then been called already. */
  #fails = false;
  /** The node serves nothing until it has stored its new incarnation, so that commit may use the reserve. */
  #isStarting = true;
  #reportedFullAt = -Infinity;
  #waiting: WaitingCommit[] = [];
  #waitingBytes = 0;
  #writing: Promise<void> | undefined;
  /**
   * The tail of the queue of tasks that need exclusive access to the log: commit groups and the end of a compaction.
   */
  #turn: Promise<unknown> = Promise.resolve();
  #rewrite: LogRewrite | undefined;
  #compacting: Promise<void> | undefined;
  #compactionFails = false;
  #compactionTimer: NodeJS.Timeout | undefined;
  #closing: Promise<void> | undefined;
  readonly counts = { commits: 0, flushes: 0, compactions: 0 };

  constructor(options: FileStorageOptions) {
    this.#options = options;
    this.#logPath = join(options.folder, LOG_FILE);
    this.#limit = new DataLimit(options.dataBytesMax);
    this.#notice = options.onNotice ?? (() => {});
  }

  /** The sizes of the log, of the live keys and values in it, and of the part that the data limit covers. */
  get sizes(): Readonly<Record<"logBytes" | "liveBytes" | "bucketBytes" | "bucketBytesMax", number>> {
    const { bytes: liveBytes, bucketBytes } = this.#disk;
    return { logBytes: this.#end, liveBytes, bucketBytes, bucketBytesMax: this.#limit.bytesMax };
  }

  /** Why new data is refused; undefined if it is accepted. */
  get trouble(): "failing" | "full" | undefined {
    if (this.#state === "broken" || this.#fails) return "failing";
    return this.#limit.isFull(this.#disk) ? "full" : undefined;
  }

  async open(): Promise<void> {
    if (this.#state === "open") return;
    if (this.#state !== "new") throw this.#refusal;
    this.#state = "opening";
    const { folder } = this.#options;
    let isLegacy: boolean;
    try {
      // The folder holds the cluster's secret.
      await mkdir(folder, { recursive: true, mode: 0o700 });
      this.#unlock = await lockFolder(folder);
      await restrictFiles(folder, this.#notice);
      const log = await openLog(folder, this.#options, this.#notice);
      ({ file: this.#log, contents: this.#disk, end: this.#end, number: this.#number, isLegacy } = log);
      this.#hasTables = this.#disk.hasTables;
      this.#watermark = await WatermarkFile.open(`${this.#logPath}.end`);
      await this.#watermark.set({ lastStart: log.lastStart, end: log.end, hasTables: this.#hasTables });
      await this.#watermark.fillReserve();
      await syncFolder(folder);
      this.#state = "open";
    } catch (error) {
      await this.#release();
      this.#disk = new LogContents();
      this.#state = "new";
      throw openingErrorOf(error, folder);
    }
    if (this.trouble === "full") this.#reportFull();
    // The watermark protects only a log that this release has written.
    if (isLegacy) await this.compact();
    // Compact now, because a server that restarts often might never reach the compaction timer.
    else if (this.#disk.hasReplacedData) void this.compact();
    else this.#planCompaction();
  }

  async read(
    reads: readonly { readonly store: StoreName; readonly key: string }[],
  ): Promise<(Uint8Array | undefined)[]> {
    if (this.#state !== "open") throw this.#refusal;
    return reads.map(({ store, key }) => this.#disk.stores[store].get(key)?.slice());
  }

  commit(writes: readonly StorageWrite[], _durability: Durability): Promise<void> {
    if (this.#state !== "open") return Promise.reject(this.#refusal);
    let bytes = 0;
    for (const write of writes) bytes += bytesOfWrite(write);
    if (
      this.#waiting.length >= WAITING_COMMITS_MAX ||
      (this.#waitingBytes > 0 && this.#waitingBytes + bytes > WAITING_BYTES_MAX)
    )
      return Promise.reject(
        new StorageError(
          `The disk cannot keep up: ${this.#waiting.length} commits are queued. This commit was not written; ` +
            "acknowledged writes are safe. Write more slowly.",
        ),
      );
    const copies = writes.map(copyOfWrite);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ writes: copies, bytes, resolve, reject });
      this.#waitingBytes += bytes;
      this.#writing ??= this.#writeGroups();
    });
  }

  async scan(store: StoreName, range: ScanRange): Promise<ScanPage> {
    if (this.#state !== "open") throw this.#refusal;
    const page = this.#disk.stores[store].scan(range);
    return { entries: page.entries.map(([key, value]) => [key, value.slice()] as const), done: page.done };
  }

  async listKeys(range: KeyRange): Promise<readonly string[]> {
    if (this.#state !== "open") throw this.#refusal;
    return keysInRange(this.#disk.recordKeys, range);
  }

  refusals(commits: readonly (readonly StorageWrite[])[]): readonly (StorageError | undefined)[] {
    const refusals = this.#limit.refusals(this.#disk, commits);
    if (refusals.some((refusal) => refusal !== undefined)) this.#reportFull();
    return refusals;
  }

  /**
   * Rewrites the log without replaced values, or waits for the compaction in progress. Never rejects: a failure is
   * reported, and the compaction is tried again later.
   */
  compact(): Promise<void> {
    return (this.#compacting ??= this.#compact().finally(() => {
      this.#compacting = undefined;
      this.#planCompaction();
    }));
  }

  close(): Promise<void> {
    this.#closing ??= (async () => {
      this.#state = "closed";
      this.#refusal = new StorageError(
        "The storage is closed. Nothing was written; acknowledged writes are safe. Open the folder again.",
      );
      clearTimeout(this.#compactionTimer);
      await this.#writing;
      await this.#compacting;
      await this.#release();
      this.#disk = new LogContents();
    })();
    return this.#closing;
  }

  async #release(): Promise<void> {
    await this.#log?.close().catch(() => {});
    await this.#watermark?.close().catch(() => {});
    this.#log = this.#watermark = undefined;
    await this.#unlock?.();
    this.#unlock = undefined;
  }

  #reportFull(): void {
    if (performance.now() - this.#reportedFullAt < FULL_NOTICE_MS) return;
    this.#reportedFullAt = performance.now();
    this.#notice(this.#limit.advice);
  }

  #inTurn<Result>(task: () => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(task);
    this.#turn = result.catch(() => {});
    return result;
  }

  /** Writes groups until the queue is empty. Never throws: a failure rejects the commits of the affected group. */
  async #writeGroups(): Promise<void> {
    // Yield once, so that other commits from the same event loop turn join the first group.
    await Promise.resolve();
    while (this.#waiting.length > 0) {
      const group = this.#takeGroup();
      try {
        await this.#inTurn(() => this.#writeGroup(group.flatMap(({ writes }) => writes)));
        this.counts.commits += group.length;
        for (const { resolve } of group) resolve();
      } catch (error) {
        const failure = writingErrorOf(error, this.#logPath);
        for (const { reject } of group) reject(failure);
        if (!this.#fails) this.#notice(failure.message);
        this.#fails = true;
      }
    }
    this.#writing = undefined;
  }

  /** Takes the next commits, and rejects those that exceed the data limit. */
  #takeGroup(): readonly WaitingCommit[] {
    let count = 0;
    let bytes = 0;
    for (const commit of this.#waiting) {
      if (count > 0 && bytes + commit.bytes > GROUP_BYTES_MAX) break;
      count++;
      bytes += commit.bytes;
    }
    this.#waitingBytes -= bytes;
    const group = this.#waiting.splice(0, count);
    const refusals = this.refusals(group.map(({ writes }) => writes));
    for (const [i, refusal] of refusals.entries()) if (refusal !== undefined) group[i]!.reject(refusal);
    return group.filter((_, i) => refusals[i] === undefined);
  }

  async #writeGroup(writes: readonly StorageWrite[]): Promise<void> {
    if (this.#state === "broken") throw this.#refusal;
    if (writes.length === 0) return;
    const log = this.#log!;
    this.#assertOwnLog(log);
    const entry = encodeEntry(this.#number, writes);
    const isStart = this.#isStarting && writes.some(({ store, key }) => store === "meta" && key === META_KEY);
    try {
      await writeAll(log, entry, this.#end).catch(async (error: unknown) => {
        if (!isStart || !isDiskFull(error) || !(await this.#watermark!.release(entry.length))) throw error;
        await writeAll(log, entry, this.#end);
      });
    } catch (error) {
      // Nothing was flushed, so truncating the partial entry restores the log to its previous state.
      if (await this.#truncateTail(log)) throw error;
      throw this.#break(error);
    }
    try {
      await log.datasync();
    } catch (error) {
      throw this.#break(error);
    }
    if (isStart) this.#isStarting = false;
    this.counts.flushes++;
    this.#number++;
    const lastStart = this.#end;
    this.#end += entry.length;
    this.#disk.apply(writes);
    this.#hasTables ||= this.#disk.hasTables;
    this.#watermark!.raise({ lastStart, end: this.#end, hasTables: this.#hasTables });
    this.#rewrite?.onCommitted(writes);
    if (this.#fails) this.#notice(`${this.#logPath} can be written again.`);
    this.#fails = false;
    this.#planCompaction();
  }

  /**
   * The lock does not catch everything: a server in another container may use the same folder, and the file can be
   * deleted at any time. The call is synchronous, because the inode of an open file is in memory, and a trip through
   * the thread pool would delay every commit by a turn of the event loop.
   */
  #assertOwnLog(log: FileHandle): void {
    const { size, nlink } = fstatSync(log.fd);
    if (size === this.#end && nlink > 0) return;
    throw this.#refuse(
      `${this.#logPath} was ${nlink > 0 ? "written by another program" : "deleted or replaced"} while this ` +
        "server had it open, so writing has stopped. Data on other nodes is safe. Make sure that no other " +
        "server uses the folder, then start this one again.",
    );
  }

  /**
   * Removes a partial entry from the end of the log, and returns false if that fails. The size is checked first,
   * because a disk that became read-only cannot truncate but has not written anything either.
   */
  async #truncateTail(log: FileHandle): Promise<boolean> {
    try {
      if ((await log.stat()).size !== this.#end) await log.truncate(this.#end);
      return true;
    } catch {
      return false;
    }
  }

  #break(error: unknown): StorageError {
    return this.#refuse(
      `The disk under ${this.#logPath} failed (${messageOf(error)}), so writing has stopped. Whether ` +
        "the last write was stored is unknown; acknowledged writes are safe. Check the disk, then " +
        "start the server again.",
    );
  }

  /** Refuses every call from now on, until the folder is opened again. */
  #refuse(why: string): StorageError {
    const refusal = new StorageError(why);
    if (this.#state !== "closed") {
      this.#state = "broken";
      this.#refusal = refusal;
    }
    return refusal;
  }

  #planCompaction(): void {
    if (this.#state !== "open" || this.#compacting !== undefined) return;
    const needed = this.#disk.compactedBytes;
    const isLarge = this.#end > Math.max(COMPACT_FACTOR * needed, needed + GARBAGE_BYTES_MIN);
    if (isLarge && !this.#compactionFails) return void this.compact();
    if (!this.#compactionFails && !this.#disk.hasReplacedData) return;
    const purgeMs = Math.min(PURGE_MS_MAX, PURGE_MS_PER_MIB * Math.ceil(this.#end / 1_048_576));
    const delayMs = this.#compactionFails ? COMPACT_AGAIN_MS : purgeMs;
    this.#compactionTimer ??= setTimeout(() => void this.compact(), delayMs).unref();
  }

  async #compact(): Promise<void> {
    clearTimeout(this.#compactionTimer);
    this.#compactionTimer = undefined;
    const isCancelled = () => this.#state !== "open";
    if (isCancelled()) return;
    try {
      const rewrite = (this.#rewrite = await LogRewrite.create(`${this.#logPath}.next`, this.#disk, isCancelled));
      // A value that is replaced from now on may already have been copied.
      this.#disk.hasReplacedData = false;
      await rewrite.copy();
      const old = await this.#inTurn(() => this.#switchTo(rewrite));
      // Closing frees the old file's blocks, which takes long enough that commits should not wait for it.
      await old.close().catch(() => {});
      this.#compactionFails = false;
    } catch (error) {
      await this.#rewrite?.discard();
      this.#rewrite = undefined;
      if (this.#state !== "closed" && !this.#compactionFails)
        this.#notice(
          `Compacting ${this.#logPath} failed: ${causeOf(error)}. No data was lost, but the file keeps growing ` +
            "until a later attempt succeeds.",
        );
      this.#compactionFails = true;
    }
  }

  /** Replaces the log with the rewritten one, and returns the handle of the old file. */
  async #switchTo(rewrite: LogRewrite): Promise<FileHandle> {
    const [old, watermark, hasTables] = [this.#log!, this.#watermark!, this.#hasTables];
    await rewrite.finish();
    this.#assertOwnLog(old);
    // A crash can leave either file in place, so the watermark must first be valid for both.
    await watermark.set({ lastStart: 0, end: 0, hasTables });
    await rename(rewrite.path, this.#logPath);
    ({ file: this.#log, end: this.#end, number: this.#number } = rewrite);
    this.#rewrite = undefined;
    this.counts.compactions++;
    try {
      // Until the folder is flushed, a power failure may bring the old log back, which would lack later commits.
      await syncFolder(this.#options.folder);
      watermark.raise({ lastStart: rewrite.lastStart, end: rewrite.end, hasTables });
    } catch (error) {
      this.#notice(this.#break(error).message);
    }
    return old;
  }
}

function openingErrorOf(error: unknown, folder: string): Error {
  if (error instanceof StorageError || error instanceof InvalidArgumentError) return error;
  return new StorageError(
    `The data folder ${folder} cannot be used: ${causeOf(error)}. No data was lost. Fix the cause, or ` +
      "choose another folder.",
  );
}

function writingErrorOf(error: unknown, log: string): StorageError {
  if (error instanceof StorageError) return error;
  const message =
    `${log} cannot be written: ${causeOf(error)}. This write was not stored; acknowledged writes are safe, and ` +
    "reads still work. Writes resume automatically once the cause is fixed.";
  return isDiskFull(error) ? new NoRoomError("disk-full", message) : new StorageError(message);
}
