/** Hashes, writes, reads and removes single chunks. */

import { sha256 } from "@noble/hashes/sha2.js";
import type { Bucket, Context } from "../api.ts";
import { bytesEqual, toHex } from "../../base/bytes.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { type FileBucket, codeOf } from "./file-bucket.ts";
import { type Content, chunkCount } from "./formats.ts";
import { forEachChunk } from "./transfer-slots.ts";

export const HASH_BYTES = 32;
/** Up to this size, hashing takes less time than a busy page needs to get to the result of `crypto.subtle`. */
const SYNC_BYTES_MAX = 16_384;

export type Bytes = Uint8Array<ArrayBuffer>;

/** One upload of one name. */
export interface Upload extends Content {
  readonly name: string;
  readonly id: string;
}

/** What a read found. `chunk` is a value that matches its own hash, if there is one. */
export interface Found {
  readonly chunk: Bytes | undefined;
  readonly isCorrupt: boolean;
  readonly context?: Context;
}

export async function hashOf(bytes: Bytes): Promise<Uint8Array> {
  // Pages on plain HTTP have no `crypto.subtle`, which is several times faster.
  const subtle = (globalThis.crypto as Partial<Crypto> | undefined)?.subtle;
  return subtle === undefined || bytes.length <= SYNC_BYTES_MAX
    ? sha256(bytes)
    : new Uint8Array(await subtle.digest("SHA-256", bytes));
}

export async function digestOf(hashes: Bytes): Promise<string> {
  return toHex(await hashOf(hashes));
}

/** Whether a chunk matches the hash that it starts with. */
export async function isIntact(chunk: Bytes): Promise<boolean> {
  return bytesEqual(await hashOf(chunk.subarray(HASH_BYTES)), chunk.subarray(0, HASH_BYTES));
}

export function chunkOf(hash: Uint8Array, data: Uint8Array): Bytes {
  const chunk = new Uint8Array(HASH_BYTES + data.length);
  chunk.set(hash);
  chunk.set(data, HASH_BYTES);
  return chunk;
}

export const keyOf = ({ name, id }: Pick<Upload, "name" | "id">, index: number | ""): string =>
  `$chunks/${name}/${id}/${index}`;

export class Chunks {
  readonly #bucket: FileBucket;
  readonly #values: Bucket<Uint8Array>;

  constructor(bucket: FileBucket) {
    this.#bucket = bucket;
    const unchanged = (bytes: Uint8Array) => bytes;
    this.#values = bucket.open<Uint8Array>({ encode: unchanged, decode: unchanged }, ([first]) => first!).fail;
  }

  /** Reads from as many nodes as the quorum asks for and are reachable. One copy is enough, because it has a hash. */
  read(upload: Upload, index: number, signal: AbortSignal | undefined): Promise<Found> {
    const options = { r: this.#bucket.quorum("r").possible, ...(signal && { signal }) };
    return found(this.#values.get(keyOf(upload, index), options));
  }

  /** Stores a chunk on the reachable nodes, never in the outbox. Returns whether it reached its quorum. */
  async write(upload: Upload, index: number, chunk: Uint8Array, context: Context | undefined): Promise<boolean> {
    const [bucket, key] = [this.#bucket, keyOf(upload, index)];
    const [{ contact }, address] = [bucket.host.files().device, `${bucket.name}/${key}` as Key];
    const w = Math.max(bucket.quorum("w").possible, contact.repliesBeyondDevice(address));
    const { report } = await this.#values.put(key, chunk, { w, context });
    return contact.isReached(address, undefined, report.answered);
  }

  /** Asks all holders. Returns the context of a chunk that has a value, and otherwise undefined. */
  async find(upload: Upload, index: number): Promise<Context | undefined> {
    const [bucket, key] = [this.#bucket, keyOf(upload, index)];
    const read = () => bucket.store.get(`${bucket.name}/${key}`, { r: bucket.holdersOf(key).all.length });
    const { values, context } = await bucket.retrying(() => bucket.slots.run(read), undefined, 0);
    return values.length > 0 ? context : undefined;
  }

  /** Deletes only the versions that `find` has found, and returns their size. */
  async removeFound(upload: Upload, found: readonly (Context | undefined)[]): Promise<number> {
    const bucket = this.#bucket;
    let bytes = 0;
    for (const [index, context] of found.entries()) {
      if (context === undefined) continue;
      const key = `${bucket.name}/${keyOf(upload, index)}`;
      await bucket.retrying(() => bucket.store.delete(key, { context, policy: "siblings" }));
      bytes += Math.min(upload.chunkBytes, upload.size - index * upload.chunkBytes);
    }
    return bytes;
  }

  /** Deletes the chunks that reads find, and returns their size. It does not unseal them, so altered ones go too. */
  async remove(upload: Upload, signal?: AbortSignal): Promise<number> {
    const bucket = this.#bucket;
    let bytes = 0;
    await forEachChunk(chunkCount(upload), async (index) => {
      const key = `${bucket.name}/${keyOf(upload, index)}`;
      const remove = async (): Promise<void> => {
        const { values, context } = await bucket.store.get(key);
        if (values.length === 0) return;
        await bucket.store.delete(key, { context, policy: "siblings" });
        bytes += Math.min(upload.chunkBytes, upload.size - index * upload.chunkBytes);
      };
      await bucket.retrying(() => bucket.slots.run(remove), signal, 0);
    });
    return bytes;
  }
}

/** A retry or a restore can leave a chunk with siblings. Any one that matches its hash will do. */
async function found(reading: Promise<{ values: readonly Uint8Array[]; context: Context }>): Promise<Found> {
  try {
    const { values, context } = await reading;
    for (const chunk of values as Bytes[]) if (await isIntact(chunk)) return { chunk, isCorrupt: false, context };
    return { chunk: undefined, isCorrupt: values.length > 0, context };
  } catch (error) {
    // The manifest was unsealed with the same key, so the key is right and the chunk is not.
    if (codeOf(error) === "seal") return { chunk: undefined, isCorrupt: true };
    throw error;
  }
}
