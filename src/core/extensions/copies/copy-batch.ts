/**
 * The writes that a busy node has not sent to the other whole members yet. Sent together, they share a frame and a
 * transaction. A round costs a request for every partition that differs, so it is far cheaper to queue several batches
 * than to leave them to the rounds (`copies.ts`), which fetch only what exceeds QUEUED_MAX.
 */

import type { Key, Millis } from "../../dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import { recordBytes } from "../../dynamo/replica/record-size.ts";

const BATCH_MS: Millis = 500;
const BATCH_MAX = { records: 128, bytes: 131_072 };
const QUEUED_MAX = { records: 1_024, bytes: 1_048_576 };

export class CopyBatch {
  readonly #records = new Map<Key, DvvSet>();
  #bytes = 0;
  #dueAt: Millis = Infinity;

  get size(): number {
    return this.#records.size;
  }

  get memory(): unknown {
    return [this.#records, this.#dueAt];
  }

  /** Infinity while nothing is queued. */
  get dueAt(): Millis {
    return this.#dueAt;
  }

  /** Replaces the key's earlier record. */
  add(key: Key, set: DvvSet, now: Millis): void {
    if (this.size === 0) this.postpone(now);
    this.#remove(key);
    if (this.size >= QUEUED_MAX.records || this.#bytes >= QUEUED_MAX.bytes) return;
    this.#bytes += recordBytes(set);
    this.#records.set(key, set);
  }

  postpone(now: Millis): void {
    this.#dueAt = now + BATCH_MS;
  }

  /** Removes the next batch, with the records that have waited longest. */
  take(now: Millis): [Key, DvvSet][] {
    const [batch, bytes]: [[Key, DvvSet][], number] = [[], this.#bytes];
    for (const [key, set] of this.#records) {
      if (batch.length >= BATCH_MAX.records || bytes - this.#bytes >= BATCH_MAX.bytes) break;
      batch.push([key, set]);
      this.#remove(key);
    }
    this.#dueAt = this.size === 0 ? Infinity : now + BATCH_MS;
    return batch;
  }

  #remove(key: Key): void {
    const set = this.#records.get(key);
    if (set !== undefined) this.#bytes -= recordBytes(set);
    this.#records.delete(key);
  }
}
