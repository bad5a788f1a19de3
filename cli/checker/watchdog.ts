/**
 * Notices from another thread that one call of a solution does not end. The sandbox checks its time limit only every
 * 10,000 steps, which take minutes in a loop around a slow built-in function.
 */

/** The cells of the shared memory: the numbers of the current search and call, and 1 while the solution's code runs. */
export const CELL = { search: 0, call: 1, isInSolution: 2 } as const;
/** This is well above the sandbox's own limit, so that a busy computer costs no student a point. */
const CALL_SECONDS_MAX = 5;

/** What the worker is given. */
export interface Watch {
  readonly cells: Int32Array;
  /** The searches in which the solution hung during earlier attempts at this job. */
  readonly hung: readonly number[];
}

export class Watchdog {
  readonly cells = new Int32Array(new SharedArrayBuffer(3 * Int32Array.BYTES_PER_ELEMENT));
  #call = 0;
  #seconds = 0;

  /** Returns the number of the search in which the solution hangs, if it does. */
  onSecond(): number | undefined {
    const call = Atomics.load(this.cells, CELL.call);
    this.#seconds = call === this.#call ? this.#seconds + Atomics.load(this.cells, CELL.isInSolution) : 0;
    this.#call = call;
    return this.#seconds >= CALL_SECONDS_MAX ? Atomics.load(this.cells, CELL.search) : undefined;
  }
}
