/**
 * Durability "soon": a write that nobody waits for is stored as relaxed, and one strict store flushes all such writes
 * a moment later. A flush for each would make nearly every transaction strict, and hold up those that callers wait for.
 *
 * States: nothing owed; owed, and the timer runs; flushing. Limits: one timer, and a ticket for each flush under way.
 */

import type { TimerTable } from "../protocol/timers.ts";
import type { Millis, Ticket } from "../protocol/identifiers.ts";

/** Leaves the disk a quarter of the 100 ms that are promised. */
export const FLUSH_AFTER_MS: Millis = 75;
const FLUSH_AGAIN_MS: Millis = 1_000;

export class SharedFlush {
  readonly #timers: TimerTable;
  readonly #flush: () => Ticket;
  /**
   * Stores up to here are flushed. The disk has one log, so a strict store flushes all stores before it. Those
   * of earlier starts are flushed because each start is stored strictly.
   */
  #flushedTo: Ticket = 0;
  /** The latest store that waits for the timer; 0 if none does. */
  #owedTo: Ticket = 0;
  #isRetrying = false;
  readonly #underWay = new Set<Ticket>();

  /** `flush` begins a strict store without writes. */
  constructor(timers: TimerTable, flush: () => Ticket) {
    this.#timers = timers;
    this.#flush = flush;
  }

  get memory(): unknown {
    return [this.#flushedTo, this.#owedTo, this.#isRetrying, this.#underWay];
  }

  covers(ticket: Ticket): boolean {
    return ticket <= this.#flushedTo;
  }

  /** The stores up to this one must be flushed soon. */
  owe(ticket: Ticket, now: Millis): void {
    if (this.#owedTo === 0 || this.#isRetrying) this.#timers.set("flush", now + FLUSH_AFTER_MS);
    this.#isRetrying = false;
    this.#owedTo = Math.max(this.#owedTo, ticket);
  }

  /** Flushes what is owed. */
  begin(): void {
    const isOwed = !this.covers(this.#owedTo);
    this.#owedTo = 0;
    this.#timers.clear("flush");
    if (isOwed) this.#underWay.add(this.#flush());
  }

  /** A store has ended. `isStrict`: it was a strict one of a record or a hint. */
  onStored(ticket: Ticket, isStrict: boolean): void {
    if (isStrict || this.#underWay.delete(ticket)) this.#flushedTo = Math.max(this.#flushedTo, ticket);
  }

  onFailed(ticket: Ticket, now: Millis): void {
    if (!this.#underWay.delete(ticket) || this.#owedTo > 0) return;
    this.#owedTo = ticket;
    this.#isRetrying = true;
    this.#timers.set("flush", now + FLUSH_AGAIN_MS);
  }
}
