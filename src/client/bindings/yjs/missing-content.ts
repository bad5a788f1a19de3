/**
 * Reduces an update to what a document lacks. `Y.diffUpdate` does that for insertions only: it keeps all deletions, and
 * the full state that another provider loads lists every deletion in the document's history.
 */

import * as Y from "yjs";

type Range = { readonly clock: number; readonly len: number };
type Deletions = ReadonlyMap<number, readonly Range[]>;

/** Returns undefined if the document has all of the update. */
export function missingFrom(doc: Y.Doc, update: Uint8Array): Uint8Array | undefined {
  const diff = Y.diffUpdate(update, Y.encodeStateVector(doc));
  const { structs, ds } = Y.decodeUpdate(diff);
  const missing = new Map<number, Range[]>();
  for (const [client, ranges] of ds.clients) {
    const kept = ranges.flatMap((range) => notDeleted(doc, client, range));
    if (kept.length > 0) missing.set(client, kept);
  }
  if (structs.length === 0 && missing.size === 0) return undefined;
  // An update ends with its deletions, and Yjs has no public function that writes them.
  const insertions = diff.subarray(0, diff.length - encodeDeletions(ds.clients).length);
  const deletions = encodeDeletions(missing);
  const reduced = new Uint8Array(insertions.length + deletions.length);
  reduced.set(insertions);
  reduced.set(deletions, insertions.length);
  return reduced;
}

/** The parts of a range that the document has not deleted, or does not have. */
function notDeleted({ store }: Y.Doc, client: number, { clock, len }: Range): Range[] {
  const structs = store.clients.get(client) ?? [];
  const [end, known] = [clock + len, Y.getState(store, client)];
  const ranges: Range[] = [];
  let from = clock;
  if (clock < known)
    for (let i = Y.findIndexSS(structs, clock); i < structs.length && structs[i]!.id.clock < end; i++) {
      const { id, length, deleted } = structs[i]!;
      if (!deleted) continue;
      if (id.clock > from) ranges.push({ clock: from, len: id.clock - from });
      from = id.clock + length;
    }
  if (from < end) ranges.push({ clock: from, len: end - from });
  return ranges;
}

/** Version 1 of the update format: the number of clients, and for each its id, number of ranges and ranges. */
function encodeDeletions(deletions: Deletions): number[] {
  const bytes: number[] = [];
  const varint = (value: number): void => {
    for (; value >= 128; value = Math.floor(value / 128)) bytes.push(128 + (value % 128));
    bytes.push(value);
  };
  varint(deletions.size);
  for (const [client, ranges] of deletions)
    for (const value of [client, ranges.length, ...ranges.flatMap(({ clock, len }) => [clock, len])]) varint(value);
  return bytes;
}
