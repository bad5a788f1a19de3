/**
 * A grow-only counter (G-Counter). Each writer has its own count, the total is their sum, and a merge takes the larger
 * count for each writer. Concurrent sales therefore add up, and a sale that arrives twice counts once. The bookshop's
 * sales rank uses it (paper, section 6: business-logic specific reconciliation).
 *
 * Limits: one entry for each writer that has ever incremented the counter, and at most {@link COUNTER_BYTES_MAX} bytes,
 * which is about 2,600 writers.
 */

import { TabringError } from "../base/errors.ts";
import { decodeJson, encodeJson, isCanonical, pairsOf, positiveOf, type Json } from "./canonical-json.ts";
import { sortedMap } from "./quantities.ts";
import { pairwise, type Reconcile } from "./strategy.ts";
import type { Writer } from "./writer.ts";

export const COUNTER_BYTES_MAX = 65_536;
const VERSION = 1;

/** Maps each writer to its count, a positive integer. Sorted by writer. */
export type GrowCounter = ReadonlyMap<string, number>;

export const ZERO: GrowCounter = new Map();

/** These bytes are not a counter, or the counter exceeds its limit. */
export class MalformedCounterError extends TabringError {
  constructor(message: string) {
    super("malformed-counter", message);
  }
}

export function total(counter: GrowCounter): number {
  let sum = 0;
  for (const count of counter.values()) sum += count;
  return sum;
}

/** Returns the counter increased by `by`, which must be a positive integer. */
export function increment(counter: GrowCounter, by: number, writer: Writer): GrowCounter {
  const id = writer.idOver((known) => counter.get(known) ?? 0);
  const count = (counter.get(id) ?? 0) + by;
  writer.wrote(count);
  return sortedMap(new Map(counter).set(id, count));
}

export const mergeGrowCounters: Reconcile<GrowCounter> = pairwise((a, b) => {
  const merged = new Map(a);
  for (const [writer, count] of b) merged.set(writer, Math.max(count, merged.get(writer) ?? 0));
  return sortedMap(merged);
});

function toJson(counter: GrowCounter): Json {
  return [VERSION, [...counter]];
}

/** Encodes a counter. Throws {@link MalformedCounterError} if the result exceeds {@link COUNTER_BYTES_MAX}. */
export function encodeCounter(counter: GrowCounter): Uint8Array {
  const bytes = encodeJson(toJson(counter));
  if (bytes.length > COUNTER_BYTES_MAX)
    throw new MalformedCounterError(
      `The counter has ${counter.size} writers, more than fit into ${COUNTER_BYTES_MAX} bytes. Nothing was ` +
        "written. Continue with a new key.",
    );
  return bytes;
}

/** Throws {@link MalformedCounterError} unless the bytes are exactly what `encodeCounter` produces. */
export function decodeCounter(bytes: Uint8Array): GrowCounter {
  const json = decodeJson(bytes, COUNTER_BYTES_MAX);
  const [version, list] = Array.isArray(json) ? (json as unknown[]) : [];
  const counts = pairsOf(list, positiveOf);
  if (version === VERSION && counts !== undefined) {
    const counter = sortedMap(counts);
    if (isCanonical(toJson(counter), bytes)) return counter;
  }
  throw new MalformedCounterError(
    "These bytes are not a sales counter of this version. They were left unchanged. Start again from zero, or " +
      "find out who wrote them.",
  );
}
