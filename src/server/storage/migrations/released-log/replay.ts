/**
 * Reads a log, one entry at a time, and classifies its condition. This module never changes a file.
 *
 *   intact   all entries are intact, and they reach the watermark
 *   torn     a write beyond the watermark was interrupted, and was never acknowledged
 *   cut      the last write is incomplete, and it was or may have been acknowledged
 *   corrupt  anything else: a wrong checksum, entries out of sequence, or a log that ends far before its watermark
 *
 * Except in a salvage, the replay of a corrupt log stops at the first error.
 */

import { crc32 } from "../../../../base/crc32.ts";
import { StorageError } from "../../../../base/errors.ts";
import type { StorageWrite } from "../../../../host/driver/ports.ts";
import type { WriteCheck } from "../../lost-writes.ts";
import { HEADER_BYTES, LOG_START, type LogReader, decodeBody, decodeHeader } from "./format.ts";
import { salvageAt } from "./salvage.ts";
import type { Watermark } from "./watermark.ts";

/** After a power failure, sectors that were allocated but not written read as zeros. */
const UNWRITTEN = Buffer.alloc(16);

export interface Replay {
  condition: "intact" | "torn" | "cut" | "corrupt";
  /** A description of the problem that can follow the file name in a message, such as "is truncated". */
  fault: string;
  /** Whether acknowledged writes may be missing. */
  hasLost: boolean;
  /** The offset and the number of the next entry. */
  end: number;
  number: number;
  /** Undefined if no watermark applies to this file. */
  watermark: Watermark | undefined;
}

/** Passes the writes to `apply` in order. With `salvage`, that includes all that can be verified in a corrupt log. */
export async function replayLog(
  path: string,
  reader: LogReader,
  stored: Watermark | undefined,
  salvage: WriteCheck | undefined,
  apply: (writes: readonly StorageWrite[]) => Promise<void>,
): Promise<Replay> {
  const start = await reader.bytes(0, LOG_START.length);
  const first = reader.size < LOG_START.length ? undefined : await reader.entryAt(LOG_START.length);
  // A log with a watermark begins with an empty entry. When 0.1.0 or 0.2.0 compacts the log, it drops that entry
  // and leaves the stale watermark of the previous file behind.
  const isLegacy = first !== undefined && first.body.length > 0;
  const watermark = isLegacy ? undefined : stored;
  const replay: Replay = {
    condition: "intact",
    fault: "",
    hasLost: false,
    end: LOG_START.length,
    number: 0,
    watermark,
  };
  const found = (fault: string): void => {
    if (replay.condition !== "corrupt") Object.assign(replay, { condition: "corrupt", fault });
  };
  if (reader.size <= LOG_START.length) {
    found(`has no entries (${reader.size} bytes)`);
    return { ...replay, hasLost: true };
  }
  if (!start.equals(LOG_START)) {
    if (first === undefined && /^TABRING[2-9]/.test(start.toString("latin1")))
      throw new StorageError(
        `${path} is not a log that this version can read. Nothing was changed. Use the version that wrote it, or ` +
          "another folder.",
      );
    found("is corrupt in its first 8 bytes");
    if (salvage === undefined) return replay;
  }
  while (replay.end < reader.size) {
    const { end: offset, number } = replay;
    const entry = await reader.entryAt(offset);
    if (entry?.number === number >>> 0) {
      const writes = decodeBody(entry.body);
      if (writes === undefined)
        throw new StorageError(
          `${path} has an entry at byte ${offset} that is intact but cannot be decoded. Nothing was changed. Use the ` +
            "version that wrote it.",
        );
      await apply(writes);
      replay.end += HEADER_BYTES + entry.body.length;
      replay.number++;
      continue;
    }
    const tail = entry === undefined ? await classifyTail(reader, offset, number, watermark) : "corrupt";
    if (tail === "torn") return replay.condition === "corrupt" ? replay : { ...replay, condition: "torn" };
    if (tail === "cut" && salvage === undefined) return cut(replay, reader.size);
    const isShort = watermark !== undefined && reader.size < watermark.end;
    found(`is corrupt at byte ${offset} of ${reader.size}${isShort ? `, and had ${watermark.end} bytes` : ""}`);
    if (salvage === undefined) return replay;
    const salvaged = await salvageAt(reader, offset, number, salvage);
    await apply(salvaged.writes);
    replay.hasLost ||= !salvaged.isComplete;
    replay.end = salvaged.end;
    replay.number = salvaged.number;
  }
  if (watermark === undefined || reader.size >= watermark.end) return replay;
  if (replay.condition === "intact" && reader.size === watermark.lastStart) return cut(replay, reader.size);
  found(`is truncated: it has ${reader.size} of the ${watermark.end} bytes that were written`);
  return { ...replay, hasLost: true };
}

function cut(replay: Replay, size: number): Replay {
  return {
    ...replay,
    condition: "cut",
    fault: `ends at byte ${size}, before the end of its last write`,
    hasLost: true,
  };
}

/** Classifies the tail of the log that starts at `offset`, where no intact entry begins. */
async function classifyTail(
  reader: LogReader,
  offset: number,
  number: number,
  watermark: Watermark | undefined,
): Promise<"torn" | "cut" | "corrupt"> {
  const left = reader.size - offset;
  const header = decodeHeader(await reader.bytes(offset, HEADER_BYTES));
  const entryBytes = HEADER_BYTES + (header?.length ?? 0);
  // One entry is written at a time, so a crash cannot leave an intact entry after an incomplete one. The search skips
  // the body, whose values may contain anything.
  if ((await reader.intactEntryFrom(offset + entryBytes, number)) !== undefined) return "corrupt";
  const isIncomplete = left < entryBytes;
  if (watermark !== undefined && offset < watermark.end)
    return isIncomplete && offset === watermark.lastStart ? "cut" : "corrupt";
  const tail = await reader.bytes(offset, left);
  if (watermark === undefined)
    return number > 0 && (isIncomplete || tail.every((byte) => byte === 0)) ? "cut" : "corrupt";
  if (isIncomplete) return "torn";
  // The watermark may lag behind the log. A full-length entry without unwritten sectors was probably acknowledged.
  const isWritten =
    header === undefined
      ? left > HEADER_BYTES &&
        (tail.readUInt32LE(8) === left - HEADER_BYTES || tail.readUInt32LE(12) === crc32(tail, 0, HEADER_BYTES))
      : !tail.includes(UNWRITTEN);
  return isWritten ? "corrupt" : "torn";
}
