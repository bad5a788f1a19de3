/** Estimates the size of a record, for the limits of pages and relayed windows. */

import type { DvvSet } from "./dvvset.ts";

/** Shorter clocks are not counted, because the limits on the number of records already bound them. */
const LONG_CLOCK_ENTRIES = 128;
const ENTRY_BYTES = 32;
const HELD_OVERHEAD_BYTES = 400;

/** Counts long clocks as well as values, or a page of small values with many writers could exceed a message. */
export function recordBytes({ clock, siblings }: DvvSet): number {
  let bytes = clock.length < LONG_CLOCK_ENTRIES ? 0 : ENTRY_BYTES * clock.length;
  for (const { value } of siblings) bytes += value?.length ?? 0;
  return bytes;
}

/** The size of a record in the memory of a relayed window. */
export const heldBytes = (set: DvvSet): number => HELD_OVERHEAD_BYTES + recordBytes(set);
