/**
 * Data about the recent past, divided into time slices of equal length. The caller fills the current slice, and a slice
 * is dropped when it falls out of the window. Slices are created on demand. The caller supplies the time, which must be
 * monotonic.
 *
 * Limits: `slicesMax` slices.
 */

export class RollingWindow<Slice> {
  readonly #sliceMs: number;
  readonly #slicesMax: number;
  readonly #make: () => Slice;
  /** Keyed by slice number since time 0, in ascending order. */
  readonly #slices = new Map<number, Slice>();

  /** The current slice counts as one of the `slicesMax`. */
  constructor(sliceMs: number, slicesMax: number, make: () => Slice) {
    this.#sliceMs = sliceMs;
    this.#slicesMax = slicesMax;
    this.#make = make;
  }

  /** Returns the current slice for the caller to fill. */
  at(nowMs: number): Slice {
    let slice = this.#slices.get(Math.floor(nowMs / this.#sliceMs));
    if (slice === undefined) this.#slices.set(this.#forget(nowMs), (slice = this.#make()));
    return slice;
  }

  /** The remaining slices, newest first; `age` 0 is the current one. */
  recent(nowMs: number): { readonly age: number; readonly slice: Slice }[] {
    const now = this.#forget(nowMs);
    return [...this.#slices].reverse().map(([number, slice]) => ({ age: now - number, slice }));
  }

  /** How much of the time from `sinceMs` until now lies within the window. */
  coveredMs(nowMs: number, sinceMs: number): number {
    const from = (Math.floor(nowMs / this.#sliceMs) - this.#slicesMax + 1) * this.#sliceMs;
    return Math.max(0, nowMs - Math.max(from, sinceMs));
  }

  #forget(nowMs: number): number {
    const now = Math.floor(nowMs / this.#sliceMs);
    for (const number of this.#slices.keys()) {
      if (number > now - this.#slicesMax) break;
      this.#slices.delete(number);
    }
    return now;
  }
}
