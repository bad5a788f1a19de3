/** A set of strings in the order of their UTF-16 code units. */

import type { KeyRange } from "../core/ring/key-range.ts";

/** A run of keys is halved above this length, so that a write moves few keys. */
const RUN_KEYS_MAX = 512;

export class SortedKeys {
  /** All keys, in order. Those of run i are below `#bounds[i]`, and those of later runs are not. */
  readonly #runs: string[][] = [[]];
  readonly #bounds: string[] = [];

  add(key: string): void {
    const i = firstBehind(this.#bounds, key);
    const run = this.#runs[i]!;
    const at = firstBehind(run, key);
    if (at > 0 && run[at - 1] === key) return;
    run.splice(at, 0, key);
    if (run.length <= RUN_KEYS_MAX) return;
    const upper = run.splice(RUN_KEYS_MAX / 2);
    this.#runs.splice(i + 1, 0, upper);
    this.#bounds.splice(i, 0, upper[0]!);
  }

  delete(key: string): void {
    const i = firstBehind(this.#bounds, key);
    const run = this.#runs[i]!;
    const at = firstBehind(run, key) - 1;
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
    for (let i = firstBehind(this.#bounds, key); i < this.#runs.length; i++) {
      const run = this.#runs[i]!;
      for (let at = firstBehind(run, key); at < run.length; at++) yield run[at]!;
    }
  }

  /** The first `countMax` keys of the range, in its order. */
  list({ from, before, reverse, countMax }: KeyRange): string[] {
    const keys: string[] = [];
    const [start, step] = reverse ? [before, -1] : [from, 1];
    for (let i = firstBehind(this.#bounds, start); i >= 0 && i < this.#runs.length; i += step) {
      const run = this.#runs[i]!;
      // The walk begins at the last key up to `start`, which may itself be outside the range.
      const first = firstBehind(run, start) - 1;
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
function firstBehind(keys: readonly string[], after: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (keys[middle]! <= after) low = middle + 1;
    else high = middle;
  }
  return low;
}
