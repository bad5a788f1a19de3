/**
 * Recovers the rows of a corrupt database. SQLite gives up at a damaged header, schema or inner page, so this module
 * reads the file itself (https://sqlite.org/fileformat.html): it visits every leaf page of a table, and keeps each row
 * whose checksum matches or differs by one bit. Freed pages are zeroed, so no deleted row is found.
 * SQLite's own `.recover` is part of its shell, and is not available in Node.
 */

import { closeSync, existsSync, fstatSync, openSync, readSync } from "node:fs";
import { crc32 } from "../../base/crc32.ts";
import type { StorageWrite } from "../../host/driver/ports.ts";
import type { DatabaseState } from "./database-thread.ts";
import type { Database } from "./database.ts";
import { correctedBytes } from "./flipped-bit.ts";
import type { WriteCheck } from "./lost-writes.ts";
import { STORES, decodeKey } from "./row-key.ts";

const PAGE_BYTES = 4_096;
const TABLE_LEAF = 13;
const WAL_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;
/** The most and the least of a row that its leaf holds. The rest is in a chain of overflow pages. */
const LOCAL_MAX = PAGE_BYTES - 35;
const LOCAL_MIN = Math.floor(((PAGE_BYTES - 12) * 32) / 255) - 23;
const ROW_BYTES_MAX = 256 * 1_048_576;
const BATCH = { rows: 4_096, bytes: 8 * 1_048_576 };

/** Copies the sound rows to `draft`. Resolves with the number of the commit that they add up to, if there is one. */
export async function salvageRows(path: string, draft: Database, check: WriteCheck): Promise<number | undefined> {
  const pages = new Pages(path);
  let state: DatabaseState | undefined;
  let batch: StorageWrite[] = [];
  let bytes = 0;
  try {
    for (const { key, value, isCorrected } of rowsOf(pages)) {
      if (key === "") state = orNothing(() => JSON.parse(value.toString()) as DatabaseState);
      const store = STORES[Number(key[0])];
      if (store === undefined) continue;
      const write = { store, key: decodeKey(key.slice(1)), value };
      // Wider corruption can produce the same checksum as a single flipped bit by chance, so verify the correction.
      if (isCorrected && check(write) === "unsound") continue;
      bytes += value.length;
      if (batch.push(write) < BATCH.rows && bytes < BATCH.bytes) continue;
      await draft.commit(batch);
      [batch, bytes] = [[], 0];
    }
  } finally {
    pages.close();
  }
  await draft.commit(batch);
  const totals = STORES.map((store) => draft.totalsOf(store));
  return JSON.stringify(totals) === JSON.stringify(state?.totals) ? state?.number : undefined;
}

/** The newest version of each page. The checksums of the write-ahead log are ignored, because rows have their own. */
class Pages {
  readonly #file: number | undefined;
  readonly #wal: number | undefined;
  /** The offsets of the pages that are in the write-ahead log. */
  readonly #frames = new Map<number, number>();
  readonly count: number;

