/** A device's slow line in a {@link MemoryHub}. All links of the device share it. */

import type { Clock } from "./ports.ts";

export interface LineSpeed {
  /** Kilobits a second, in each direction. Unlimited if omitted. */
  readonly kbps?: number | undefined;
  /** Added to every round trip, half in each direction. */
  readonly latencyMs?: number | undefined;
}

export class MemoryLine {
  /** A change applies from the next frame on, including the frames that are queued. */
  speed: LineSpeed = {};
  readonly up: Direction;
  readonly down: Direction;

  constructor(clock: Clock) {
    this.up = new Direction(clock, this);
    this.down = new Direction(clock, this);
  }
}

/** An unbounded first-in, first-out queue that the sender cannot see, like the buffers of a kernel and a modem. */
class Direction {
  readonly #clock: Clock;
  readonly #line: MemoryLine;
  readonly #queue: { readonly bytes: number; readonly arrive: () => void }[] = [];
  /** How many bytes have crossed the line. */
  bytes = 0;

  constructor(clock: Clock, line: MemoryLine) {
    this.#clock = clock;
    this.#line = line;
  }

  carry(bytes: number, arrive: () => void): void {
    if (this.#queue.push({ bytes, arrive }) === 1) this.#sendFirst();
  }

  #sendFirst(): void {
    const { bytes, arrive } = this.#queue[0]!;
    const { kbps = Number.POSITIVE_INFINITY, latencyMs = 0 } = this.#line.speed;
    this.#clock.after((bytes * 8) / kbps, () => {
      this.bytes += bytes;
      this.#queue.shift();
      this.#clock.after(latencyMs / 2, arrive);
      if (this.#queue.length > 0) this.#sendFirst();
    });
  }
}
