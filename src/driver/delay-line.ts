/**
 * Delays messages, for demonstrations and tests. Each line keeps its order, even if the delay changes: a message with a
 * shorter delay does not overtake the earlier ones. A message without a delay passes at once if its line is empty.
 *
 * Limits: WAITING_BYTES_MAX over all lines. Further messages are refused, and the caller closes the link.
 */

import type { Millis } from "../core/protocol/identifiers.ts";
import type { Clock } from "./ports.ts";

export const WAITING_BYTES_MAX = 64 * 1_048_576;

interface Waiting {
  /** It is released at this time at the earliest, and after all messages before it. */
  readonly dueAt: Millis;
  readonly bytes: number;
  readonly goOn: () => void;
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
  put(name: Name, delayMs: Millis, bytes: number, goOn: () => void): boolean {
    let line = this.#lines.get(name);
    if (line === undefined && delayMs <= 0) {
      goOn();
      return true;
    }
    if (this.#bytes + bytes > WAITING_BYTES_MAX) return false;
    if (line === undefined) this.#lines.set(name, (line = { queue: [], disarm: () => undefined }));
    line.queue.push({ dueAt: this.#clock.now() + delayMs, bytes, goOn });
    this.#bytes += bytes;
    if (line.queue.length === 1) this.#arm(name, line);
    return true;
  }

  dropThose(isOne: (name: Name) => boolean): void {
    for (const name of [...this.#lines.keys()]) if (isOne(name)) this.#drop(name);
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
      next.goOn();
      // The message may have ended the link of this line.
      if (this.#lines.get(name) !== line) return;
    }
    this.#arm(name, line);
  }
}
