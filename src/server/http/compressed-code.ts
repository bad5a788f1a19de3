/**
 * Keeps scripts and styles in memory at Brotli's highest quality. They are then a tenth smaller than when compressed
 * for each response, and take no time to compress. That quality needs about 2 s per megabyte, so no request waits for
 * it: the first request for a file queues the work, and gets the file from `send-file.ts` as usual.
 *
 * Limits: FILES_MAX files of together BYTES_MAX bytes, before compression. Further files are not kept.
 */

import { readFile } from "node:fs/promises";
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";
import { brotliCompress } from "node:zlib";

const FILES_MAX = 1_000;
const BYTES_MAX = 32 * 1_048_576;
const FILE_BYTES_MAX = 2 * 1_048_576;
/** Only files unused for this long make room. Otherwise a site beyond the limits would be compressed without end. */
const UNUSED_MS = 86_400_000;

interface Entry {
  /** The entity tag that the file had before it was read. */
  readonly tag: string;
  readonly size: number;
  usedAt: number;
  body?: Buffer;
}

const entries = new Map<string, Entry>();
/** One file at a time, because the data folder's writes need the same few threads. */
let queue = Promise.resolve();

/** Returns the compressed content of this version of the file, or undefined if it is not ready. */
export function compressedCode(path: string, tag: string, size: number): Buffer | undefined {
  const [known, now] = [entries.get(path), performance.now()];
  if (known?.tag === tag) {
    known.usedAt = now;
    return known.body;
  }
  entries.delete(path);
  if (size > FILE_BYTES_MAX) return undefined;
  for (const [other, { usedAt }] of entries) if (now - usedAt > UNUSED_MS) entries.delete(other);
  const bytes = [...entries.values()].reduce((sum, entry) => sum + entry.size, size);
  if (entries.size >= FILES_MAX || bytes > BYTES_MAX) return undefined;
  const entry: Entry = { tag, size, usedAt: now };
  entries.set(path, entry);
  queue = queue.then(() => fill(path, entry));
  return undefined;
}

async function fill(path: string, entry: Entry): Promise<void> {
  // The queue must not keep a process alive whose server has closed.
  await pause(0, undefined, { ref: false });
  try {
    if (entries.get(path) === entry) entry.body = await promisify(brotliCompress)(await readFile(path));
  } catch {
    // The next request reports a file that cannot be read, or queues it again.
    if (entries.get(path) === entry) entries.delete(path);
  }
}
