/** Reconstructs a key's state at an earlier time from its historical records; see `history-ledger.ts`. */

import { type DvvSet, EMPTY, sync } from "../../dynamo/replica/dvvset.ts";
import type { Millis } from "../../dynamo/protocol/identifiers.ts";

/** Joins those records of a key whose versions were all written by `moment`, according to the writers' wall clocks. */
export function stateAt(sets: Iterable<DvvSet>, moment: Millis): DvvSet {
  let state = EMPTY;
  for (const set of sets)
    if (set.siblings.every(({ at }) => at <= moment)) state = state === EMPTY ? set : sync(state, set);
  return state;
}
