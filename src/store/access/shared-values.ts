/** Recognizes the values that `reclaim` must spare: one person has written them last, but many have changed them. */

import { utf8Decode } from "../../base/bytes.ts";
import { type Person, personIn } from "../../core/access/person.ts";
import { withoutMarkers } from "../../core/forgetting/markers.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import type { Clock } from "../../core/replica/dvvset.ts";

const FILE_PART = /^[^/]*\/(files|uploads|\$chunks)\//;
/** The first bytes of a sealed value (`buckets/value-cipher.ts`), whose code this call does not load. */
const SEALED = [0xff, 0x54, 0x53];
/** The formats of `reconcile/`, each of which is followed by the list of its writers. */
const FORMATS: readonly unknown[] = ["counter/1", "set/1", "record/1"];

/** Whether the value is a counter, set or record with changes that are not the persons' own, or may be one. */
export function holdsOthersChanges(key: Key, value: Uint8Array, clock: Clock, persons: readonly Person[]): boolean {
  const entries = withoutMarkers(clock);
  const hasOthers = entries.some(({ actor }) => !persons.includes(personIn(actor) ?? ""));
  if (SEALED.every((byte, i) => value[i] === byte)) return hasOthers && !FILE_PART.test(key);
  const writers = writersIn(value);
  // The entries of other writers may have been forgotten in the clock, but they stay in the value.
  return writers !== undefined && (hasOthers || writers > entries.length);
}

function writersIn(value: Uint8Array): number | undefined {
  const text = utf8Decode(value) ?? "";
  if (!FORMATS.some((format) => text.includes(`["${String(format)}",`))) return undefined;
  try {
    const json: unknown = JSON.parse(text);
    const history: unknown = Array.isArray(json) ? json : (json as { $tabring?: unknown }).$tabring;
    const [format, writers] = Array.isArray(history) ? (history as unknown[]) : [];
    return FORMATS.includes(format) && Array.isArray(writers) ? writers.length : undefined;
  } catch {
    return undefined;
  }
}
