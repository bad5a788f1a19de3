/**
 * Reconciliation is how an application resolves siblings (paper, section 4.4: semantic reconciliation). Siblings are
 * versions that were written without knowledge of each other. A strategy merges them into one value, and the next put,
 * with the context of the read, replaces them all.
 *
 * A good strategy is commutative, associative and idempotent. Its result then depends neither on the order of the
 * siblings nor on duplicates, so two nodes that reconcile independently get the same value. Strategies differ in what
 * they lose and what they resurrect; their tests show this for an example conflict.
 */

import { assert } from "../base/assert.ts";

/** Merges one or more siblings, given in any order, into one value. */
export type Reconcile<T> = (siblings: readonly T[]) => T;

/** Creates a strategy that merges siblings two at a time. */
export function pairwise<T>(merge: (a: T, b: T) => T): Reconcile<T> {
  return (siblings) => {
    const [first, ...rest] = siblings;
    assert(first !== undefined, "there is nothing to reconcile");
    return rest.reduce(merge, first);
  };
}
