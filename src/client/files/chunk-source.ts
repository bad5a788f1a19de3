/** The Blob of one put: cuts it into chunks, a few at a time, and reports the put's progress. */

import { bytesEqual } from "../../base/bytes.ts";
import { callAside } from "../../host/driver/request-errors.ts";
import { type Bytes, HASH_BYTES, chunkOf, digestOf, hashOf } from "./chunks.ts";
import type { TransferOptions } from "./file-api.ts";
import type { FileBucket } from "./file-bucket.ts";
import { FileTooLargeError, UploadInterruptedError } from "./file-errors.ts";
import { CHUNKS_MAX, type Content, FILE_BYTES_MAX, chunkCount } from "./formats.ts";
import { forEachChunk } from "./transfer-slots.ts";

const CHUNK_BYTES = 256 * 1_024;
/** Leaves room in a guest's `valueBytes` for the hash and the seal. */
const OVERHEAD_BYTES = 128;

export class ChunkSource {
  readonly name: string;
  readonly size: number;
  readonly chunkBytes: number;
  readonly #bucket: FileBucket;
  readonly #blob: Blob;
  readonly #options: TransferOptions;
  readonly #hashes: Bytes;
  #reported: number | undefined;

  /** Throws if the file is too large. */
  constructor(bucket: FileBucket, name: string, blob: Blob, options: TransferOptions) {
    const valueBytes = bucket.host.guest()?.rights?.limits.valueBytes ?? Infinity;
    this.chunkBytes = Math.max(1, Math.min(CHUNK_BYTES, valueBytes - OVERHEAD_BYTES));
    const bytesMax = Math.min(FILE_BYTES_MAX, this.chunkBytes * CHUNKS_MAX);
    if (blob.size > bytesMax) {
      const advice = bytesMax < FILE_BYTES_MAX ? "Raise the role's `limits.valueBytes`." : "Split or compress it.";
      throw new FileTooLargeError(name, blob.size, bytesMax, advice);
    }
    this.name = name;
    this.size = blob.size;
    this.#bucket = bucket;
    this.#blob = blob;
    this.#options = options;
    this.#hashes = new Uint8Array(HASH_BYTES * chunkCount(this));
  }

  /** Reads the whole Blob for its digest, and hands each chunk to `save`. */
  async hash(save?: (index: number, chunk: Bytes) => Promise<void>): Promise<Content> {
    this.report(0);
    await forEachChunk(chunkCount(this), (index) =>
      this.#bucket.readSlots.run(async () => {
        this.#options.signal?.throwIfAborted();
        const data = await this.#slice(index);
        const hash = await hashOf(data);
        this.#hashes.set(hash, index * HASH_BYTES);
        await save?.(index, chunkOf(hash, data));
      }),
    );
    return { size: this.size, chunkBytes: this.chunkBytes, digest: await digestOf(this.#hashes) };
  }

  hashAt(index: number): Uint8Array {
    return this.#hashes.subarray(index * HASH_BYTES, (index + 1) * HASH_BYTES);
  }

  /** Reads a chunk again after `hash`. A file on disk may have been edited since. */
  async chunk(index: number): Promise<Bytes> {
    const data = await this.#slice(index);
    if (!bytesEqual(await hashOf(data), this.hashAt(index)))
      throw new UploadInterruptedError(this.name, "its content changed while it was being read");
    return chunkOf(this.hashAt(index), data);
  }

  report(loaded: number): void {
    const { onProgress, signal } = this.#options;
    if (loaded === this.#reported || signal?.aborted === true) return;
    this.#reported = loaded;
    callAside(() => onProgress?.({ loaded, total: this.size }));
  }

  async #slice(index: number): Promise<Bytes> {
    const start = index * this.chunkBytes;
    return new Uint8Array(await this.#blob.slice(start, start + this.chunkBytes).arrayBuffer());
  }
}
