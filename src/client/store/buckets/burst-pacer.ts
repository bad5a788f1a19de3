/**
 * Paces the notifications of a live list during a burst of changes, such as an import or the pages of a long list. Each
 * notification copies the list and usually renders it, so their cost would grow with the square of the burst.
 */

import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { RequestHost } from "../../offline/kept-requests.ts";

/** A burst begins when the changed keys exceed the steady rate by BURST_KEYS. */
const STEADY_KEYS_PER_MS = 0.1;
const BURST_KEYS = 256;
/** A pause grows with the list, like the cost of a notification. */
const PAUSE_MS = { min: 16, perEntry: 0.02, max: 250 };

export class BurstPacer {
  readonly #host: Pick<RequestHost, "now" | "after">;
  readonly #notify: () => void;
  #excess = 0;
  #changedAt: Millis = 0;
  #cancel: (() => void) | undefined;

  /** `notify` is called after a pause. */
  constructor(host: Pick<RequestHost, "now" | "after">, notify: () => void) {
    this.#host = host;
    this.#notify = notify;
  }

  /** Counts changed keys of a list with this many entries. Returns true if their notification should wait. */
  defers(keys: number, entries: number): boolean {
    const now = this.#host.now();
    const before = Math.max(0, this.#excess - (now - this.#changedAt) * STEADY_KEYS_PER_MS);
    // The cap ends a burst within a pause of its last change, however large it was.
    this.#excess = Math.min(before + keys, BURST_KEYS + PAUSE_MS.max * STEADY_KEYS_PER_MS);
    this.#changedAt = now;
    // A batch that changes much of the list costs more than its notification anyway.
    if (before <= BURST_KEYS || keys > Math.max(BURST_KEYS, entries / 4)) return false;
    if (this.#cancel === undefined) this.#pause(Math.min(PAUSE_MS.min + entries * PAUSE_MS.perEntry, PAUSE_MS.max));
    return true;
  }

  /** The burst ends with the current task, so its last changes need not wait for a whole pause. */
  onLastChanges(): void {
    this.stop();
    this.#pause(0);
  }

  #pause(ms: Millis): void {
    this.#cancel = this.#host.after(ms, () => {
      this.#cancel = undefined;
      this.#notify();
    });
  }

  stop(): void {
    this.#cancel?.();
  }
}
