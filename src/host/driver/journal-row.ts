/**
 * The format of a journal entry (`Row`), which holds the writes of one commit. Its header (`head`) has the layout
 * `guard directory value* directory guard`.
 *
 * - directory: the JSON array `[store, key, length, ...]`, which the JavaScript engine writes and parses natively.
 * - guard: the length and the CRC-32 of the directory, four bytes each.
 *
 * The type `Entry` describes one write within a journal entry, not the journal entry itself.
 *
 * A large entry keeps its values in a separate payload (`body`), so that startup reads only headers, and payloads need
 * not stay in memory.
 *
 * Values have their own checksums, and the directory is stored twice. Corruption in one place therefore loses only the
 * values that it touches, and the node still learns their keys. Changing this format requires a new database version.
 */

import { crc32 } from "../../base/crc32.ts";
import { STORE_NAMES } from "./memory-storage.ts";
import type { StorageWrite, StoreName } from "./ports.ts";

const GUARD_BYTES = 8;
/** Added to the store's number in the directory if the value is in the payload. */
const IN_BODY = 16;
/** The length that marks a delete. */
export const REMOVED = -1;

/** The header or the payload of a journal entry. */
export interface Part {
  readonly number: number;
  /** Undefined for a payload that is only on disk. */
  bytes: Uint8Array | undefined;
}

/** One write in a journal entry, and the location of its value. */
export interface Entry {
  readonly store: StoreName;
  readonly key: string;
  part: Part;
  at: number;
  readonly length: number;
  /** The key is known to be absent from the underlying store. */
  isNew: boolean;
}

export interface Row {
  readonly head: Uint8Array;
  readonly body: Part;
  readonly bodyBytes: number;
  readonly entries: readonly Entry[];
}

type Directory = (string | number)[];

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function encodeRow(number: number, writes: readonly StorageWrite[], bodyFromBytes: number): Row {
  // Leaf sums stay in the header, because they are needed at every startup.
  const bytesOf = ({ store, value }: StorageWrite): number => (store === "leaves" ? 0 : (value?.length ?? 0));
  let bodyBytes = 0;
  for (const write of writes) bodyBytes += bytesOf(write);
  if (bodyBytes < bodyFromBytes) bodyBytes = 0;
  const directory: Directory = [];
  let headBytes = -bodyBytes;
  for (const write of writes) {
    const { store, key, value } = write;
    const where = bodyBytes > 0 && bytesOf(write) > 0 ? IN_BODY : 0;
    directory.push(where + STORE_NAMES.indexOf(store), key, value?.length ?? REMOVED);
    headBytes += value?.length ?? 0;
  }
  const text = encoder.encode(JSON.stringify(directory));
  const start = GUARD_BYTES + text.length;
  const head = new Uint8Array(2 * start + headBytes);
  const view = new DataView(head.buffer);
  view.setUint32(0, text.length);
  view.setUint32(4, crc32(text));
  head.copyWithin(-GUARD_BYTES, 0, GUARD_BYTES);
  head.set(text, GUARD_BYTES);
  head.set(text, start + headBytes);
  const row = rowOf(number, head, directory, start)!;
  if (bodyBytes > 0) row.body.bytes = new Uint8Array(bodyBytes);
  row.entries.forEach((entry, i) => {
    const { value, isNew = false } = writes[i]!;
    entry.isNew = isNew;
    if (value !== null) entry.part.bytes!.set(value, entry.at);
  });
  return row;
}

/** The result has no writes if both directories are corrupt, or if the header has lost bytes. */
export function decodeRow(number: number, head: Uint8Array): Row {
  const view = new DataView(head.buffer, head.byteOffset);
  for (const guard of head.length < GUARD_BYTES ? [] : [0, head.length - GUARD_BYTES]) {
    const start = GUARD_BYTES + view.getUint32(guard);
    const text = guard === 0 ? head.subarray(GUARD_BYTES, start) : head.subarray(-start, guard);
    // Reject an empty directory: an all-zero guard would be valid for it, because the CRC-32 of no bytes is 0.
    if (text.length === 0 || crc32(text) !== view.getUint32(guard + 4)) continue;
    const row = rowOf(number, head, JSON.parse(decoder.decode(text)) as Directory, start);
    if (row !== undefined) return row;
  }
  return { head, body: { number, bytes: undefined }, bodyBytes: 0, entries: [] };
}

function rowOf(number: number, head: Uint8Array, directory: Directory, start: number): Row | undefined {
  const ofHead: Part = { number, bytes: head };
  const body: Part = { number, bytes: undefined };
  const entries: Entry[] = [];
  let headBytes = start;
  let bodyBytes = 0;
  for (let i = 0; i < directory.length; i += 3) {
    const where = directory[i] as number;
    const length = directory[i + 2] as number;
    const isInBody = where >= IN_BODY;
    entries.push({
      store: STORE_NAMES[where % IN_BODY]!,
      key: directory[i + 1] as string,
      part: isInBody ? body : ofHead,
      at: isInBody ? bodyBytes : headBytes,
      length,
      isNew: false,
    });
    if (isInBody) bodyBytes += length;
    else headBytes += Math.max(0, length);
  }
  // If the length is wrong, values may have shifted and could be mistaken for the values of other keys.
  return headBytes + start === head.length ? { head, body, bodyBytes, entries } : undefined;
}
