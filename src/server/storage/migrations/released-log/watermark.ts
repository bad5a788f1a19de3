/**
 * The watermark, `tabring.log.end`, in which 0.3.0 recorded how much of its log had been flushed. A truncated log looks
 * like one whose last write was interrupted, so the log alone cannot tell whether acknowledged writes are missing. The
 * watermark is exact after a crash of the process, and a lower bound after a power failure.
 */

import { readFile } from "node:fs/promises";
import { crc32 } from "node:zlib";
import { unlessMissing } from "../../private-files.ts";

export interface Watermark {
  /** The offsets at which the last flushed entry begins and ends. */
  readonly lastStart: number;
  readonly end: number;
  /** Whether the log has ever held table data. If not, a salvage need not mark the tables as untrusted. */
  readonly hasTables: boolean;
}

const CHECKSUM_AT = 17;

/** Undefined if the file is missing or corrupt. */
export async function readWatermark(path: string): Promise<Watermark | undefined> {
  const bytes = await unlessMissing(readFile(path));
  if (bytes === undefined || bytes.length < CHECKSUM_AT + 4) return undefined;
  if (bytes.readUInt32LE(CHECKSUM_AT) !== crc32(bytes.subarray(0, CHECKSUM_AT))) return undefined;
  return { lastStart: bytes.readDoubleLE(0), end: bytes.readDoubleLE(8), hasTables: bytes[16] === 1 };
}