  constructor(path: string) {
    [this.#file, this.#wal] = [path, `${path}-wal`].map((name) => (existsSync(name) ? openSync(name, "r") : undefined));
    const sizeOf = (file: number | undefined) => (file === undefined ? 0 : fstatSync(file).size);
    this.count = Math.ceil(sizeOf(this.#file) / PAGE_BYTES);
    // The log is reused from its start. The frames of the current round have the salt of the header or the first frame.
    const saltAt = (at: number) => bytesAt(this.#wal, at, 8);
    const salt = saltAt(16).equals(saltAt(WAL_HEADER_BYTES + FRAME_HEADER_BYTES + PAGE_BYTES + 8))
      ? saltAt(16)
      : saltAt(WAL_HEADER_BYTES + 8);
    const uncommitted: [number, number][] = [];
    const last = sizeOf(this.#wal) - FRAME_HEADER_BYTES - PAGE_BYTES;
    for (let at = WAL_HEADER_BYTES; at <= last; at += FRAME_HEADER_BYTES + PAGE_BYTES) {
      const header = bytesAt(this.#wal, at, FRAME_HEADER_BYTES);
      if (!header.subarray(8, 16).equals(salt)) continue;
      uncommitted.push([header.readUInt32BE(0), at + FRAME_HEADER_BYTES]);
      if (header.readUInt32BE(4) === 0) continue;
      for (const [page, offset] of uncommitted.splice(0)) this.#frames.set(page, offset);
      // A commit states the size of the database, which cannot exceed the pages that exist.
      this.count = Math.min(header.readUInt32BE(4), Math.ceil((sizeOf(this.#file) + at) / PAGE_BYTES) + 2);
    }
  }

  get(number: number): Buffer {
    const frame = this.#frames.get(number);
    if (frame !== undefined) return bytesAt(this.#wal, frame, PAGE_BYTES);
    return bytesAt(number > 0 ? this.#file : undefined, (number - 1) * PAGE_BYTES, PAGE_BYTES);
  }

  close(): void {
    for (const file of [this.#file, this.#wal]) if (file !== undefined) closeSync(file);
  }
}

/** What lies beyond the end of the file reads as zeros. */
function bytesAt(file: number | undefined, at: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  if (file !== undefined) readSync(file, bytes, 0, length, at);
  return bytes;
}

interface FoundRow {
  readonly key: string;
  readonly value: Buffer;
  readonly isCorrected: boolean;
}

function* rowsOf(pages: Pages): Generator<FoundRow> {
  // Page 1 holds the schema.
  for (let number = 2; number <= pages.count; number++) {
    const page = pages.get(number);
    if (page[0] !== TABLE_LEAF) continue;
    for (let cell = 0; cell < Math.min(page.readUInt16BE(3), PAGE_BYTES / 8); cell++) {
      const row = orNothing(() => rowOf(payloadOf(pages, page, page.readUInt16BE(8 + 2 * cell))));
      if (row !== undefined) yield row;
    }
  }
}

function payloadOf(pages: Pages, page: Buffer, cell: number): Buffer {
  const [length, rowIdAt] = varintAt(page, cell);
  const [, start] = varintAt(page, rowIdAt);
  if (length <= LOCAL_MAX) return page.subarray(start, start + length);
  if (length > ROW_BYTES_MAX) throw new RangeError("The row is too long.");
  const fitting = LOCAL_MIN + ((length - LOCAL_MIN) % (PAGE_BYTES - 4));
  const end = start + (fitting <= LOCAL_MAX ? fitting : LOCAL_MIN);
  const parts = [page.subarray(start, end)];
  for (let next = page.readUInt32BE(end), left = length - (end - start); left > 0; left -= PAGE_BYTES - 4) {
    if (next === 0 || next > pages.count) throw new RangeError("The chain is broken.");
    const overflow = pages.get(next);
    parts.push(overflow.subarray(4));
    next = overflow.readUInt32BE(0);
  }
  return Buffer.concat(parts, length);
}

/** A payload has the length of its header, the types of the checksum, the key and the value, and then those three. */
function rowOf(payload: Buffer): FoundRow | undefined {
  const [headerBytes, sumTypeAt] = varintAt(payload, 0);
  const [sumType, keyTypeAt] = varintAt(payload, sumTypeAt);
  const [keyType, valueTypeAt] = varintAt(payload, keyTypeAt);
  const keyBytes = (keyType - 13) / 2;
  const sumBytes = [0, 1, 2, 3, 4, 6][sumType] ?? 0;
  const sum = sumBytes === 0 ? sumType - 8 : payload.readUIntBE(headerBytes, sumBytes);
  const found = payload.subarray(headerBytes + sumBytes);
  // The checksum does not cover where the key ends.
  if (keyBytes < 0 || keyBytes + (varintAt(payload, valueTypeAt)[0] - 12) / 2 !== found.length) return undefined;
  const difference = crc32(found) ^ sum;
  const bytes = (difference & (difference - 1)) === 0 ? found : correctedBytes(found, sum);
  const isCorrected = difference !== 0;
  return bytes && { key: bytes.toString("utf8", 0, keyBytes), value: bytes.subarray(keyBytes), isCorrected };
}

function varintAt(bytes: Buffer, at: number): [value: number, end: number] {
  for (let value = 0; ;) {
    const byte = bytes.readUInt8(at++);
    value = 128 * value + (byte & 127);
    if (byte < 128) return [value, at];
  }
}

function orNothing<Value>(parse: () => Value): Value | undefined {
  try {
    return parse();
  } catch (error) {
    // The name also identifies a Buffer's error under Jest, where that comes from another realm.
    if (["RangeError", "SyntaxError"].includes((error as Error).name)) return undefined;
    throw error;
  }
}
