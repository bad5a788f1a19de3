/** Checks an update before it is applied. Yjs trusts its input, and throws halfway through some malformed updates. */

import * as Y from "yjs";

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
