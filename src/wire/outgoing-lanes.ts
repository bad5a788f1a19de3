/**
 * The messages that a link has yet to send: which lane each one takes, and which lane sends the next frame.
 *
 * A large foreground message takes the bulk lane, so that small ones overtake it. A small one follows it there while
 * they have the same stream. A message in the bulk lane never overtakes an earlier foreground message.
 *
 * Busy lanes share the line by start-time fair queueing (Goyal, Vin and Cheng, 1996), so none starves.
 */

import type { Lane } from "../core/protocol/effect.ts";
import { BULK_ABOVE_BYTES, type Traffic } from "../core/protocol/link-progress.ts";
import { LANES, LaneSender, type Notes } from "./frame.ts";

const SHARES: Readonly<Record<Traffic, number>> = { foreground: 6, bulk: 1, background: 1 };

interface BulkEntry {
  /** How many foreground messages were queued before this one. */
  readonly after: number;
  readonly stream: string | undefined;
}

export class OutgoingLanes {
  readonly senders = {
    foreground: new LaneSender("foreground"),
    bulk: new LaneSender("bulk"),
    background: new LaneSender("background"),
  };
  /** Whether the peer reads the bulk lane. */
  hasBulk = false;
  /** The queued messages of the bulk lane, by their number in it. */
  readonly #entries = new Map<number, BulkEntry>();
  /** The number of each stream's last message in the bulk lane. */
  readonly #streams = new Map<string, number>();
  /** How many messages of the bulk lane no longer wait for foreground messages. */
  #released = 0;
  /** The bytes that each lane has sent, divided by its share. The lane that is furthest behind goes next. */
  readonly #served = { foreground: 0, bulk: 0, background: 0 };
  #servedNow = 0;

  /** Copies the message. False if its queue is full or it is too large. */
  enqueue(bytes: Uint8Array, lane: Lane, stream: string | undefined): boolean {
    const { foreground, bulk, background } = this.senders;
    if (lane === "background") return background.enqueue(bytes);
    const isBulk = bytes.length > BULK_ABOVE_BYTES || (stream !== undefined && this.#streams.has(stream));
    if (!isBulk || !this.hasBulk) return foreground.enqueue(bytes, bulk);
    const number = bulk.enqueued;
    if (!bulk.enqueue(bytes, foreground)) return false;
    this.#entries.set(number, { after: foreground.enqueued, stream });
    if (stream !== undefined) this.#streams.set(stream, number);
    return true;
  }

  /** Whether the lane has a message that may go, and credit for it. */
  isReady(lane: Traffic): boolean {
    const { foreground, bulk } = this.senders;
    if (lane !== "bulk") return this.senders[lane].ready;
    while ((this.#entries.get(this.#released)?.after ?? Infinity) <= foreground.dequeued) this.#released++;
    return bulk.ready && bulk.dequeued < this.#released;
  }

  /** The lane whose turn it is, of those that are ready and that `mayGo`. */
  next(mayGo: (lane: Traffic) => boolean): Traffic | undefined {
    let next: Traffic | undefined;
    for (const lane of LANES)
      if (this.isReady(lane) && mayGo(lane) && (next === undefined || this.#startOf(lane) < this.#startOf(next)))
        next = lane;
    return next;
  }

  /** The lanes that will certainly have more to send after a frame of `lane` with at most `frameBytes`. */
  queuedAfter(lane: Traffic | undefined, frameBytes: number): Traffic[] {
    return LANES.filter((each) => this.senders[each].unsentBytes > (each === lane ? frameBytes : 0));
  }

  /** The next frame of a lane that {@link isReady}. */
  frame(lane: Traffic, notes: Notes, frameBytesMax: number): Uint8Array {
    const sender = this.senders[lane];
    const first = sender.dequeued;
    const frame = sender.frame(notes, frameBytesMax, lane === "bulk" ? this.#released : Infinity);
    this.#servedNow = this.#startOf(lane);
    this.#served[lane] = this.#servedNow + frame.length / SHARES[lane];
    if (lane === "bulk") for (let number = first; number < sender.dequeued; number++) this.#forget(number);
    return frame;
  }

  clear(): void {
    for (const lane of LANES) this.senders[lane].clear();
    this.#entries.clear();
    this.#streams.clear();
  }

  /** A lane that was idle has saved nothing up. */
  #startOf(lane: Traffic): number {
    return Math.max(this.#served[lane], this.#servedNow);
  }

  #forget(number: number): void {
    const { stream } = this.#entries.get(number)!;
    this.#entries.delete(number);
    if (stream !== undefined && this.#streams.get(stream) === number) this.#streams.delete(stream);
  }
}
