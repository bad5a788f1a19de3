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
  const { chunkBytes } = fieldsOf(row.write!.value!);
  const hashes = new Uint8Array(HASH_BYTES * file.count);
  await files.admit(file);
  for (let index = 0; index < file.count; index++) {
    const reading = blob.slice(index * chunkBytes, (index + 1) * chunkBytes).arrayBuffer();
    const data = await reading.catch(() => undefined);
    if (data === undefined) return undefined;
    const hash = await hashOf(data);
    const chunk = new Uint8Array(HASH_BYTES + data.byteLength);
    hashes.set(hash, index * HASH_BYTES);
    chunk.set(hash);
    chunk.set(new Uint8Array(data), HASH_BYTES);
    await files.put(file, index, chunk);
  }
  const digest = toHex(await hashOf(hashes));
  const completed = (json: Uint8Array) => utf8Encode(JSON.stringify({ ...fieldsOf(json), digest }));
  const { prefix, count, size, record } = row.file!;
  return {
    ...row,
    write: { ...row.write!, value: completed(row.write!.value!) },
    file: { prefix, count, size, record: { key: record!.key, value: completed(record!.value) } },
  };
}
