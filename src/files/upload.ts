/**
 * Stores the chunks of one file and commits its upload, after which the caller may write the manifest. The Blob is read
 * twice, a few chunks at a time: first for its digest, which identifies an interrupted upload of the same content.
 */

import { callAside } from "../driver/request-errors.ts";
import { bytesEqual } from "../base/bytes.ts";
import { type Bytes, type Chunks, HASH_BYTES, type Upload, digestOf, hashOf } from "./chunks.ts";
import type { Collector } from "./collector.ts";
import type { TransferOptions } from "./file-api.ts";
import { type FileBucket, codeOf, isAbsence } from "./file-bucket.ts";
import { FileTooLargeError, UploadInterruptedError } from "./file-errors.ts";
import { CHUNKS_MAX, type Content, FILE_BYTES_MAX, chunkCount } from "./formats.ts";
import { forEachChunk } from "./transfer-slots.ts";
import type { UploadRecords } from "./upload-records.ts";

const CHUNK_BYTES = 256 * 1_024;
/** Leaves room in a guest's `valueBytes` for the hash and the seal. */
const OVERHEAD_BYTES = 128;
/** Half of the outbox, so that files leave room for the application's other writes. */
const QUEUED_BYTES_MAX = 16 * 2 ** 20;
const ATTEMPTS_MAX = 4;

export interface UploadParts {
  readonly bucket: FileBucket;
  readonly chunks: Chunks;
  readonly records: UploadRecords;
  readonly collector: Collector;
  /** The bytes that puts in progress are adding to the outbox. */
  readonly queueing: Map<string, number>;
}

export interface Uploaded {
  readonly upload: Upload;
  readonly reached: boolean;
  readonly resumedBytes: number;
}

/** The sign that a light client has lost all its links, and has to continue in the outbox. */
const CUT_OFF = new Error("No node is reachable.");

export class FileUpload {
  readonly #parts: UploadParts;
  readonly #name: string;
  readonly #blob: Blob;
  readonly #options: TransferOptions;
  readonly #chunkBytes: number;
  readonly #hashes: Bytes;
  #loaded = 0;

  /** Throws if the file is too large. */
  constructor(parts: UploadParts, name: string, blob: Blob, options: TransferOptions) {
    const valueBytes = parts.bucket.host.guest()?.rights?.limits.valueBytes ?? Infinity;
    const chunkBytes = Math.max(1, Math.min(CHUNK_BYTES, valueBytes - OVERHEAD_BYTES));
    const bytesMax = Math.min(FILE_BYTES_MAX, chunkBytes * CHUNKS_MAX);
    if (blob.size > bytesMax) {
      const advice = bytesMax < FILE_BYTES_MAX ? "Raise the role's `limits.valueBytes`." : "Split or compress it.";
      throw new FileTooLargeError(name, blob.size, bytesMax, advice);
    }
    this.#parts = parts;
    this.#name = name;
    this.#blob = blob;
    this.#options = options;
    this.#chunkBytes = chunkBytes;
    this.#hashes = new Uint8Array(HASH_BYTES * chunkCount({ size: blob.size, chunkBytes }));
  }

