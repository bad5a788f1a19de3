/**
 * The slow line of one device. It runs in the test's process, so all tabs and connections of the device share it, and
 * it outlasts a reload. The pages hold each message until it has crossed; see `page-line.ts`.
 *
 * Limits: like the buffers of a kernel and a modem together, the queue is hidden from the sender and drops nothing. It
 * holds only the sizes of messages that the pages have queued.
 */

import type { Throttle } from "./fixture-api.ts";

export type Direction = "sent" | "received";

interface Queue {
  readonly waiting: { readonly bytes: number; readonly queuedAt: number; readonly arrive: () => void }[];
  /** When the previous message had left. Counting from this time keeps late timers from lowering the rate. */
  freeAt: number;
  timer?: NodeJS.Timeout;
}

export class DeviceLine {
  readonly traffic = { sent: 0, received: 0 };
  readonly #queues: Record<Direction, Queue> = {
    sent: { waiting: [], freeAt: 0 },
    received: { waiting: [], freeAt: 0 },
  };
  #speed: Throttle | null = null;
  #stalled: readonly Direction[] = [];
  readonly #held: ((isDelivered: boolean) => void)[] = [];

  /** Whether the pages must pass their messages through `carry`. */
  get isThrottled(): boolean {
    return this.#speed !== null || this.#stalled.length > 0;
  }

  /** Holds all messages in these directions from now on, and delivers or drops those that were held so far. */
  stall(directions: readonly Direction[], held: "deliver" | "drop"): void {
    this.#stalled = directions;
    for (const release of this.#held.splice(0)) release(held === "deliver");
  }

  /** The new speed also applies to the messages that are queued. */
  throttle(speed: Throttle | null): void {
    this.#speed = speed;
    for (const direction of ["sent", "received"] as const) {
      this.#queues[direction].freeAt = performance.now();
      this.#drain(direction);
    }
  }

  /** Resolves when a message of this size has crossed the line, or with false if it was dropped. */
  async carry(direction: Direction, bytes: number): Promise<boolean> {
    if (this.#stalled.includes(direction) && !(await new Promise((release) => this.#held.push(release)))) return false;
    if (this.#speed === null) return true;
    await new Promise<void>((arrive) => {
      if (this.#queues[direction].waiting.push({ bytes, queuedAt: performance.now(), arrive }) === 1)
        this.#drain(direction);
    });
    return true;
  }

  #drain(direction: Direction): void {
    const queue = this.#queues[direction];
    const { kbps = Number.POSITIVE_INFINITY, latencyMs = 0 } = this.#speed ?? {};
    clearTimeout(queue.timer);
    while (queue.waiting.length > 0) {
      const { bytes, queuedAt, arrive } = queue.waiting[0]!;
      const leftAt = Math.max(queue.freeAt, queuedAt) + (bytes * 8) / kbps;
      const waitMs = leftAt - performance.now();
      if (waitMs > 0) return void (queue.timer = setTimeout(() => this.#drain(direction), waitMs));
      queue.waiting.shift();
      queue.freeAt = leftAt;
      this.traffic[direction] += bytes;
      const flightMs = waitMs + latencyMs / 2;
      if (flightMs > 0) setTimeout(arrive, flightMs);
      else arrive();
    }
  }
}
