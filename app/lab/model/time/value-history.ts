/** A time-ordered history of values. Each value is valid until the next one. */

import type { Millis } from "../../../../src/core/dynamo/protocol/identifiers.ts";

export interface Moment<Value> {
  readonly at: Millis;
  readonly what: Value;
}

/** Returns the value that was valid at the given time, or undefined if the history starts later. */
export function momentAt<Value>(moments: readonly Moment<Value>[], at: Millis): Value | undefined {
  const count = countUpTo(moments, at);
  return count === 0 ? undefined : moments[count - 1]!.what;
}

/** The number of entries up to and including this time. */
export function countUpTo(moments: readonly { readonly at: Millis }[], at: Millis): number {
  let [low, high] = [0, moments.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (moments[middle]!.at <= at) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Removes the values that had already been replaced by the given time. */
export function forgetBefore<Value>(moments: Moment<Value>[], at: Millis): void {
  const over = countUpTo(moments, at) - 1;
  if (over > 0) moments.splice(0, over);
}
