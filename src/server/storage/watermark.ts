/**
 * The watermark, `tabring.db.end`, records the number of the last flushed commit. SQLite takes a truncated or corrupt
 * write-ahead log for an interrupted write and drops the rest, so it cannot tell that acknowledged writes are missing.
 *
 * The watermark is updated after each commit, but is not flushed with it. It is therefore exact after a crash of the
 * process, and a lower bound after a power failure.
 *
 * The rest of the file is a reserve of disk space, which a server gives up on a full disk in order to start, to delete
 * or to take access away.
 *
 * The reserve does not help a folder that has yet to be migrated, or while root is using the disk's reserved blocks.
 */

import { randomBytes } from "node:crypto";
import { constants, writeSync } from "node:fs";
import { open, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { crc32 } from "../../base/crc32.ts";
import { DATABASE_FILE, PRIVATE_MODE, unlessMissing, writeAll } from "./private-files.ts";

export const WATERMARK_FILE = `${DATABASE_FILE}.end`;

export interface Watermark {
  readonly number: number;
  /** Whether the database has ever held table data. If not, a salvage need not mark the tables as untrusted. */
  readonly hasTables: boolean;
  /** Whether the server has stopped at a corrupt row. The next start then checks the whole database. */
  readonly isSuspect: boolean;
}

const CHECKSUM_AT = 10;
const BYTES = CHECKSUM_AT + 4;
const BLOCK_BYTES = 4_096;
const RESERVE_STEP_BYTES = 524_288;
/** Room for a checkpoint of a full write-ahead log, and for the zeros that overwrite the largest record. */
const RESERVE_BYTES_MAX = 32 * 1_048_576;

/** Undefined if the file is missing or corrupt. */
export async function readWatermark(folder: string): Promise<Watermark | undefined> {
  const file = await unlessMissing(open(join(folder, WATERMARK_FILE), "r"));
  if (file === undefined) return undefined;
  const { buffer: bytes } = await file.read(Buffer.alloc(BYTES), 0, BYTES, 0).finally(() => file.close());
  if (bytes.readUInt32LE(CHECKSUM_AT) !== crc32(bytes, 0, 0, CHECKSUM_AT)) return undefined;
  return { number: bytes.readDoubleLE(0), hasTables: bytes[8] === 1, isSuspect: bytes[9] === 1 };
}

export class WatermarkFile {
  readonly #file: FileHandle;
  #size: number;

  static async open(folder: string): Promise<WatermarkFile> {
    const file = await open(join(folder, WATERMARK_FILE), constants.O_RDWR | constants.O_CREAT, PRIVATE_MODE);
    return new WatermarkFile(file, Math.max(BYTES, (await file.stat()).size));
  }

  private constructor(file: FileHandle, size: number) {
    this.#file = file;
    this.#size = size;
  }

  /** Writes synchronously, because copying 14 bytes to the page cache is faster than dispatching to the thread pool. */
  raise(watermark: Watermark): void {
    try {
      writeSync(this.#file.fd, encode(watermark), 0, BYTES, 0);
    } catch {
      // The previous watermark is still a valid lower bound.
    }
  }

  /** Writes and flushes the watermark. */
  async set(watermark: Watermark): Promise<void> {
    await writeAll(this.#file, encode(watermark), 0);
    await this.#file.datasync();
  }

  /** Grows the reserve with the data. If the disk has no room for all of it, takes what there is and rejects. */
  async fillReserve(dataBytes: number): Promise<void> {
    const wanted = Math.min(RESERVE_BYTES_MAX, RESERVE_STEP_BYTES * (1 + Math.round(dataBytes / RESERVE_STEP_BYTES)));
    while (this.#size < wanted) {
      // Zeros would take no space on a disk that compresses.
      const bytes = randomBytes(Math.min(RESERVE_STEP_BYTES, wanted - this.#size));
      const { bytesWritten } = await this.#file.write(bytes, 0, bytes.length, this.#size);
      this.#size += bytesWritten;
    }
  }

  async releaseReserve(): Promise<void> {
    this.#size = Math.min(this.#size, BLOCK_BYTES);
    await this.#file.truncate(this.#size);
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

function encode({ number, hasTables, isSuspect }: Watermark): Buffer {
  const bytes = Buffer.alloc(BYTES);
  bytes.writeDoubleLE(number, 0);
  bytes[8] = hasTables ? 1 : 0;
  bytes[9] = isSuspect ? 1 : 0;
  bytes.writeUInt32LE(crc32(bytes, 0, 0, CHECKSUM_AT), CHECKSUM_AT);
  return bytes;
}
