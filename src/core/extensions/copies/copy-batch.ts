/**
 * The writes that a busy node has not sent to the other whole members yet. Sent together, they share a frame and a
 * transaction. Limit: BATCH_MAX; rounds fetch any excess (`copies.ts`).
 */

import type { Key, Millis } from "../../dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../dynamo/replica/dvvset.ts";

const BATCH_MS: Millis = 500;
const BATCH_MAX = { records: 128, bytes: 131_072 };

export class CopyBatch {
  #records = new Map<Key, DvvSet>();
  #bytes = 0;
  #dueAt: Millis = Infinity;

  get size(): number {
    return this.#records.size;
  }

  get memory(): unknown {
    return [this.#records, this.#bytes, this.#dueAt];
  }

  /** Infinity while the batch is empty. */
  get dueAt(): Millis {
    return this.#dueAt;
  }

  add(key: Key, set: DvvSet, bytes: number, now: Millis): void {
    if (this.size >= BATCH_MAX.records || this.#bytes >= BATCH_MAX.bytes) return;
    if (this.size === 0) this.postpone(now);
    this.#bytes += bytes;
    this.#records.set(key, set);
  }

  postpone(now: Millis): void {
    this.#dueAt = now + BATCH_MS;
  }

  /** Empties the batch. */
  take(): ReadonlyMap<Key, DvvSet> {
    const records = this.#records;
    this.#records = new Map();
    this.#bytes = 0;
    this.#dueAt = Infinity;
    return records;
  }
}
