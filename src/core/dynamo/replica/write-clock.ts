/**
 * Timestamps for this node's writes. A timestamp follows the wall clock, but is always later than the node's last write
 * of the key and than any version of the key that its clients have read. Under last-write-wins, a tab's writes
 * therefore keep their order even within one millisecond, and a write replaces what its author has seen.
 *
 * A wrong clock must not spread, so timestamps that are more than CLOCKS_DIFFER_MS ahead are ignored. `mint.ts` lets a
 * write replace such a version.
 *
 * Limits: the timestamps of KEYS_MAX keys.
 */

import type { DvvSet } from "./dvvset.ts";
import type { Key, Millis } from "../protocol/identifiers.ts";

/** No write takes this long to arrive, so a version that is further ahead than this indicates a wrong clock. */
export const CLOCKS_DIFFER_MS: Millis = 10_000;

const KEYS_MAX = 1_024;

export class WriteClock {
  /** The lower bound for new timestamps: the wall clock at the last write, or a time after those of evicted keys. */
  #floor: Millis = 0;
  /**
   * The latest timestamp of each key, unless it is below `#floor`. With a single timestamp for all keys, a node that
   * writes more than once per millisecond would run ahead of the wall clock, and its writes would beat later ones.
   */
  readonly #latest = new Map<Key, Millis>();

  get memory(): unknown {
    return [this.#floor, this.#latest];
  }

  /** Returns the timestamp for a new write. `wall` is the current wall-clock time. */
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
