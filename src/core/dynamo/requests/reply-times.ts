/**
 * A histogram of recent reply times for one kind of request, with four buckets per doubling, from 1 ms to about a
 * minute. Percentiles are at most 20% too high, and memory use is constant. At WEIGHT_MAX samples all counts are
 * halved, so old samples lose weight and past slowness fades.
 *
 * There is one histogram per kind of request rather than per peer, because a peer that is always slow would raise its
 * own percentile and never be hedged.
 *
 * Limits: BUCKETS counters; percentiles need SAMPLES_MIN samples.
 */

import type { Millis } from "../protocol/identifiers.ts";

const BUCKETS = 64;
export const SAMPLES_MIN = 64;
export const WEIGHT_MAX = 1_024;

/** Upper bounds in milliseconds: powers of the fourth root of 2, computed by doubling so that all machines agree. */
const BOUNDS: readonly Millis[] = ((): Millis[] => {
  const bounds = [1, 1.189, 1.414, 1.682];
  while (bounds.length < BUCKETS) bounds.push(2 * bounds[bounds.length - 4]!);
  return bounds;
})();

export class ReplyTimes {
  readonly #counts = new Array<number>(BUCKETS).fill(0);
  #weight = 0;

  /** The number of samples, after halving. */
  get weight(): number {
    return this.#weight;
  }

  get memory(): unknown {
    return this.#counts;
  }

  record(elapsedMs: Millis): void {
    const at = BOUNDS.findIndex((bound) => elapsedMs <= bound);
    this.#counts[at < 0 ? BUCKETS - 1 : at]!++;
    if (++this.#weight < WEIGHT_MAX) return;
    this.#weight = 0;
    this.#counts.forEach((count, i) => {
      this.#counts[i] = count >> 1;
      this.#weight += count >> 1;
    });
  }

  /** The time within which `share` of the replies arrived, rounded up to a bucket. Undefined with too few samples. */
  percentile(share: number): Millis | undefined {
    if (this.#weight < SAMPLES_MIN) return undefined;
    let left = Math.ceil(share * this.#weight);
    const at = this.#counts.findIndex((count) => (left -= count) <= 0);
    return BOUNDS[at < 0 ? BUCKETS - 1 : at];
  }
}
