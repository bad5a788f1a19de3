/**
 * Counts integers in logarithmic buckets, so that percentiles up to the 99.9th take a few kilobytes for any amount of
 * data.
 *
 * Each value below 32 has its own bucket. Above that, each power-of-two range is divided into 32 buckets of equal
 * width. A percentile is reported as the midpoint of its bucket, with a relative error of at most PERCENTILE_ERROR_MAX.
 * Count, sum and maximum are exact. Merging adds the counts per bucket, so it is commutative and associative.
 *
 * Limits: BUCKETS_MAX buckets. Values are clamped to the range from 0 to VALUE_MAX, and fractions are truncated.
 */

/** Buckets per doubling. */
const STEPS = 32;
const STEP_BITS = 5;
/** The largest value that is recorded without clamping. In microseconds, this is 71 minutes. */
export const VALUE_MAX = 0xffff_ffff;
export const BUCKETS_MAX = STEPS * (32 - STEP_BITS + 1);
/** Half a bucket: 1.6 percent. */
export const PERCENTILE_ERROR_MAX = 1 / (2 * STEPS);

/** A histogram as plain data. */
export interface HistogramData {
  readonly sum: number;
  /** The largest number counted; 0 if there is none. */
  readonly max: number;
  /** The non-empty buckets, sorted by index. */
  readonly buckets: readonly { readonly bucket: number; readonly count: number }[];
}

export const EMPTY_HISTOGRAM: HistogramData = { sum: 0, max: 0, buckets: [] };

function bucketOf(value: number): number {
  if (value < STEPS) return value;
  const shift = 31 - Math.clz32(value) - STEP_BITS;
  return STEPS * shift + (value >>> shift);
}

/** The smallest number in a bucket. */
export function leastOf(bucket: number): number {
  if (bucket < 2 * STEPS) return bucket;
  const shift = (bucket >>> STEP_BITS) - 1;
  return (bucket - STEPS * shift) * 2 ** shift;
}

/** The midpoint of a bucket's range. */
function middleOf(bucket: number): number {
  return (leastOf(bucket) + leastOf(bucket + 1) - 1) / 2;
}

export class Histogram {
  readonly #counts = new Map<number, number>();
  #count = 0;
  #sum = 0;
  #max = 0;

  get count(): number {
    return this.#count;
  }

  get sum(): number {
    return this.#sum;
  }

  get max(): number {
    return this.#max;
  }

  /** 0 if nothing was counted. */
  get mean(): number {
    return this.#count === 0 ? 0 : this.#sum / this.#count;
  }

  get data(): HistogramData {
    const buckets = [...this.#counts].map(([bucket, count]) => ({ bucket, count }));
    return { sum: this.#sum, max: this.#max, buckets: buckets.sort((a, b) => a.bucket - b.bucket) };
  }

  add(value: number): void {
    const whole = Math.min(VALUE_MAX, Math.max(0, Math.floor(value)));
    this.#into(bucketOf(whole), 1);
    this.#sum += whole;
    this.#max = Math.max(this.#max, whole);
  }

  /** Merges another histogram into this one, and returns this histogram. */
  include({ sum, max, buckets }: HistogramData): this {
    for (const { bucket, count } of buckets) this.#into(bucket, count);
    this.#sum += sum;
    this.#max = Math.max(this.#max, max);
    return this;
  }

  /**
   * Returns the nearest-rank percentile, to within PERCENTILE_ERROR_MAX. The maximum is exact, and an empty histogram
   * returns 0. `percent` is rounded to three decimal places.
   */
  percentile(percent: number): number {
    const rank = Math.max(1, Math.ceil((Math.round(percent * 1_000) * this.#count) / 100_000));
    if (rank >= this.#count) return this.#max;
    let below = 0;
    for (const { bucket, count } of this.data.buckets) {
      below += count;
      if (below >= rank) return Math.min(this.#max, middleOf(bucket));
    }
    return this.#max;
  }

  #into(bucket: number, count: number): void {
    this.#counts.set(bucket, (this.#counts.get(bucket) ?? 0) + count);
    this.#count += count;
  }
}