  /** `hasOutbox` is asked once no node is reachable. `decide` throws if the put is cancelled, or makes it final. */
  async run(hasOutbox: () => Promise<boolean>, decide: () => void): Promise<Uploaded> {
    const { bucket, records, collector } = this.#parts;
    const { signal } = this.#options;
    const content = await this.#hash();
    const fresh = (): Upload => ({ ...content, name: this.#name, id: bucket.host.randomHex(16) });
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
      if (bucket.isCutOff && (await hasOutbox())) return this.#queue(fresh(), decide);
      const resumed = attempt === 1 ? await this.#interrupted(content) : undefined;
      const upload = resumed ?? fresh();
      try {
        if (resumed === undefined) await records.begin(upload, false, signal);
        const sent = await this.#send(upload, resumed !== undefined);
        decide();
        if (await records.commit(upload)) return sent;
        collector.discard(upload);
      } catch (error) {
        const isCutOff = error === CUT_OFF || (isAbsence(error) && bucket.isCutOff);
        if (isCutOff && content.size <= QUEUED_BYTES_MAX && (await hasOutbox())) continue;
        // The chunks are kept for a later put only if the network is to blame.
        if (signal?.aborted === true || !(isCutOff || isAbsence(error))) collector.discard(upload);
        throw error === CUT_OFF ? new UploadInterruptedError(this.#name, "no node is reachable") : error;
      }
    }
    throw new UploadInterruptedError(this.#name, "the reachable nodes kept changing, or others took the upload over");
  }

  async #hash(): Promise<Content> {
    const content = { size: this.#blob.size, chunkBytes: this.#chunkBytes };
    this.#report(0);
    await forEachChunk(chunkCount(content), (index) =>
      this.#parts.bucket.slots.run(async () => {
        this.#options.signal?.throwIfAborted();
        this.#hashes.set(await hashOf(await this.#slice(index)), index * HASH_BYTES);
      }),
    );
    return { ...content, digest: await digestOf(this.#hashes) };
  }

  async #slice(index: number): Promise<Bytes> {
    const start = index * this.#chunkBytes;
    return new Uint8Array(await this.#blob.slice(start, start + this.#chunkBytes).arrayBuffer());
  }

  #hashAt(index: number): Uint8Array {
    return this.#hashes.subarray(index * HASH_BYTES, (index + 1) * HASH_BYTES);
  }

  /** The stored form of a chunk. A file on disk may have been edited since it was hashed. */
  async #chunk(index: number): Promise<Uint8Array> {
    const data = await this.#slice(index);
    if (!bytesEqual(await hashOf(data), this.#hashAt(index)))
      throw new UploadInterruptedError(this.#name, "its content changed while it was being read");
    const chunk = new Uint8Array(HASH_BYTES + data.length);
    chunk.set(this.#hashAt(index));
    chunk.set(data, HASH_BYTES);
    return chunk;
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
        if (isFirst && found?.chunk && bytesEqual(found.chunk.subarray(0, HASH_BYTES), this.#hashAt(index))) {
          sent.resumedBytes += bytes;
          sent.reached &&= bucket.quorum("w").possible === bucket.quorum("w").wanted;
        } else if (!(await chunks.write(upload, index, await this.#chunk(index), found?.context))) sent.reached = false;
      };
      const failed = (error: unknown): never => {
        if (codeOf(error) !== "overloaded") [mayExist, isFirst] = [true, false];
        throw error;
      };
      await bucket.retrying(() => bucket.slots.run(send).catch(failed), signal);
    });
    return sent;
  }

  /** Nobody else knows this upload's id or can close it, so it needs no commit. */
  async #queue(upload: Upload, decide: () => void): Promise<Uploaded> {
    const { bucket, chunks, records, queueing } = this.#parts;
    const { signal } = this.#options;
    const waiting = await this.#queued();
    for (const [id, bytes] of queueing) waiting.set(id, bytes);
    const room = [...waiting.values()].reduce((left, bytes) => left - bytes, QUEUED_BYTES_MAX);
    if (upload.size > room) {
      const advice = "No node is reachable, and the outbox has no more room for files. Put it again when online.";
      throw new FileTooLargeError(this.#name, upload.size, Math.max(0, room), advice);
    }
    queueing.set(upload.id, upload.size);
    let started = 0;
    try {
      await records.begin(upload, true, signal);
      await this.#forEachChunk(upload, async (index) => {
        const queue = async () => chunks.queue(upload, index, await this.#chunk(index));
        started = Math.max(started, index + 1);
        await bucket.retrying(() => bucket.slots.run(queue), signal, 0);
      });
      decide();
      return { upload, reached: false, resumedBytes: 0 };
    } catch (error) {
      await forEachChunk(started, (index) => chunks.unqueue(upload, index).catch(() => undefined));
      await records.note(upload, () => ({ retiredAt: Math.round(bucket.host.wall()) }));
      throw error;
    } finally {
      queueing.delete(upload.id);
    }
  }

  /** The sizes of the uploads that may be in the outbox, by id. */
  async #queued(): Promise<Map<string, number>> {
    const { bucket, records } = this.#parts;
    const sizes = new Map<string, number>();
    if (bucket.store.unspread.current === 0) return sizes;
    // A guest may be allowed to list only its own folder.
    const folders = this.#name.split("/").map((_, i, parts) => parts.slice(0, i).join("/") + (i > 0 ? "/" : ""));
    const prefix = folders.find((folder) => bucket.store.can("list", `${bucket.name}/uploads/${folder}`));
    if (prefix === undefined) return sizes;
    for await (const { id, size, record, isLocal } of records.list(prefix, "keep", this.#options.signal))
      if (isLocal && record.witnesses.length === 0 && record.retiredAt === 0) sizes.set(id, size);
    return sizes;
  }

  async #forEachChunk(upload: Upload, work: (index: number, bytes: number) => Promise<void>): Promise<void> {
    if (this.#loaded > 0) this.#report((this.#loaded = 0));
    await forEachChunk(chunkCount(upload), async (index) => {
      const bytes = Math.min(upload.chunkBytes, upload.size - index * upload.chunkBytes);
      await work(index, bytes);
      this.#report((this.#loaded += bytes));
    });
  }

  #report(loaded: number): void {
    const { onProgress, signal } = this.#options;
    if (signal?.aborted !== true) callAside(() => onProgress?.({ loaded, total: this.#blob.size }));
  }
}
