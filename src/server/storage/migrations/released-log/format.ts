/**
 * The log in which releases 0.1.0 to 0.3.0 stored a server's data: `TABRING1`, followed by entries. All numbers are
 * little-endian.
 *
 *   entry   header, body
 *   header  `TBR1`, the entry's number, the length and the CRC-32 of the body, the CRC-32 of these 16 bytes
 *   body    for each write: its store, the lengths of its key and its value, the key in UTF-16, the value
 */

import type { FileHandle } from "node:fs/promises";
import { crc32 } from "node:zlib";
import { StorageError } from "../../../../base/errors.ts";
import type { StorageWrite } from "../../../../host/driver/ports.ts";

export const LOG_START = new TextEncoder().encode("TABRING1");
export const HEADER_BYTES = 20;

/** In the order of their numbers in the log. */
const STORE_NAMES = ["records", "hints", "meta", "leaves", "history"] as const;
const WRITE_HEADER_BYTES = 7;
const MAGIC = 0x31524254; // "TBR1"
const REMOVED = 0xffff_ffff;
const READ_CHUNK_BYTES = 1_048_576;

interface EntryHeader {
  readonly number: number;
  readonly length: number;
  readonly sum: number;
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
