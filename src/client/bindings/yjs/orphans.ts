/**
 * Handles what is stored for deleted generations of a document. An interrupted deletion is finished. Pieces that
 * arrived after a finished deletion, such as an offline device's edits, were acknowledged to their author, so they are
 * reported and kept until the application discards them.
 */

import type { Store } from "../../api.ts";
import { bytesEqual } from "../../../base/bytes.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ExtensionHost } from "../../store/extension-host.ts";
import { markerOf, startGeneration } from "./deletion.ts";
import { PIECES, type Part, generationOf, joined, latestGeneration, wholePieces } from "./pieces.ts";
import { reportUnexpected } from "./retries.ts";
import { assertValidUpdate } from "./updates.ts";

/** A running deletion, and a provider that withdraws its last edits, leave old pieces behind for a moment. */
const SETTLE_MS: Millis = 5_000;

/** Updates that reached the store after their document was deleted. They are not part of the current document. */
export interface OrphanedUpdates {
  /** The updates, for `Y.applyUpdate`. An edit becomes visible only together with the content that it was made in. */
  readonly updates: readonly Uint8Array[];
  /**
   * Deletes these updates from the store. A guest needs the right to write the document.
   *
   * ```ts
   * import * as Y from "yjs";
   *
   * new TabringProvider(store, "meeting", new Y.Doc()).on("orphaned", (orphans) => void orphans.discard());
   * ```
   */
  discard(): Promise<void>;
}

export class Orphans {
  readonly #store: Store;
  readonly #host: ExtensionHost;
  readonly #name: string;
  readonly #report: (orphans: OrphanedUpdates) => void;
  #parts: readonly Part[] = [];
  #reported = new Set<string>();
  #cancel: (() => void) | undefined;

  constructor(store: Store, host: ExtensionHost, name: string, report: (orphans: OrphanedUpdates) => void) {
    this.#store = store;
    this.#host = host;
    this.#name = name;
    this.#report = report;
  }

  /** Takes a complete list of the document's keys. */
  review(parts: readonly Part[], generation: number): void {
    if (generation === 0) return;
    this.#parts = parts;
    if (this.#isFinished(generation) && this.#old(generation).every(({ key }) => this.#reported.has(key))) return;
    this.#cancel ??= this.#host.after(SETTLE_MS, () => {
      this.#cancel = undefined;
      if (this.#isFinished(generation)) this.#reportNew(generation);
      else if (this.#host.guest()?.refusal("write-document", this.#name) === undefined)
        void startGeneration(this.#store, this.#name, generation).catch(reportUnexpected);
    });
  }

  /** Does nothing more until the next `review`. */
  pause(): void {
    this.#parts = [];
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #isFinished(generation: number): boolean {
    const marker = markerOf(this.#name, "deleted", generation);
    return this.#parts.some(({ key }) => key === marker);
  }

  #old(generation: number): Part[] {
    return this.#parts.filter(({ key }) => generationOf(key) < generation);
  }

  #reportNew(generation: number): void {
    const old = this.#old(generation);
    const pieces = wholePieces(old).filter((piece) => isUpdate(joined(piece)));
    const hasNew = pieces.flat().some(({ key }) => !this.#reported.has(key));
    this.#reported = new Set(old.map(({ key }) => key));
    if (hasNew) this.#report({ updates: pieces.map(joined), discard: () => this.#discard(pieces.flat()) });
  }

  async #discard(parts: readonly Part[]): Promise<void> {
    const bucket = this.#store.bucket<Uint8Array>("$yjs", PIECES);
    for (const { key, value } of parts) {
      const now = await bucket.get(key);
      // A piece that has grown since the report has edits that the application has not seen, so it is reported again.
      if (now.value !== undefined && bytesEqual(now.value, value)) await bucket.delete(key, { context: now.context });
      this.#reported.delete(key);
    }
    if (this.#parts.length > 0) this.review(this.#parts, latestGeneration(this.#parts));
  }
}

function isUpdate(bytes: Uint8Array): boolean {
  try {
    assertValidUpdate(bytes);
    return true;
  } catch {
    return false;
  }
}
