/**
 * The on-disk format of the server's log: `TABRING1`, followed by entries. All numbers are little-endian.
 *
 *   entry   header, body
 *   header  `TBR1`, the entry's number, the length and the CRC-32 of the body, the CRC-32 of these 16 bytes
 *   body    for each write: its store, the lengths of its key and its value, the key in UTF-16, the value
 *
 * Every release reads this format, so a data folder remains usable after a downgrade.
 */

import type { FileHandle } from "node:fs/promises";
import { crc32 } from "node:zlib";
import { StorageError } from "../../src/base/errors.ts";
import { STORE_NAMES } from "../../src/driver/memory-storage.ts";
import type { StorageWrite } from "../../src/driver/ports.ts";

export const LOG_START = new TextEncoder().encode("TABRING1");
export const HEADER_BYTES = 20;
/** The overhead of each write, in addition to its key and value. */
export const WRITE_HEADER_BYTES = 7;

const MAGIC = 0x31524254; // "TBR1"
const REMOVED = 0xffff_ffff;
const READ_CHUNK_BYTES = 1_048_576;

export interface EntryHeader {
  readonly number: number;
  readonly length: number;
  readonly sum: number;
}

export function encodeEntry(number: number, writes: readonly StorageWrite[]): Uint8Array {
  let length = 0;
  for (const { key, value } of writes) length += WRITE_HEADER_BYTES + 2 * key.length + (value?.length ?? 0);
  const entry = new Uint8Array(HEADER_BYTES + length);
  const view = new DataView(entry.buffer);
  let at = HEADER_BYTES;
  for (const { store, key, value } of writes) {
    view.setUint8(at, STORE_NAMES.indexOf(store));
    view.setUint16(at + 1, key.length, true);
    view.setUint32(at + 3, value === null ? REMOVED : value.length, true);
    at += WRITE_HEADER_BYTES;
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

/** Undefined if the header is incomplete or its checksum does not match. */
export function decodeHeader(bytes: Buffer): EntryHeader | undefined {
  if (bytes.length < HEADER_BYTES || bytes.readUInt32LE(0) !== MAGIC) return undefined;
  if (bytes.readUInt32LE(16) !== crc32(bytes.subarray(0, 16))) return undefined;
  return { number: bytes.readUInt32LE(4), length: bytes.readUInt32LE(8), sum: bytes.readUInt32LE(12) };
}

/** Decodes the write at offset `at` without copying its value. Returns undefined if it is malformed. */
export function decodeWrite(body: Buffer, at: number): { write: StorageWrite; end: number } | undefined {
  const keyAt = at + WRITE_HEADER_BYTES;
  const store = STORE_NAMES[body[at]!];
  if (store === undefined || keyAt > body.length) return undefined;
  const valueAt = keyAt + 2 * body.readUInt16LE(at + 1);
  const valueLength = body.readUInt32LE(at + 3);
  const end = valueAt + (valueLength === REMOVED ? 0 : valueLength);
  if (end > body.length) return undefined;
  const value = valueLength === REMOVED ? null : body.subarray(valueAt, end);
  return { write: { store, key: body.toString("utf16le", keyAt, valueAt), value }, end };
}

/** Decodes all writes of an entry's body and copies their values. Returns undefined if the body is malformed. */
export function decodeBody(body: Buffer): StorageWrite[] | undefined {
  const writes: StorageWrite[] = [];
  for (let at = 0; at < body.length;) {
    const found = decodeWrite(body, at);
    if (found === undefined) return undefined;
    writes.push(copyOfWrite(found.write));
    at = found.end;
  }
  return writes;
}

export function copyOfWrite({ store, key, value }: StorageWrite): StorageWrite {
  return { store, key, value: value && new Uint8Array(value) };
}

/** Reads a log through one buffer, which grows to the largest requested range at most. */
export class LogReader {
  readonly size: number;
  readonly #file: FileHandle;
  #buffer = Buffer.alloc(0);
  #start = 0;

  constructor(file: FileHandle, size: number) {
    this.#file = file;
    this.size = size;
  }

  /** The entry at `offset`, if it is complete and both of its checksums match. */
  async entryAt(offset: number): Promise<{ number: number; body: Buffer } | undefined> {
    const header = decodeHeader(await this.bytes(offset, HEADER_BYTES));
    if (header === undefined || offset + HEADER_BYTES + header.length > this.size) return undefined;
    const body = await this.bytes(offset + HEADER_BYTES, header.length);
    return crc32(body) === header.sum ? { number: header.number, body } : undefined;
  }

  /** The offset of the first intact entry at or after `offset` that has this number or a higher one. */
  async intactEntryFrom(offset: number, number: number): Promise<number | undefined> {
    for (let at = offset; at + HEADER_BYTES <= this.size; at++) {
      const window = await this.bytes(at, READ_CHUNK_BYTES / 16);
      const found = window.indexOf("TBR1", 0, "latin1");
      if (found < 0) {
        at += window.length - 4;
        continue;
      }
      at += found;
      if (((await this.entryAt(at))?.number ?? -1) >= number) return at;
    }
    return undefined;
  }

  /** Returns a view of this byte range, which is shorter than requested if the file ends first. */
  async bytes(offset: number, wanted: number): Promise<Buffer> {
    const length = Math.min(wanted, this.size - offset);
    if (offset < this.#start || offset + length > this.#start + this.#buffer.length) {
      const buffer = Buffer.alloc(Math.min(Math.max(length, READ_CHUNK_BYTES), this.size - offset));
      for (let filled = 0; filled < buffer.length;) {
        const { bytesRead } = await this.#file.read(buffer, filled, buffer.length - filled, offset + filled);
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
