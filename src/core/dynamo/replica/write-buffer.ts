/**
 * The write buffer of a node (paper, section 6.1). Writes are acknowledged from memory and reach the disk shortly
 * afterwards. This speeds up slow puts, but a crash loses the buffer's contents. Buffering is therefore off unless a
 * bucket or the host enables it, and one of the N copies of a put is still flushed. States of a write, in order:
 *
 *   waiting    acknowledged, but not sent to the disk yet
 *   in flight  sent to the disk: after BUFFER_MS, when the buffer is half full, or before any other store
 *   settled    the disk has reported success or failure
 *
 * Limits: BUFFERED_OBJECTS_MAX unsettled writes, with BUFFERED_BYTES_MAX in total. If the buffer is full, writes wait
 * for the disk, so a slow disk applies backpressure.
 */

import { assert } from "../../../base/assert.ts";
import type { Write } from "../protocol/effect.ts";
import type { Ticket } from "../protocol/identifiers.ts";

/** The paper's buffer holds thousands of objects. */
export const BUFFERED_OBJECTS_MAX = 1_000;
export const BUFFERED_BYTES_MAX = 8 * 1_048_576;
/** The longest time that a write waits in memory. */
export const BUFFER_MS = 100;

interface Buffered {
  readonly writes: readonly Write[];
  readonly bytes: number;
}

export class WriteBuffer {
  /** By ticket, ascending. */
  #waiting = new Map<Ticket, Buffered>();
  readonly #inFlight = new Map<Ticket, number>();
  #bytes = 0;

  /** How many writes are not settled. */
  get size(): number {
    return this.#waiting.size + this.#inFlight.size;
  }

  get memory(): unknown {
    return { waiting: this.#waiting, inFlight: this.#inFlight };
  }

  hasRoomFor(bytes: number): boolean {
    return this.size < BUFFERED_OBJECTS_MAX && this.#bytes + bytes <= BUFFERED_BYTES_MAX;
  }

  add(ticket: Ticket, writes: readonly Write[], bytes: number): void {
    assert(this.hasRoomFor(bytes), "the write buffer exceeds its limit");
    this.#waiting.set(ticket, { writes, bytes });
    this.#bytes += bytes;
  }

  /** True if the buffer is more than half full, so the waiting writes should be sent to the disk now. */
  get pressing(): boolean {
    return this.#waiting.size > BUFFERED_OBJECTS_MAX / 2 || this.#bytes > BUFFERED_BYTES_MAX / 2;
  }

  /** Removes and returns the waiting writes. The caller must send them to the disk in this order. */
  take(): readonly (readonly [Ticket, readonly Write[]])[] {
    if (this.#waiting.size === 0) return [];
    const taken = [...this.#waiting];
    this.#waiting = new Map();
    for (const [ticket, { bytes }] of taken) this.#inFlight.set(ticket, bytes);
    return taken.map(([ticket, { writes }]) => [ticket, writes]);
  }

  /** Called when a store has succeeded or failed. Returns true if the write came from this buffer. */
  settle(ticket: Ticket): boolean {
    const bytes = this.#inFlight.get(ticket);
    if (bytes === undefined) return false;
    this.#inFlight.delete(ticket);
    this.#bytes -= bytes;
    return true;
  }
}
