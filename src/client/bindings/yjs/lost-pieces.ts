/**
 * Finds content that the store once had and has lost, because its server was restored from a backup. A `Y.Doc` cannot
 * forget it, and no other page could apply the edits that build on it, so that content has to be saved again.
 */

import type * as Y from "yjs";
import { missingFrom } from "./missing-content.ts";
import { type Part, bytesOf, joined } from "./pieces.ts";
import { applyUntrusted } from "./updates.ts";

type Piece = readonly Part[];

const keyOf = (piece: Piece): string => piece[0]!.key;

export class LostPieces {
  /** The pieces that have disappeared or shrunk. Usually a compaction has replaced them. */
  readonly suspects = new Set<Piece>();
  readonly #applied = new Map<string, Piece>();
  /** The cluster's generation (`core/dynamo/horizon/horizon.ts`) in which each piece was applied. */
  readonly #since = new WeakMap<Piece, number>();

  /** Whether the piece is so old that it may have been deleted without leaving a tombstone. */
  predates(piece: Piece, floor: number): boolean {
    return this.#since.get(piece)! < floor;
  }

  /** Takes the store's current pieces, and those of them that the document has just applied. */
  update(current: readonly Piece[], applied: readonly Piece[], since: number): void {
    const sizes = new Map(current.map((piece) => [keyOf(piece), bytesOf(piece)]));
    for (const [key, piece] of this.#applied) {
      if ((sizes.get(key) ?? -1) >= bytesOf(piece)) continue;
      this.suspects.add(piece);
      this.#applied.delete(key);
    }
    for (const piece of applied) {
      this.#applied.set(keyOf(piece), piece);
      this.#since.set(piece, since);
    }
  }

  /** Loads the current pieces into the empty document, and returns the suspects that have more than those. */
  compare(current: readonly Piece[], doc: Y.Doc, name: string): Piece[] {
    applyUntrusted(doc, current.map(joined), name);
    for (const piece of this.suspects) if (missingFrom(doc, joined(piece)) === undefined) this.suspects.delete(piece);
    return [...this.suspects];
  }
}
