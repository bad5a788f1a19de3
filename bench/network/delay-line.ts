/** The arithmetic of a shaped line: when each packet arrives, and what has crossed. It does no I/O. */

export interface Speed {
  /** The rate in each direction, including IP headers. */
  readonly kbps: number;
  readonly roundTripMs: number;
  /** The share of packets that are lost in each direction. */
  readonly loss: number;
}

export type Direction = "up" | "down";

/** What crossed a line in a span of time. */
export interface Usage {
  /** Bytes that the device sent, including IP headers and lost packets. */
  readonly up: number;
  /** Bytes that were sent to the device, likewise. */
  readonly down: number;
  /** The longest chain of packets in which each was sent after the one before it had arrived, in round trips. */
  readonly trips: number;
}

/** A packet that would wait longer than this is dropped, as in a router with a full buffer. */
const QUEUE_MS_MAX = 300;

export class DelayLine {
  readonly #speed: Speed;
  readonly #random: () => number;
  readonly #freeAt = { up: 0, down: 0 };
  /** The length of the longest chain that has arrived in each direction, in crossings. */
  readonly #chain = { up: 0, down: 0 };
  /** The totals after each packet. A line lives for one measurement, which bounds the list. */
  readonly #totals: (Usage & { readonly at: number })[] = [{ at: 0, up: 0, down: 0, trips: 0 }];

  constructor(speed: Speed, random: () => number) {
    this.#speed = speed;
    this.#random = random;
  }

  /** Returns undefined if the packet is lost. Otherwise the caller must call `arrive` at the time `at`. */
  send(direction: Direction, bytes: number, now: number): { readonly at: number; arrive(): void } | undefined {
    const { kbps, roundTripMs, loss } = this.#speed;
    const last = this.#totals.at(-1)!;
    this.#totals.push({ ...last, at: now, [direction]: last[direction] + bytes });
    const startAt = Math.max(now, this.#freeAt[direction]);
    if (startAt - now > QUEUE_MS_MAX) return undefined;
    this.#freeAt[direction] = startAt + (bytes * 8) / kbps;
    if (this.#random() < loss) return undefined;
    const chain = this.#chain[direction === "up" ? "down" : "up"] + 1;
    const at = this.#freeAt[direction] + roundTripMs / 2;
    const arrive = (): void => {
      this.#chain[direction] = Math.max(this.#chain[direction], chain);
      this.#totals.push({ ...this.#totals.at(-1)!, at, trips: Math.floor(this.#chain.down / 2) });
    };
    return { at, arrive };
  }

  usage(from: number, to: number): Usage {
    const totalsAt = (time: number): Usage => this.#totals.findLast(({ at }) => at <= time)!;
    const [first, last] = [totalsAt(from), totalsAt(to)];
    return { up: last.up - first.up, down: last.down - first.down, trips: last.trips - first.trips };
  }
}
