/** The simulated clock and the events that are still to come. */

/** Within a millisecond, outages end, then outages begin, and then the rest happens in the order of planning. */
const RANKS = { recovery: 0, outage: 1, other: 2 } as const;

export class Agenda {
  nowMs = 0;
  /** The next event is the last. The simulator's limits on floods bound the length. */
  readonly #events: { readonly key: number; readonly atMs: number; readonly run: () => void }[] = [];

  at(atMs: number, run: () => void, rank: keyof typeof RANKS = "other"): void {
    const key = atMs * 3 + RANKS[rank];
    let [low, high] = [0, this.#events.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#events[middle]!.key > key) low = middle + 1;
      else high = middle;
    }
    this.#events.splice(low, 0, { key, atMs, run });
  }

  /** Runs events until the next one is later than `untilMs`, or until `isDone`. */
  run(untilMs: number, isDone: () => boolean): void {
    while (!isDone()) {
      const event = this.#events.at(-1);
      if (event === undefined || event.atMs > untilMs) {
        if (untilMs !== Infinity) this.nowMs = Math.max(this.nowMs, untilMs);
        return;
      }
      this.#events.pop();
      this.nowMs = Math.max(this.nowMs, event.atMs);
      event.run();
    }
  }
}
