/**
 * Implements the durability "soon". A write whose flush no caller waits for is stored as relaxed, and one strict store
 * flushes all such writes shortly afterwards. Flushing each write would make nearly every transaction strict, and would
 * delay the transactions that callers do wait for.
 *
 * States: idle; flush scheduled; flushing. Limits: one timer, and one ticket per flush in flight.
 */

import type { TimerTable } from "../protocol/timers.ts";
import type { Millis, Ticket } from "../protocol/identifiers.ts";

/** Leaves the disk a quarter of the promised 100 ms to complete the flush. */
export const FLUSH_AFTER_MS: Millis = 75;
const FLUSH_AGAIN_MS: Millis = 1_000;

export class SharedFlush {
  readonly #timers: TimerTable;
  readonly #flush: () => Ticket;
  /**
   * All stores up to this ticket are flushed. The disk has one log, so a strict store flushes all earlier stores.
   * Stores from previous runs are flushed, because each run begins with a strict store.
   */
  #flushedTo: Ticket = 0;
  /** The latest store that is waiting for the flush timer; 0 if there is none. */
  #owedTo: Ticket = 0;
  #isRetrying = false;
  readonly #inFlight = new Set<Ticket>();

  /** `flush` begins a strict store without writes. */
  constructor(timers: TimerTable, flush: () => Ticket) {
    this.#timers = timers;
    this.#flush = flush;
  }

  get memory(): unknown {
    return [this.#flushedTo, this.#owedTo, this.#isRetrying, this.#inFlight];
  }

  covers(ticket: Ticket): boolean {
    return ticket <= this.#flushedTo;
  }

  /** Schedules a flush of all stores up to `ticket`. */
  owe(ticket: Ticket, now: Millis): void {
    if (this.#owedTo === 0 || this.#isRetrying) this.#timers.set("flush", now + FLUSH_AFTER_MS);
    this.#isRetrying = false;
    this.#owedTo = Math.max(this.#owedTo, ticket);
  }

  /** Starts the scheduled flush now, if it is still needed. */
  begin(): void {
    const isOwed = !this.covers(this.#owedTo);
    this.#owedTo = 0;
    this.#timers.clear("flush");
    if (isOwed) this.#inFlight.add(this.#flush());
  }

  /** A store has succeeded. `isStrict` is true for a strict store of a record or a hint. */
  onStored(ticket: Ticket, isStrict: boolean): void {
    if (isStrict || this.#inFlight.delete(ticket)) this.#flushedTo = Math.max(this.#flushedTo, ticket);
  }

  onFailed(ticket: Ticket, now: Millis): void {
    if (!this.#inFlight.delete(ticket) || this.#owedTo > 0) return;
    this.#owedTo = ticket;
    this.#isRetrying = true;
    this.#timers.set("flush", now + FLUSH_AGAIN_MS);
  }
}
