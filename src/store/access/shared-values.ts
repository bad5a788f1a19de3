/** Recognizes the values that `reclaim` must spare: one person has written them last, but many have changed them. */

import { type Person, personIn } from "../../core/access/person.ts";
import { withoutMarkers } from "../../core/forgetting/markers.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import type { Clock } from "../../core/replica/dvvset.ts";
import { lineOf } from "../../reconcile/actor-ages.ts";
import { writersIn } from "../../reconcile/stored-writers.ts";

const FILE_PART = /^[^/]*\/(files|uploads|\$chunks)\//;
/** The first bytes of a sealed value (`buckets/value-cipher.ts`), whose code this call does not load. */
const SEALED = [0xff, 0x54, 0x53];

/** Whether the value is a counter, set or record with changes that are not the persons' own, or may be one. */
export function holdsOthersChanges(key: Key, value: Uint8Array, clock: Clock, persons: readonly Person[]): boolean {
  const entries = withoutMarkers(clock);
  const hasOthers = entries.some(({ actor }) => !persons.includes(personIn(actor) ?? ""));
  if (SEALED.every((byte, i) => value[i] === byte)) return hasOthers && !FILE_PART.test(key);
  const writers = writersIn(value);
  // The entries of other writers may have been forgotten in the clock, but their changes stay in the value.
  return writers !== undefined && (hasOthers || writers.size > entries.length || lineOf(writers) > 0);
}
