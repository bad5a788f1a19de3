/**
 * A row of the journal holds the writes of one commit: `guard directory value* directory guard`.
 *
 * - directory: the JSON array `[store, key, length, ...]`, which the engine writes and parses natively.
 * - guard: the length and the CRC-32 of the directory, four bytes each.
 *
 * Values have checksums of their own, and the directory is there twice. So damage in one place costs only the values
 * that it touches, and the node learns their keys. Another format needs another version of the database.
 */

import { crc32 } from "../base/crc32.ts";
import { STORE_NAMES } from "./memory-storage.ts";
import type { StorageWrite, StoreName } from "./ports.ts";

const GUARD_BYTES = 8;
/** The length of a removal. */
export const REMOVED = -1;

/** A write, and where its value lies in its row. */
export interface Entry {
  readonly store: StoreName;
  readonly key: string;
  readonly row: Uint8Array;
  readonly at: number;
  readonly length: number;
  /** The store behind the journal is known not to have the key. */
  isNew: boolean;
}

type Directory = (string | number)[];

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function encodeRow(writes: readonly StorageWrite[]): { row: Uint8Array; entries: Entry[] } {
  const directory: Directory = [];
  let valueBytes = 0;
  for (const { store, key, value } of writes) {
    directory.push(STORE_NAMES.indexOf(store), key, value?.length ?? REMOVED);
    valueBytes += value?.length ?? 0;
  }
  const text = encoder.encode(JSON.stringify(directory));
  let at = GUARD_BYTES + text.length;
  const row = new Uint8Array(2 * at + valueBytes);
  const view = new DataView(row.buffer);
  view.setUint32(0, text.length);
  view.setUint32(4, crc32(text));
  row.copyWithin(-GUARD_BYTES, 0, GUARD_BYTES);
  row.set(text, GUARD_BYTES);
  row.set(text, at + valueBytes);
  const entries: Entry[] = [];
  for (const { store, key, value, isNew = false } of writes) {
    entries.push({ store, key, row, at, length: value?.length ?? REMOVED, isNew });
    if (value === null) continue;
    row.set(value, at);
    at += value.length;
  }
  return { row, entries };
}

/** No entries if both directories are damaged, or if the row has lost bytes. */
export function decodeRow(row: Uint8Array): Entry[] {
  if (row.length < GUARD_BYTES) return [];
  const view = new DataView(row.buffer, row.byteOffset);
  for (const guard of [0, row.length - GUARD_BYTES]) {
    const start = GUARD_BYTES + view.getUint32(guard);
    const text = guard === 0 ? row.subarray(GUARD_BYTES, start) : row.subarray(-start, guard);
    // Zeros would pass as the checksum of nothing.
    if (text.length === 0 || crc32(text) !== view.getUint32(guard + 4)) continue;
    const directory = JSON.parse(decoder.decode(text)) as Directory;
    const entries: Entry[] = [];
    let at = start;
    for (let i = 0; i < directory.length; i += 3) {
      const store = STORE_NAMES[directory[i] as number]!;
      const length = directory[i + 2] as number;
      entries.push({ store, key: directory[i + 1] as string, row, at, length, isNew: false });
      at += Math.max(0, length);
    }
    // Values that have moved could pass as those of other keys.
    if (at + start === row.length) return entries;
  }
  return [];
}

/** A copy of the value; undefined for a removal. */
export function valueOf({ row, at, length }: Entry): Uint8Array | undefined {
  return length === REMOVED ? undefined : row.slice(at, at + length);
}
