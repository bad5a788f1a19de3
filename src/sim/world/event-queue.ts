/**
 * Virtual time: the current time and the queue of future events, a binary heap ordered by (time, sequence). Events due
 * at the same time run in the order in which they were scheduled, so that the seed alone determines a run.
 *
 * Limit: SCHEDULED_MAX events. Exceeding it can only mean a runaway loop, which is a bug.
 */

import { assert } from "../../base/assert.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";

export const SCHEDULED_MAX = 4_000_000;

interface Scheduled {
  readonly time: Millis;
  readonly sequence: number;
  readonly run: () => void;
}

function before(a: Scheduled, b: Scheduled): boolean {
  return a.time < b.time || (a.time === b.time && a.sequence < b.sequence);
}

export class EventQueue {
  readonly #heap: Scheduled[] = [];
  #sequence = 0;
  #now: Millis = 0;

  /** Milliseconds since the start. */
  get now(): Millis {
    return this.#now;
  }

  get size(): number {
    return this.#heap.length;
  }

  /** When the next event is due; undefined when none is scheduled. */
  get nextTime(): Millis | undefined {
    return this.#heap[0]?.time;
  }

  /** Calls `run` after `delayMs` of virtual time. */
  after(delayMs: Millis, run: () => void): void {
    this.push(this.#now + Math.max(0, delayMs), run);
  }

  /** Runs the next event; false when nothing is scheduled. */
  step(): boolean {
    const next = this.pop();
    if (next === undefined) return false;
    this.#now = next.time;
    next.run();
    return true;
  }

  /** Runs all events up to and including this time. */
  runUntil(time: Millis): void {
    for (let next = this.nextTime; next !== undefined && next <= time; next = this.nextTime) this.step();
    this.#now = Math.max(this.#now, time);
  }

  push(time: Millis, run: () => void): void {
    const heap = this.#heap;
    assert(heap.length < SCHEDULED_MAX, `more than ${SCHEDULED_MAX} events are scheduled`);
    const item: Scheduled = { time, sequence: this.#sequence++, run };
    let at = heap.length;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!before(item, heap[parent]!)) break;
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = item;
  }

  pop(): Scheduled | undefined {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (first === undefined || last === undefined || heap.length === 0) return first;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && before(heap[child + 1]!, heap[child]!)) child++;
      if (!before(heap[child]!, last)) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = last;
    return first;
  }
}
