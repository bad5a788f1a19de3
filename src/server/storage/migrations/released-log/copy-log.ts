/**
 * Copies the current values of a log to a new database. It only reads the folder, which a server may be using.
 *
 * SQLite can leave traces of a deleted value in the unused part of a page, so such values must never reach it. A first
 * pass over the log therefore finds the last write of each key, and a second one copies these writes.
 *
 * Memory holds one batch, the largest entry or corrupt part of the log, and the keys that were written more than once
 * since the log's last compaction.
 */

import { type FileHandle, open, stat } from "node:fs/promises";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { StorageError } from "../../../../base/errors.ts";
import type { StorageWrite } from "../../../../host/driver/ports.ts";
import type { Database } from "../../database.ts";
import type { WriteCheck } from "../../lost-writes.ts";
import { LOG_FILE, unlessMissing } from "../../private-files.ts";
import { LogReader } from "./format.ts";
import { type Replay, replayLog } from "./replay.ts";
import { readWatermark } from "./watermark.ts";

const BATCH_WRITES = 16_384;
const BATCH_BYTES = 4 * 1_048_576;
/** The size of the filter of keys that have been seen. A collision only makes the first pass remember one more key. */
const FILTER_BYTES = 16 * 1_048_576;
/** An attempt fails only if a running server ends a compaction between two system calls. */
const ATTEMPTS_MAX = 10;

interface CopyOptions {
  /** Without it, nothing is copied from a corrupt log. */
  readonly salvage?: WriteCheck | undefined;
  readonly signal?: AbortSignal | undefined;
}

export async function copyLog(folder: string, draft: Database, options: CopyOptions): Promise<Replay> {
  const path = join(folder, LOG_FILE);
  const { file, watermark } = await openWithWatermark(path);
  if (file === undefined) {
    const fault = "is missing, but this folder previously had a log";
    return { condition: "corrupt", fault, hasLost: true, end: 0, number: 0, watermark };
  }
  try {
    // The size is read after the watermark, so it cannot be below it. A write in progress counts as a torn tail.
    const reader = new LogReader(file, (await file.stat()).size);
    const seen = new Uint8Array(FILTER_BYTES);
    const lastWrites = new Map<string, number>();
    let count = 0;
    const first = await replayLog(path, reader, watermark, options.salvage, async (writes) => {
      options.signal?.throwIfAborted();
      for (const { store, key } of writes) {
        const slot = crc32(key) % FILTER_BYTES;
        if (seen[slot] === 1) lastWrites.set(`${store} ${key}`, count);
        seen[slot] = 1;
        count++;
      }
    });
    if (first.condition === "corrupt" && options.salvage === undefined) return first;

    let batch: StorageWrite[] = [];
    let [index, bytes] = [0, 0];
    const second = await replayLog(path, reader, watermark, options.salvage, async (writes) => {
      options.signal?.throwIfAborted();
      for (const write of writes) {
        const isLast = (lastWrites.get(`${write.store} ${write.key}`) ?? index) === index;
        index++;
        if (!isLast || write.value === null) continue;
        bytes += write.value.length;
        if (batch.push(write) < BATCH_WRITES && bytes < BATCH_BYTES) continue;
        await draft.commit(batch);
        [batch, bytes] = [[], 0];
      }
    });
    if (index !== count || second.end !== first.end)
      throw new StorageError(`${path} changed while it was read. Nothing was changed. Stop its server, and try again.`);
    await draft.commit(batch);
    return first;
  } finally {
    await file.close();
  }
}

/** A compaction replaces the log, so the watermark describes the open file only if that file is still in place. */
async function openWithWatermark(path: string): Promise<{ file?: FileHandle; watermark: Replay["watermark"] }> {
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
    const file = await unlessMissing(open(path, "r"));
    let isKept = false;
    try {
      const watermark = await readWatermark(`${path}.end`);
      if (file === undefined) return { watermark };
      isKept = (await file.stat({ bigint: true })).ino === (await stat(path, { bigint: true })).ino;
      if (isKept) return { file, watermark };
    } finally {
      if (!isKept) await file?.close();
    }
  }
  throw new StorageError(`${path} keeps being replaced by its server. Nothing was changed. Try again.`);
}
