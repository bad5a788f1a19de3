/**
 * The stored form of a document. A piece is one update with a random id and a single writer. A large piece is split
 * into parts, whose keys have the form `$yjs/"name"/id/part/parts`.
 *
 * Each deletion of the document starts a new generation, and the keys of every generation but the first end in
 * `@generation`. These keys are a stored format.
 */

import * as Y from "yjs";
import type { BucketOptions, Entry } from "../../api.ts";
import { bytesEqual } from "../../../base/bytes.ts";
import { kind } from "../../../host/driver/arguments.ts";

export { generationOf, latestGeneration, prefixOf, suffixOf } from "../../values/document-keys.ts";

export type Part = Pick<Entry<Uint8Array>, "key" | "value" | "author" | "local"> & { readonly conflict?: boolean };

/** A writer appends to its piece until the piece has this size. */
export const PIECE_BYTES = 8_192;

export const NAME = kind(
  "a string of 1 to 128 characters",
  (name) => typeof name === "string" && /^.{1,128}$/s.test(name),
);

export const PIECES: BucketOptions<Uint8Array> = {
  codec: { encode: (bytes) => bytes, decode: (bytes) => bytes },
  // Restoring an archive can leave an earlier version of a piece as a sibling of the current version.
  reconcile: (all) => (all.every((one) => bytesEqual(one, all[0]!)) ? all[0]! : Y.mergeUpdates([...all])),
  policy: "siblings",
  offline: "keep",
};

/** Ends the id of a piece that was written as a draft (`drafts.ts`). */
export const DRAFT = "-draft";

/** Whether the part belongs to a draft that has not left this device, and that its writer may still withdraw. */
export const isUnsentDraft = ({ key, local }: Part): boolean => local === true && /-draft\/\d+\/[\d@]+$/.test(key);

/** A value that was merged from siblings has no single author. */
export const mayBeFromGuest = ({ author, conflict }: Part): boolean => author !== undefined || conflict === true;

/** Returns the pieces whose parts are all present, each with its parts in order. */
export function wholePieces<Found extends Part>(found: readonly Found[]): Found[][] {
  const byKey = new Map(found.map((part) => [part.key, part]));
  return found.flatMap(({ key }) => {
    const [, piece, parts, suffix = ""] = /^(.*)\/0\/([1-9]\d{0,3})(@[1-9]\d{0,14})?$/s.exec(key) ?? [];
    if (piece === undefined) return [];
    const all: Found[] = [];
    // Stop at the first gap, because a guest can claim thousands of parts in each of many keys.
    while (all.length < Number(parts)) {
      const next = byKey.get(`${piece}/${all.length}/${parts}${suffix}`);
      if (next === undefined) return [];
      all.push(next);
    }
    return [all];
  });
}

export function bytesOf(piece: readonly Part[]): number {
  return piece.reduce((sum, { value }) => sum + value.length, 0);
}

export function joined(piece: readonly Part[]): Uint8Array {
  const update = new Uint8Array(bytesOf(piece));
  let at = 0;
  for (const { value } of piece) {
    update.set(value, at);
    at += value.length;
  }
  return update;
}
