/**
 * Reads whose result is not on the disk yet. A follower merges everything that it is sent, so it would show a version
 * forever even if the store of that version failed.
 *
 * Limits: those of the pages in `extensions/follow/follow-server.ts`.
 */

import type { Ticket } from "../protocol/identifiers.ts";

export class HeldReads<Read> {
  /** Each read, with the stores that it still waits for. */
  readonly #held = new Map<Read, Set<Ticket>>();

  get memory(): unknown {
    return [...this.#held];
  }

  hold(read: Read, stores: readonly Ticket[]): void {
    this.#held.set(read, new Set(stores));
  }

  /** Removes the reads that a successful store completes, or that must be repeated after a failed one. */
  release(ticket: Ticket, isStored: boolean): Read[] {
    const released: Read[] = [];
    for (const [read, stores] of this.#held)
      if (stores.delete(ticket) && (stores.size === 0 || !isStored)) {
        this.#held.delete(read);
        released.push(read);
      }
    return released;
  }
}
