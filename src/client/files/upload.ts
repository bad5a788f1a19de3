/**
 * Stores the chunks of one file and commits its upload, after which the caller may write the manifest. This is the way
 * of a file that the device cannot keep; the others go through the outbox. The Blob is read twice, a few chunks at a
 * time: first for its digest, which identifies an interrupted upload of the same content.
 */

import { bytesEqual } from "../../base/bytes.ts";
import type { ChunkSource } from "./chunk-source.ts";
import { type Chunks, HASH_BYTES, type Upload } from "./chunks.ts";
import type { Collector } from "./collector.ts";
import type { TransferOptions } from "./file-api.ts";
import { type FileBucket, codeOf, isAbsence } from "./file-bucket.ts";
import { UploadInterruptedError } from "./file-errors.ts";
import { type Content, chunkCount } from "./formats.ts";
import { forEachChunk } from "./transfer-slots.ts";
import type { UploadRecords } from "./upload-records.ts";

const ATTEMPTS_MAX = 4;

export interface UploadParts {
  readonly bucket: FileBucket;
  readonly chunks: Chunks;
  readonly records: UploadRecords;
  readonly collector: Collector;
}

export interface Uploaded {
  readonly upload: Upload;
  readonly reached: boolean;
  readonly resumedBytes: number;
}

/** The sign that a light client has lost all its links. */
const CUT_OFF = new Error("No node is reachable.");

export class FileUpload {
  readonly #parts: UploadParts;
  readonly #name: string;
  readonly #source: ChunkSource;
  readonly #options: TransferOptions;
  #loaded = 0;

  constructor(parts: UploadParts, source: ChunkSource, options: TransferOptions) {
    this.#parts = parts;
    this.#name = source.name;
    this.#source = source;
    this.#options = options;
  }

  /** `decide` throws if the put is cancelled, or makes it final. */
  async run(decide: () => void): Promise<Uploaded> {
    const { bucket, records, collector } = this.#parts;
    const { signal } = this.#options;
    const content = await this.#source.hash();
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
      const resumed = attempt === 1 ? await this.#interrupted(content) : undefined;
      const upload = resumed ?? { ...content, name: this.#name, id: bucket.host.randomHex(16) };
      try {
        if (resumed === undefined) await records.begin(upload, signal);
        const sent = await this.#send(upload, resumed !== undefined);
        decide();
        if (await records.commit(upload)) return sent;
        collector.discard(upload);
      } catch (error) {
        // The chunks are kept for a later put only if the network is to blame.
        if (signal?.aborted === true || !(error === CUT_OFF || isAbsence(error))) collector.discard(upload);
        throw error === CUT_OFF ? new UploadInterruptedError(this.#name, "no node is reachable") : error;
      }
    }
    throw new UploadInterruptedError(this.#name, "the reachable nodes kept changing, or others took the upload over");
  }

  async #interrupted({ digest, chunkBytes, size }: Content): Promise<Upload | undefined> {
    const { records } = this.#parts;
    // Looking costs a list, which is more than a small file saves.
    if (size <= chunkBytes) return undefined;
    try {
      for await (const other of records.list(`${this.#name}/`, "keep", this.#options.signal)) {
        const isSame = other.name === this.#name && other.digest === digest && other.chunkBytes === chunkBytes;
        if (isSame && other.size === size && records.isResumable(other)) return other;
      }
    } catch {
      // Starting over is always correct, and reports any error that persists.
    }
    return undefined;
  }

  async #send(upload: Upload, isResumed: boolean): Promise<Uploaded> {
    const { bucket, chunks } = this.#parts;
    const { signal } = this.#options;
    const sent = { upload, reached: true, resumedBytes: 0 };
    await this.#forEachChunk(upload, async (index, bytes) => {
      let mayExist = isResumed;
      let isFirst = true;
      const send = async (): Promise<void> => {
        signal?.throwIfAborted();
        if (!isFirst && bucket.isCutOff && !bucket.host.over.aborted) throw CUT_OFF;
        const found = mayExist ? await chunks.read(upload, index, signal) : undefined;
        // After a failed write, a copy proves no quorum, so it is written again. The context avoids a second sibling.
        if (isFirst && found?.chunk && bytesEqual(found.chunk.subarray(0, HASH_BYTES), this.#source.hashAt(index))) {
          sent.resumedBytes += bytes;
          sent.reached &&= bucket.quorum("w").possible === bucket.quorum("w").wanted;
        } else if (!(await chunks.write(upload, index, await this.#source.chunk(index), found?.context)))
          sent.reached = false;
      };
      const failed = (error: unknown): never => {
        if (codeOf(error) !== "overloaded") [mayExist, isFirst] = [true, false];
        throw error;
      };
      await bucket.retrying(() => bucket.slots.run(send).catch(failed), signal);
    });
    return sent;
  }

  async #forEachChunk(upload: Upload, work: (index: number, bytes: number) => Promise<void>): Promise<void> {
    if (this.#loaded > 0) this.#source.report((this.#loaded = 0));
    await forEachChunk(chunkCount(upload), async (index) => {
      const bytes = Math.min(upload.chunkBytes, upload.size - index * upload.chunkBytes);
      await work(index, bytes);
      this.#source.report((this.#loaded += bytes));
    });
  }
}
