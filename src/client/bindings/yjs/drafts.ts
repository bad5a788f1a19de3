/**
 * Keeps the changes that wait for a save on the device. Saves are rate-limited, and wait for the document to load and
 * for each other, which takes seconds on a silent link. Meanwhile the changes are in the outbox as drafts: pieces that
 * `Store.unspread` counts, but that are sent only if the page closes before it has withdrawn them.
 */

import { PIECE_BYTES } from "./pieces.ts";
import { mergeAll } from "./updates.ts";

/** Puts an update into the outbox as a draft, until the signal aborts. */
type WriteDraft = (update: Uint8Array, until: AbortSignal) => void;

export class Drafts {
  readonly #write: WriteDraft;
  /** The drafts that no save has taken yet. */
  #waiting: { readonly update: Uint8Array; readonly withdrawn: AbortController }[] = [];
  #taken: AbortController[] = [];
  #added: Uint8Array[] = [];

  constructor(write: WriteDraft) {
    this.#write = write;
  }

  /** The first change is counted before this returns. Later changes of one task share a write. */
  add(updates: readonly Uint8Array[]): void {
    const isScheduled = this.#added.length > 0;
    this.#added.push(...updates);
    if (this.#waiting.length === 0) this.#writeAdded();
    else if (!isScheduled) queueMicrotask(() => this.#writeAdded());
  }

  /** Called when a save starts, which includes all changes so far. */
  take(): void {
    this.#writeAdded();
    this.#taken.push(...this.#waiting.splice(0).map(({ withdrawn }) => withdrawn));
  }

  /** Called when that save is over. */
  withdrawTaken(): void {
    for (const withdrawn of this.#taken.splice(0)) withdrawn.abort();
  }

  withdrawWaiting(): void {
    this.#added = [];
    for (const { withdrawn } of this.#waiting.splice(0)) withdrawn.abort();
  }

  #writeAdded(): void {
    if (this.#added.length === 0) return;
    // A small draft is replaced by a larger one, so that typing does not leave one piece per keystroke.
    const last = (this.#waiting.at(-1)?.update.length ?? Infinity) < PIECE_BYTES ? this.#waiting.pop() : undefined;
    const update = mergeAll([...(last ? [last.update] : []), ...this.#added.splice(0)]);
    const withdrawn = new AbortController();
    this.#waiting.push({ update, withdrawn });
    this.#write(update, withdrawn.signal);
    last?.withdrawn.abort();
  }
}
