/**
 * The watermark, `tabring.log.end`, records how much of the log has been flushed. A log that was truncated looks like
 * one whose last write was interrupted, so the log alone cannot tell whether acknowledged writes are missing.
 *
 * The watermark is updated after each flush of the log, but is not flushed with it. It is therefore exact after a
 * crash of the process, and a lower bound after a power failure.
 *
 * The rest of the file is a reserve of disk space, which a server gives up in order to start on a full disk.
 */

import { randomBytes } from "node:crypto";
import { constants, writeSync } from "node:fs";
import { open, readFile, type FileHandle } from "node:fs/promises";
import { crc32 } from "../../src/base/crc32.ts";
import { PRIVATE_MODE, unlessMissing, writeAll } from "./private-files.ts";

export interface Watermark {
  /** The offsets at which the last flushed entry begins and ends. */
  readonly lastStart: number;
  readonly end: number;
  /** Whether the log has ever held table data. If not, a salvage need not mark the tables as untrusted. */
  readonly hasTables: boolean;
}

const CHECKSUM_AT = 17;
const BYTES = CHECKSUM_AT + 4;
const BLOCK_BYTES = 4_096;
/** A start usually takes one block. */
const RESERVE_BYTES = 32 * BLOCK_BYTES;

/** Undefined if the file is missing or corrupt. */
export async function readWatermark(path: string): Promise<Watermark | undefined> {
  const bytes = await unlessMissing(readFile(path));
  if (bytes === undefined || bytes.length < BYTES) return undefined;
  if (bytes.readUInt32LE(CHECKSUM_AT) !== crc32(bytes, 0, 0, CHECKSUM_AT)) return undefined;
  return { lastStart: bytes.readDoubleLE(0), end: bytes.readDoubleLE(8), hasTables: bytes[16] === 1 };
}

export class WatermarkFile {
  readonly #file: FileHandle;

  static async open(path: string): Promise<WatermarkFile> {
    return new WatermarkFile(await open(path, constants.O_RDWR | constants.O_CREAT, PRIVATE_MODE));
  }

  private constructor(file: FileHandle) {
    this.#file = file;
  }

  /** Writes synchronously, because copying 21 bytes to the page cache is faster than dispatching to the thread pool. */
  raise(watermark: Watermark): void {
    try {
      writeSync(this.#file.fd, encode(watermark), 0, BYTES, 0);
    } catch {
      // The previous watermark is still a valid lower bound.
    }
  }

  /** Writes and flushes the watermark. Lowering the watermark must always be durable. */
  async set(watermark: Watermark): Promise<void> {
    await writeAll(this.#file, encode(watermark), 0);
    await this.#file.datasync();
  }

  /** Takes as much of the reserve as the disk has room for. Zeros would take none on a disk that compresses. */
  async fillReserve(): Promise<void> {
    const { size } = await this.#file.stat();
    if (size < RESERVE_BYTES) await writeAll(this.#file, randomBytes(RESERVE_BYTES - size), size).catch(() => {});
  }

  /** Frees the blocks for this many bytes. Returns false if the reserve is too small. */
  async release(bytes: number): Promise<boolean> {
    const blocks = Math.ceil((await this.#file.stat()).size / BLOCK_BYTES) - Math.ceil(bytes / BLOCK_BYTES);
    if (blocks > 0) await this.#file.truncate(blocks * BLOCK_BYTES);
    return blocks > 0;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

function encode({ lastStart, end, hasTables }: Watermark): Buffer {
  const bytes = Buffer.alloc(BYTES);
  bytes.writeDoubleLE(lastStart, 0);
  bytes.writeDoubleLE(end, 8);
  bytes[16] = hasTables ? 1 : 0;
  bytes.writeUInt32LE(crc32(bytes, 0, 0, CHECKSUM_AT), CHECKSUM_AT);
  return bytes;
}
