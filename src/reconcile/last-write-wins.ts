/**
 * Last write wins: keeps the sibling with the latest wall-clock time (paper, section 4.4, "timestamp based
 * reconciliation", used for the shoppers' session data). It is simple, but it loses all concurrent writes
 * except one, and a clock that runs ahead wins. It suits values that are always replaced as a whole.
 */

import { pairwise, type Reconcile } from "./strategy.ts";

/**
 * Creates a last-write-wins strategy.
 *
 * @param atOf Returns a value's wall-clock time, in milliseconds since 1970.
 * @param tieOf Returns a string that is unique to the value, so that every node breaks ties in the same way.
 */
export function lastWriteWins<T>(atOf: (value: T) => number, tieOf: (value: T) => string): Reconcile<T> {
  return pairwise((a, b) => {
    if (atOf(a) !== atOf(b)) return atOf(a) > atOf(b) ? a : b;
    return tieOf(a) >= tieOf(b) ? a : b;
  });
}
