/** Downloads the chunks of one manifest, and verifies each of them and their order. */

import { callAside } from "../../host/driver/request-errors.ts";
import { type Chunks, type Found, HASH_BYTES, type Upload, digestOf } from "./chunks.ts";
import type { TransferOptions } from "./file-api.ts";
import { type FileBucket, codeOf } from "./file-bucket.ts";
import { CorruptChunkError, MissingChunkError } from "./file-errors.ts";
import { type Manifest, chunkCount } from "./formats.ts";
import type { LocalChunks } from "./local-chunks.ts";
import { forEachChunk } from "./transfer-slots.ts";

/** How long to wait for a chunk that no node has. Its writer's outbox or a hint may be about to deliver it. */
const MISSING_MS = 5_000;
const MISSING_PAUSE_MS = 500;

/**
 * Returns the content as one Blob per chunk, because a browser keeps a Blob outside the page's memory. Without `local`,
 * the device's own copy is neither used nor made.
 */
export async function download(
  bucket: FileBucket,
  chunks: Chunks,
  name: string,
  manifest: Manifest,
  { onProgress, signal }: TransferOptions,
  local?: LocalChunks,
): Promise<Blob[]> {
  const upload: Upload = { ...manifest, name };
  const count = chunkCount(upload);
  const hashes = new Uint8Array(count * HASH_BYTES);
  const parts: Blob[] = [];
  let loaded = 0;
  const report = () => {
    if (signal?.aborted !== true) callAside(() => onProgress?.({ loaded, total: upload.size }));
  };
  const read = async (index: number): Promise<Found> => {
    signal?.throwIfAborted();
    return bucket.isCutOff && !bucket.host.over.aborted ? NOTHING : chunks.read(upload, index, signal);
  };
  const readAnywhere = async (index: number): Promise<Found> => {
    const own = await local?.read(index);
    if (own !== undefined) return { chunk: own, isCorrupt: false };
    const found = await read(index);
    if (found.chunk !== undefined) await local?.cache(index, found.chunk);
    return found;
  };
  report();
  await forEachChunk(count, async (index) => {
    for (let endsAt: number | undefined; ; await bucket.pause(MISSING_PAUSE_MS, signal)) {
      const reading = bucket.retrying(() => bucket.slots.run(() => readAnywhere(index)), signal, 0);
      const { chunk, isCorrupt } = await reading.catch(unlessQuorum);
      const size = Math.min(upload.chunkBytes, upload.size - index * upload.chunkBytes);
      if (isCorrupt || (chunk && chunk.length !== HASH_BYTES + size)) throw new CorruptChunkError(name, index);
      if (chunk !== undefined) {
        hashes.set(chunk.subarray(0, HASH_BYTES), index * HASH_BYTES);
        parts[index] = new Blob([chunk.subarray(HASH_BYTES)]);
        loaded += size;
        return report();
      }
      const now = bucket.host.silence().now();
      if (now >= (endsAt ??= now + MISSING_MS)) throw new MissingChunkError(name, index);
    }
  });
  if ((await digestOf(hashes)) !== upload.digest) throw new CorruptChunkError(name, undefined);
  return parts;
}

const NOTHING: Found = { chunk: undefined, isCorrupt: false };

function unlessQuorum(error: unknown): Found {
  if (codeOf(error) !== "quorum") throw error;
  return NOTHING;
}
