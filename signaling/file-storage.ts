/**
 * The disk of a node in Node.js, for a seed that stores data: one append-only log in a folder, and all values in
 * memory.
 *
 * A group of commits is written as one entry, flushed once (strict and relaxed commits alike), applied to the
 * memory and then acknowledged. One group is written at a time, so a crash can damage only the end of the log.
 * `open` locks the folder, replays the log and cuts off an unfinished entry at the end. A bad entry before a whole
 * one is damage: it is refused.
 *
 * After a failed write the log is cut back to the last whole group, and the next write is tried normally. If that
 * is impossible, if a flush fails, or if another program has changed the log, every call is refused until the
 * folder is opened again. Limits: the constants below.
 */

import { mkdir, open, rename, rm, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { bytesEqual } from "../src/base/bytes.ts";
import { crc32 } from "../src/base/crc32.ts";
import { StorageError } from "../src/base/errors.ts";
import { MemoryDisk, storedBytes, STORE_NAMES, type ScanPage, type ScanRange } from "../src/driver/memory-storage.ts";
import type { Durability, Storage, StorageWrite, StoreName } from "../src/driver/ports.ts";
import { hasCode, lockFolder } from "./folder-lock.ts";

const LOG_START = new TextEncoder().encode("TABRING1");
const MAGIC = 0x31524254; // "TBR1", little-endian
const HEADER_BYTES = 20;
const LIVE_BYTES_MAX = 512 * 1_048_576;
const WAITING_BYTES_MAX = 64 * 1_048_576;
const WAITING_COMMITS_MAX = 65_536;
const GROUP_BYTES_MAX = 16 * 1_048_576;
const READ_CHUNK_BYTES = 1_048_576;
/** Compaction closes an entry at about this size. */
const SNAPSHOT_ENTRY_BYTES = 1_048_576;
/** The log is compacted once it holds this many times, and COMPACT_BYTES_MIN, more garbage than current data. */
const COMPACT_FACTOR = 4;
const COMPACT_BYTES_MIN = 1_048_576;
const REMOVED = 0xffff_ffff;

export interface FileStorageOptions {
  /** Created if it does not exist. Only one server at a time can use it. */
  readonly folder: string;
  readonly liveBytesMax?: number;
  /**
   * Called with what `open` had to repair, with each compaction, and when writing begins to fail and when it works
   * again.
   */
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
  readonly #folder: string;
  readonly #logPath: string;
  readonly #nextPath: string;
  readonly #liveBytesMax: number;
  readonly #notice: (text: string) => void;
  #state: "new" | "opening" | "open" | "broken" | "closed" = "new";
  #refusal = new StorageError("The storage is not open yet. Nothing was written. Wait for open().");
  #unlock: (() => Promise<void>) | undefined;
  #log: FileHandle | undefined;
  #disk = new MemoryDisk();
  /** The offset of the next entry, and its number. */
  #end = LOG_START.length;
  #number = 0;
  /** The last group could not be written, and `onNotice` was told. */
  #fails = false;
  /** After a failed compaction: the size of the log at which to try again. */
  #compactFrom = 0;
  #waiting: WaitingCommit[] = [];
  #waitingBytes = 0;
  #writing: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  readonly counts = { commits: 0, flushes: 0, compactions: 0 };

  constructor(options: FileStorageOptions) {
    this.#folder = options.folder;
    this.#logPath = join(options.folder, "tabring.log");
    this.#nextPath = `${this.#logPath}.next`;
    this.#liveBytesMax = options.liveBytesMax ?? LIVE_BYTES_MAX;
    this.#notice = options.onNotice ?? (() => {});
  }

  /** Bytes of the log, and of the current keys and values in it. */
  get sizes(): { readonly logBytes: number; readonly liveBytes: number } {
    return { logBytes: this.#end, liveBytes: this.#disk.bytes };
  }

  async open(): Promise<void> {
    if (this.#state === "open") return;
    if (this.#state !== "new") throw this.#refusal;
    this.#state = "opening";
    try {
      // The folder holds the cluster's secret.
      await mkdir(this.#folder, { recursive: true, mode: 0o700 });
      this.#unlock = await lockFolder(this.#folder);
      // A crash may have left an unfinished compaction behind. The log itself is complete.
      await rm(this.#nextPath, { force: true });
      this.#log = await openOrCreate(this.#logPath);
      await syncFolder(this.#folder);
      await this.#replay(this.#log);
      this.#state = "open";
    } catch (error) {
      await this.#letGo();
      this.#disk = new MemoryDisk();
      this.#state = "new";
      throw openingErrorOf(error, this.#folder);
    }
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
    for (const { key, value } of writes) bytes += storedBytes(key, value ?? undefined);
    if (
      this.#waiting.length >= WAITING_COMMITS_MAX ||
      (this.#waitingBytes > 0 && this.#waitingBytes + bytes > WAITING_BYTES_MAX)
    )
      return Promise.reject(
        new StorageError(
          `The disk is behind: ${this.#waiting.length} commits wait for it. This one was not written; what was ` +
            "acknowledged before is safe. Write more slowly.",
        ),
      );
    const copies = writes.map((write) => ({ ...write, value: write.value && new Uint8Array(write.value) }));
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

  close(): Promise<void> {
    this.#closing ??= (async () => {
      this.#state = "closed";
      this.#refusal = new StorageError(
        "The storage is closed. Nothing was written; what was acknowledged before is safe. Open the folder again.",
      );
      await this.#writing;
      await this.#letGo();
      this.#disk = new MemoryDisk();
    })();
    return this.#closing;
  }

  async #letGo(): Promise<void> {
    await this.#log?.close().catch(() => {});
    this.#log = undefined;
    await this.#unlock?.();
    this.#unlock = undefined;
  }

  /** Writes until no commit waits. It never throws: a failure rejects the commits of its group. */
  async #writeGroups(): Promise<void> {
    // Include what the rest of this turn commits.
    await Promise.resolve();
    while (this.#waiting.length > 0) {
      const group = this.#takeGroup();
      try {
        await this.#writeGroup(group.flatMap(({ writes }) => writes));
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

  #takeGroup(): readonly WaitingCommit[] {
    let count = 0;
    let bytes = 0;
    for (const commit of this.#waiting) {
      if (count > 0 && bytes + commit.bytes > GROUP_BYTES_MAX) break;
      count++;
      bytes += commit.bytes;
    }
    this.#waitingBytes -= bytes;
    return this.#waiting.splice(0, count);
  }

  async #writeGroup(writes: readonly StorageWrite[]): Promise<void> {
    if (this.#state === "broken") throw this.#refusal;
    const log = this.#log!;
    if (this.#disk.bytesAfter(writes) > this.#liveBytesMax)
      throw new StorageError(
        `The store is full: the limit is ${this.#liveBytesMax} bytes, which are held in memory. This was not ` +
          "written; what was acknowledged before is safe. Give the server a larger limit, or add nodes.",
      );
    if (writes.length > 0) {
      await this.#demandOwnLog(log);
      const entry = encodeEntry(this.#number, writes);
      try {
        await writeAll(log, entry, this.#end);
      } catch (error) {
        // Nothing was flushed, so the log is as before once its end is cut off.
        if (await this.#cutEnd(log)) throw error;
        throw this.#break(error);
      }
      try {
        await log.datasync();
      } catch (error) {
        throw this.#break(error);
      }
      this.counts.flushes++;
      this.#number++;
      this.#end += entry.length;
      this.#disk.apply(writes);
      if (this.#fails) this.#notice(`${this.#logPath} can be written again.`);
      this.#fails = false;
    }
    const garbage = this.#end - this.#disk.bytes;
    const worthIt = garbage > COMPACT_FACTOR * this.#disk.bytes && garbage > COMPACT_BYTES_MIN;
    if (worthIt && this.#end >= this.#compactFrom)
      await this.#compact().catch((error: unknown) => {
        this.#compactFrom = this.#end + COMPACT_BYTES_MIN;
        this.#notice(`compacting ${this.#logPath} failed, it goes on as it is: ${String(error)}`);
      });
  }

  /**
   * Locks do not notice everything: a server in another container may use the same folder, and anyone may delete a
   * file.
   */
  async #demandOwnLog(log: FileHandle): Promise<void> {
    const { size, nlink } = await log.stat();
    if (size === this.#end && nlink > 0) return;
    throw this.#refuse(
      `${this.#logPath} was ${nlink > 0 ? "written by another program" : "deleted or replaced"} while this ` +
        "server had it, so nothing more is written to it. What other nodes have is safe. Make sure that no other " +
        "server uses the folder, then start this one again.",
    );
  }

  /**
   * False if the log still ends with an unfinished entry. A disk that became read-only cannot cut, but has not
   * written anything either.
   */
  async #cutEnd(log: FileHandle): Promise<boolean> {
    try {
      if ((await log.stat()).size !== this.#end) await log.truncate(this.#end);
      return true;
    } catch {
      return false;
    }
  }

  #break(error: unknown): StorageError {
    return this.#refuse(
      `The disk under ${this.#logPath} failed (${messageOf(error)}), so nothing more is written to it. Whether ` +
        "the last write was stored is not known; what was acknowledged before is safe. Look at the disk, then " +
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

  /** Writes the current keys and values to a new log and replaces the old one with it. Commits wait meanwhile. */
  async #compact(): Promise<void> {
    const before = this.#end;
    const next = await open(this.#nextPath, "w+");
    let end = LOG_START.length;
    let number = 0;
    try {
      await writeAll(next, LOG_START, 0);
      for (const writes of snapshot(this.#disk)) {
        const entry = encodeEntry(number++, writes);
        await writeAll(next, entry, end);
        end += entry.length;
      }
      await next.datasync();
      await rename(this.#nextPath, this.#logPath);
    } catch (error) {
      await next.close().catch(() => {});
      await rm(this.#nextPath, { force: true }).catch(() => {});
      throw error;
    }
    await this.#log?.close().catch(() => {});
    this.#log = next;
    this.#end = end;
    this.#number = number;
    this.counts.compactions++;
    // Until the folder is flushed, a power failure may bring the old log back. That has the same contents, but no
    // later commits.
    await syncFolder(this.#folder).catch((error: unknown) => void this.#break(error));
    this.#notice(`compacted ${this.#logPath} from ${before} to ${end} bytes`);
  }

  async #replay(log: FileHandle): Promise<void> {
    const { size } = await log.stat();
    if (size < LOG_START.length) {
      // New, or unfinished when the server crashed. Nothing was acknowledged yet.
      try {
        await writeAll(log, LOG_START, 0);
        await log.datasync();
      } catch (error) {
        await rm(this.#logPath, { force: true }).catch(() => {});
        throw error;
      }
      return;
    }
    const reader = new LogReader(log, size);
    if (!bytesEqual(await reader.bytes(0, LOG_START.length), LOG_START))
      throw new StorageError(
        `${this.#logPath} is not a log that this version can read. It was left as it is. Use the version that ` +
          "wrote it, or another folder.",
      );
    let offset = LOG_START.length;
    while (offset < size) {
      const body = await reader.entryAt(offset, this.#number);
      if (body === undefined) break;
      const writes = decodeBody(body);
      if (writes === undefined)
        throw new StorageError(
          `${this.#logPath} has an entry at byte ${offset} that is whole but not understood. It was left as it ` +
            "is. Use the version that wrote it.",
        );
      this.#disk.apply(writes);
      this.#number++;
      offset += HEADER_BYTES + body.length;
      if (this.#disk.bytes > this.#liveBytesMax)
        throw new StorageError(
          `${this.#logPath} holds more than the limit of ${this.#liveBytesMax} bytes, which would be held in ` +
            "memory. It was left as it is. Start the server with a larger limit.",
        );
    }
    if (offset < size) {
      const whole = await reader.wholeEntryFrom(offset, this.#number);
      if (whole !== undefined)
        throw new StorageError(
          `${this.#logPath} is damaged at byte ${offset}; the next whole entry is at byte ${whole}. Acknowledged ` +
            "writes may be in between, so it was left as it is. Move the folder away (keep it) and start the server " +
            "again: it becomes a new node and gets its data from the others. Or restore the file from a copy.",
        );
      await log.truncate(offset);
      await log.datasync();
      this.#notice(`cut ${size - offset} bytes of an unfinished write off the end of ${this.#logPath}`);
    }
    this.#end = offset;
  }
}

/** Reads entries of a log through one buffer, which grows to the largest entry at most. */
class LogReader {
  readonly #file: FileHandle;
  readonly #size: number;
  #buffer = new Uint8Array(0);
  #start = 0;

  constructor(file: FileHandle, size: number) {
    this.#file = file;
    this.#size = size;
  }

  /** The body of the entry at `offset`, if it is whole and has this number (or, unless `exactly`, a higher one). */
  async entryAt(offset: number, number: number, exactly = true): Promise<Uint8Array | undefined> {
    if (offset + HEADER_BYTES > this.#size) return undefined;
    const header = await this.bytes(offset, HEADER_BYTES);
    const view = new DataView(header.buffer, header.byteOffset, HEADER_BYTES);
    if (view.getUint32(0, true) !== MAGIC || view.getUint32(16, true) !== crc32(header.subarray(0, 16)))
      return undefined;
    const found = view.getUint32(4, true);
    if (exactly ? found !== number >>> 0 : found < number) return undefined;
    const length = view.getUint32(8, true);
    const sum = view.getUint32(12, true);
    if (offset + HEADER_BYTES + length > this.#size) return undefined;
    const body = await this.bytes(offset + HEADER_BYTES, length);
    return crc32(body) === sum ? body : undefined;
  }

  /**
   * The offset of the first whole entry at or after a bad place, with this number or a higher one. If there is one,
   * the bad place is damage and not an unfinished end.
   */
  async wholeEntryFrom(offset: number, number: number): Promise<number | undefined> {
    for (let at = offset; at + HEADER_BYTES <= this.#size; at++) {
      const window = await this.bytes(at, Math.min(READ_CHUNK_BYTES, this.#size - at));
      const found = Buffer.from(window.buffer, window.byteOffset, window.length).indexOf("TBR1", 0, "latin1");
      if (found < 0) {
        at += Math.max(0, window.length - 4);
        continue;
      }
      at += found;
      if ((await this.entryAt(at, number, false)) !== undefined) return at;
    }
    return undefined;
  }

  /** A view that is valid until the next call. */
  async bytes(offset: number, length: number): Promise<Uint8Array> {
    if (offset < this.#start || offset + length > this.#start + this.#buffer.length) {
      const wanted = Math.min(Math.max(length, READ_CHUNK_BYTES), this.#size - offset);
      const buffer = new Uint8Array(wanted);
      for (let filled = 0; filled < wanted;) {
        const { bytesRead } = await this.#file.read(buffer, filled, wanted - filled, offset + filled);
        if (bytesRead === 0)
          throw new StorageError("The log became shorter while it was read. Is another server using the folder?");
        filled += bytesRead;
      }
      this.#buffer = buffer;
      this.#start = offset;
    }
    return this.#buffer.subarray(offset - this.#start, offset - this.#start + length);
  }
}

/**
 * One entry. The header is `TBR1`, the entry's number, the length and CRC-32 of the body, and a CRC-32 of these. In the
 * body each write is its store, the length of its key, the length of its value, the key in UTF-16 and the value.
 */
function encodeEntry(number: number, writes: readonly StorageWrite[]): Uint8Array {
  let length = 0;
  for (const { key, value } of writes) length += 7 + 2 * key.length + (value?.length ?? 0);
  const entry = new Uint8Array(HEADER_BYTES + length);
  const view = new DataView(entry.buffer);
  let at = HEADER_BYTES;
  for (const { store, key, value } of writes) {
    view.setUint8(at, STORE_NAMES.indexOf(store));
    view.setUint16(at + 1, key.length, true);
    view.setUint32(at + 3, value === null ? REMOVED : value.length, true);
    at += 7;
    for (let i = 0; i < key.length; i++, at += 2) view.setUint16(at, key.charCodeAt(i), true);
    if (value === null) continue;
    entry.set(value, at);
    at += value.length;
  }
  view.setUint32(0, MAGIC, true);
  view.setUint32(4, number, true);
  view.setUint32(8, length, true);
  view.setUint32(12, crc32(entry.subarray(HEADER_BYTES)), true);
  view.setUint32(16, crc32(entry.subarray(0, 16)), true);
  return entry;
}

/** The writes of a body, with copies of the values; undefined if it does not parse. */
function decodeBody(body: Uint8Array): StorageWrite[] | undefined {
  const view = new DataView(body.buffer, body.byteOffset, body.length);
  const writes: StorageWrite[] = [];
  for (let at = 0; at < body.length;) {
    if (at + 7 > body.length) return undefined;
    const store = STORE_NAMES[view.getUint8(at)];
    const keyBytes = 2 * view.getUint16(at + 1, true);
    const valueLength = view.getUint32(at + 3, true);
    const valueBytes = valueLength === REMOVED ? 0 : valueLength;
    at += 7;
    if (store === undefined || at + keyBytes + valueBytes > body.length) return undefined;
    const key = Buffer.from(body.buffer, body.byteOffset + at, keyBytes).toString("utf16le");
    at += keyBytes;
    writes.push({ store, key, value: valueLength === REMOVED ? null : body.slice(at, at + valueBytes) });
    at += valueBytes;
  }
  return writes;
}

/** All current keys and values, in commits of limited size. */
function* snapshot(disk: MemoryDisk): Generator<StorageWrite[]> {
  let writes: StorageWrite[] = [];
  let bytes = 0;
  for (const store of STORE_NAMES)
    for (const key of disk.stores[store].keys()) {
      const value = disk.stores[store].get(key)!;
      writes.push({ store, key, value });
      bytes += storedBytes(key, value);
      if (bytes < SNAPSHOT_ENTRY_BYTES) continue;
      yield writes;
      writes = [];
      bytes = 0;
    }
  if (writes.length > 0) yield writes;
}

async function writeAll(file: FileHandle, bytes: Uint8Array, offset: number): Promise<void> {
  for (let written = 0; written < bytes.length;) {
    const { bytesWritten } = await file.write(bytes, written, bytes.length - written, offset + written);
    written += bytesWritten;
  }
}

async function openOrCreate(path: string): Promise<FileHandle> {
  try {
    return await open(path, "r+");
  } catch (error) {
    if (!hasCode(error, "ENOENT")) throw error;
    return open(path, "wx+");
  }
}

/** Makes the name of a new or renamed file durable. Systems that cannot flush a folder do this by themselves. */
async function syncFolder(folder: string): Promise<void> {
  if (process.platform === "win32") return;
  const handle = await open(folder, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

function openingErrorOf(error: unknown, folder: string): StorageError {
  if (error instanceof StorageError) return error;
  return new StorageError(
    `The data folder ${folder} cannot be used: ${causeOf(error)}. Nothing in it was changed. Mend that, or ` +
      "choose another folder.",
  );
}

function writingErrorOf(error: unknown, log: string): StorageError {
  if (error instanceof StorageError) return error;
  return new StorageError(
    `${log} cannot be written: ${causeOf(error)}. This was not stored; what was acknowledged before is safe, and ` +
      "reading goes on. Mend that, and writing goes on by itself.",
  );
}

function causeOf(error: unknown): string {
  if (hasCode(error, "ENOSPC", "EDQUOT")) return "the disk is full";
  if (hasCode(error, "EACCES", "EPERM", "EROFS")) return "the disk is read-only, or this account may not write there";
  if (hasCode(error, "EEXIST", "ENOTDIR")) return "a file is in its place";
  return messageOf(error);
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
