/**
 * Finishes a put whose page closed while it was reading the Blob. That page has left the Blob itself on the device, and
 * an outbox entry whose manifest and record lack the digest. `client/files/formats.ts` describes these formats, but any
 * tab has to do this, even one without `tabring/files`. Sealed files never get here, because a Blob is plaintext.
 */

import { toHex, utf8Decode, utf8Encode } from "../../base/bytes.ts";
import type { DeviceFile, DeviceFiles } from "./device-files.ts";
import type { Row } from "./outbox-row.ts";

const HASH_BYTES = 32;

const hashOf = async (bytes: BufferSource) => new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));
const fieldsOf = (json: Uint8Array) => JSON.parse(utf8Decode(json)!) as { readonly chunkBytes: number };

/** Saves the Blob's chunks, and returns the complete entry. Undefined if the Blob is lost. */
export async function cutFile(files: DeviceFiles, file: DeviceFile, row: Row): Promise<Row | undefined> {
  const blob = await files.blobOf(file);
  if (blob === undefined) return undefined;
  await files.admit(file);
  return completedRow(row, blob, (index, chunk) => files.put(file, index, chunk));
}

/** A chunk of the entry's file in its stored form. Undefined if the Blob cannot be read. */
export async function chunkOf(row: Row, blob: Blob, index: number): Promise<Uint8Array | undefined> {
  const { chunkBytes } = fieldsOf(row.write!.value!);
  const reading = blob.slice(index * chunkBytes, (index + 1) * chunkBytes).arrayBuffer();
  const data = await reading.catch(() => undefined);
  if (data === undefined) return undefined;
  const chunk = new Uint8Array(HASH_BYTES + data.byteLength);
  chunk.set(await hashOf(data));
  chunk.set(new Uint8Array(data), HASH_BYTES);
  return chunk;
}

/** The entry with the digest of its chunks. Undefined if the Blob cannot be read. */
export async function completedRow(
  row: Row,
  blob: Blob,
  onChunk?: (index: number, chunk: Uint8Array) => Promise<void>,
): Promise<Row | undefined> {
  const { prefix, count, size, record } = row.file!;
  const hashes = new Uint8Array(HASH_BYTES * count);
  for (let index = 0; index < count; index++) {
    const chunk = await chunkOf(row, blob, index);
    if (chunk === undefined) return undefined;
    hashes.set(chunk.subarray(0, HASH_BYTES), index * HASH_BYTES);
    await onChunk?.(index, chunk);
  }
  const digest = toHex(await hashOf(hashes));
  const completed = (json: Uint8Array) => utf8Encode(JSON.stringify({ ...fieldsOf(json), digest }));
  return {
    ...row,
    write: { ...row.write!, value: completed(row.write!.value!) },
    file: { prefix, count, size, record: { key: record!.key, value: completed(record!.value) } },
  };
}
