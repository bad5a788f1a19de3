/**
 * Delays messages, for demonstrations and tests. Each line is a FIFO queue, even if the delay changes: a message with a
 * shorter delay does not overtake earlier messages. A message with no delay passes immediately if its line is empty.
 *
 * Limits: WAITING_BYTES_MAX across all lines. Further messages are rejected, and the caller closes the link.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "./ports.ts";

export const WAITING_BYTES_MAX = 64 * 1_048_576;

interface Waiting {
  /** The earliest time at which the message is released. It also waits for all earlier messages in its line. */
  readonly dueAt: Millis;
  readonly bytes: number;
  readonly deliver: () => void;
}

interface Line {
  readonly queue: Waiting[];
  disarm: () => void;
}

export class DelayLine<Name> {
  readonly #clock: Clock;
  readonly #lines = new Map<Name, Line>();
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  /** Returns false, and drops the message, if there is no room for it. */
  put(name: Name, delayMs: Millis, bytes: number, deliver: () => void): boolean {
    let line = this.#lines.get(name);
    if (line === undefined && delayMs <= 0) {
      deliver();
      return true;
    }
    if (this.#bytes + bytes > WAITING_BYTES_MAX) return false;
    if (line === undefined) this.#lines.set(name, (line = { queue: [], disarm: () => undefined }));
    line.queue.push({ dueAt: this.#clock.now() + delayMs, bytes, deliver });
    this.#bytes += bytes;
    if (line.queue.length === 1) this.#arm(name, line);
    return true;
  }

  dropWhere(matches: (name: Name) => boolean): void {
    for (const name of [...this.#lines.keys()]) if (matches(name)) this.#drop(name);
  }

  #drop(name: Name): void {
    const line = this.#lines.get(name);
    if (line === undefined) return;
    line.disarm();
    this.#lines.delete(name);
    for (const { bytes } of line.queue) this.#bytes -= bytes;
  }

  #arm(name: Name, line: Line): void {
    const [first] = line.queue;
    if (first === undefined) {
      this.#lines.delete(name);
      return;
    }
    line.disarm = this.#clock.after(Math.max(0, first.dueAt - this.#clock.now()), () => this.#release(name, line));
  }

  #release(name: Name, line: Line): void {
    const now = this.#clock.now();
    for (let next = line.queue[0]; next !== undefined && next.dueAt <= now; next = line.queue[0]) {
      line.queue.shift();
      this.#bytes -= next.bytes;
      next.deliver();
      // Delivering the message may have closed the link and dropped this line.
      if (this.#lines.get(name) !== line) return;
    }
    this.#arm(name, line);
  }
}
