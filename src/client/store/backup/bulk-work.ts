/** What exports, restores, rewinds and reads of a prefix share for working through many keys. */

import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, sync } from "../../../core/dynamo/replica/dvvset.ts";
import type { ArchiveRecord } from "../../../host/wire/archive.ts";

export const PART_TIMEOUT_MS = 30_000;
export const WRITE_CONCURRENCY = 16;

/** About what a record takes in memory or in a message, beside its key and its values. */
const RECORD_BYTES = 200;

export const bytesOf = ({ key, set }: ArchiveRecord): number =>
  set.siblings.reduce((sum, { value }) => sum + (value?.length ?? 0), RECORD_BYTES + key.length);

const AHEAD = { partitions: 16, bytes: 524_288 };

/**
 * How many partitions to read at once, after `count` of them have had `bytes` in all. Each takes several round trips
 * even if it is empty, so small ones are read many at a time. Keys are hashed, so the first ones predict the others.
 */
export function partitionsAhead(count: number, bytes: number): number {
  return Math.max(1, Math.min(2 * count, AHEAD.partitions, Math.floor((AHEAD.bytes * count) / Math.max(1, bytes))));
}

/** Merges what several replicas returned for a key into one record. */
export function mergedByKey(records: readonly ArchiveRecord[]): ArchiveRecord[] {
  const merged = new Map<Key, DvvSet>();
  for (const { key, set } of records) {
    const known = merged.get(key);
    merged.set(key, known === undefined ? set : sync(known, set));
  }
  return [...merged].map(([key, set]) => ({ key, set }));
}

/**
 * Runs `work` for each item, with at most `most` running concurrently. After a failure it starts no more items, waits
 * for those in flight, and throws the first error. The signal that `work` receives aborts together with `signal`.
 */
export async function forEachConcurrently<T>(
  most: number,
  items: readonly T[],
  work: (item: T, signal: AbortSignal) => Promise<void>,
  signal?: AbortSignal,
): Promise<void> {
  const failures: unknown[] = [];
  let next = 0;
  const run = async (own: AbortSignal): Promise<void> => {
    while (next < items.length && failures.length === 0) {
      const item = items[next++]!;
      try {
        signal?.throwIfAborted();
        await work(item, own);
      } catch (error) {
        failures.push(error);
      }
    }
  };
  // Each worker has its own signal, because Node warns of a leak when one signal has more than ten listeners.
  const workers = Array.from({ length: Math.min(most, items.length) }, () => new AbortController());
  const abort = (): void => workers.forEach((worker) => worker.abort(signal!.reason));
  signal?.addEventListener("abort", abort);
  await Promise.all(workers.map((worker) => run(worker.signal)));
  signal?.removeEventListener("abort", abort);
  if (failures.length > 0) throw failures[0];
}
