/** Checks, merges and applies updates. Yjs trusts its input, and throws halfway through some malformed updates. */

import * as Y from "yjs";
import { warnAside } from "../../values/live.ts";

/** Throws if the update cannot be decoded, has an empty range, or has an item that refers to its own future. */
export function assertValidUpdate(update: Uint8Array): void {
  const { structs, ds } = Y.decodeUpdate(update);
  for (const struct of structs) {
    const { id, length } = struct;
    const references = struct instanceof Y.Item ? [struct.origin, struct.rightOrigin, struct.parent] : [];
    const isAhead = references.some((to) => to instanceof Y.ID && to.client === id.client && to.clock >= id.clock);
    if (isAhead || !isRange(id.clock, length)) throw new RangeError(`The item ${id.client}:${id.clock} is malformed.`);
  }
  for (const [client, ranges] of ds.clients)
    if (!ranges.every(({ clock, len }) => isRange(clock, len)))
      throw new RangeError(`A deleted range of the client ${client} is malformed.`);
}

const isRange = (clock: number, length: number): boolean => length > 0 && Number.isSafeInteger(clock + length);

/**
 * Applies updates from guests, and logs errors instead of throwing them, because an update that passes the check above
 * can still contradict the document. Returns false if anything threw, in which case the document may be incomplete.
 */
export function applyUntrusted(doc: Y.Doc, updates: readonly Uint8Array[], name: string, origin?: unknown): boolean {
  try {
    Y.applyUpdate(doc, mergeAll(updates), origin);
    return true;
  } catch (error) {
    warnAside(`${name}: one update`, error);
    if (updates.length > 1) for (const update of updates) applyUntrusted(doc, [update], name, origin);
    return false;
  }
}

/** Merges by halves, because `mergeUpdates` takes quadratic time in the number of updates. */
export function mergeAll(updates: readonly Uint8Array[]): Uint8Array {
  if (updates.length <= 16) return Y.mergeUpdates([...updates]);
  const half = updates.length >> 1;
  return Y.mergeUpdates([mergeAll(updates.slice(0, half)), mergeAll(updates.slice(half))]);
}
