/** A set of strings in the order of their UTF-16 code units. */

import type { KeyRange } from "../core/ring/key-range.ts";

/** A run that grows beyond this length is split in half, so that an insert or delete moves few keys. */
const RUN_KEYS_MAX = 512;

export class SortedKeys {
  /** All keys, in order. Keys in run i are less than `#bounds[i]`; keys in later runs are greater or equal. */
  readonly #runs: string[][] = [[]];
  readonly #bounds: string[] = [];

  add(key: string): void {
    const i = upperBound(this.#bounds, key);
    const run = this.#runs[i]!;
    const at = upperBound(run, key);
    if (at > 0 && run[at - 1] === key) return;
    run.splice(at, 0, key);
    if (run.length <= RUN_KEYS_MAX) return;
    const upper = run.splice(RUN_KEYS_MAX / 2);
    this.#runs.splice(i + 1, 0, upper);
    this.#bounds.splice(i, 0, upper[0]!);
  }

  delete(key: string): void {
    const i = upperBound(this.#bounds, key);
    const run = this.#runs[i]!;
    const at = upperBound(run, key) - 1;
    if (run[at] !== key) return;
    run.splice(at, 1);
    if (run.length > 0 || i === 0) return;
    this.#runs.splice(i, 1);
    this.#bounds.splice(i - 1, 1);
  }

  all(): readonly string[] {
    return this.#runs.flat();
  }

  /** The keys that are greater than `key`, ascending. */
  *after(key: string): Generator<string> {
    for (let i = upperBound(this.#bounds, key); i < this.#runs.length; i++) {
      const run = this.#runs[i]!;
      for (let at = upperBound(run, key); at < run.length; at++) yield run[at]!;
    }
  }

  /** The first `countMax` keys of the range, in its order. */
  list({ from, before, reverse, countMax }: KeyRange): string[] {
    const keys: string[] = [];
    const [start, step] = reverse ? [before, -1] : [from, 1];
    for (let i = upperBound(this.#bounds, start); i >= 0 && i < this.#runs.length; i += step) {
      const run = this.#runs[i]!;
      // Start at the last key that is not greater than `start`. That key may itself be outside the range.
      const first = upperBound(run, start) - 1;
      for (let at = reverse ? first : Math.max(0, first); at >= 0 && at < run.length; at += step) {
        const key = run[at]!;
        if (keys.length >= countMax || (reverse ? key < from : key >= before)) return keys;
        if (key >= from && key < before) keys.push(key);
      }
    }
    return keys;
  }
}

/** The index of the first key after `after` in the sorted `keys`. */
function upperBound(keys: readonly string[], after: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (keys[middle]! <= after) low = middle + 1;
    else high = middle;
  }
  return low;
}
