/**
 * The times of this node's writes: the wall clock, but always later than the node's last write of the key and than
 * what its clients have read of it. So where the last write wins, the writes of a tab keep their order,
 * even within a millisecond, and a write replaces what it has seen.
 *
 * A wrong clock must not spread: times that are more than CLOCKS_DIFFER_MS ahead are ignored. `mint.ts` lets a
 * write replace such a version.
 *
 * Limits: the times of KEYS_MAX keys.
 */

import type { DvvSet } from "./dvvset.ts";
import type { Key, Millis } from "../protocol/identifiers.ts";

/** No write takes this long to arrive. If two writes differ by more, one of their clocks is wrong. */
export const CLOCKS_DIFFER_MS: Millis = 10_000;

const KEYS_MAX = 1_024;

export class WriteClock {
  /** No write is dated earlier: the wall clock at the last write, or a time after those of forgotten keys. */
  #floor: Millis = 0;
  /**
   * The latest time of each key, unless it is below the floor. With one time for all keys, a node that writes more than
   * once a millisecond would run ahead of the clock, and its writes would win over later ones.
   */
  readonly #latest = new Map<Key, Millis>();

  get memory(): unknown {
    return [this.#floor, this.#latest];
  }

  /** The time for a new write. `wall` is the present wall-clock time. */
  stamp(key: Key, wall: Millis): Millis {
    if (this.#floor < wall || this.#floor - wall > CLOCKS_DIFFER_MS) this.#floor = wall;
    const latest = this.#latest.get(key) ?? -1;
    const at = latest - wall > CLOCKS_DIFFER_MS ? wall : Math.max(this.#floor, latest + 1);
    this.#remember(key, at);
    return at;
  }

  /** A client of this node has read these versions. */
  saw(key: Key, set: DvvSet): void {
    for (const { at } of set.siblings)
      if (at >= this.#floor && at > (this.#latest.get(key) ?? -1)) this.#remember(key, at);
  }

  #remember(key: Key, at: Millis): void {
    if (this.#latest.set(key, at).size <= KEYS_MAX) return;
    const times = [...this.#latest.values()].sort((a, b) => a - b);
    this.#floor = Math.max(this.#floor, times[KEYS_MAX / 2]! + 1);
    for (const [each, time] of this.#latest) if (time < this.#floor) this.#latest.delete(each);
  }
}
