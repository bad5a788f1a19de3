/** Reads the writers of a stored counter, set or record, for code that does not know the value's bucket. */

import { utf8Decode } from "../base/bytes.ts";
import type { Seen } from "./actor-ages.ts";
import { pairsOf, positiveOf } from "./canonical-json.ts";

/** Each of these is followed by the list of the value's actors. */
const FORMATS: readonly unknown[] = ["counter/1", "set/1", "record/1"];

/** Undefined for any other kind of value. */
export function writersIn(value: Uint8Array): Seen | undefined {
  const text = utf8Decode(value) ?? "";
  if (!FORMATS.some((format) => text.includes(`["${String(format)}",`))) return undefined;
  try {
    const json: unknown = JSON.parse(text);
    const history: unknown = Array.isArray(json) ? json : (json as { $tabring?: unknown }).$tabring;
    const [format, writers] = Array.isArray(history) ? (history as unknown[]) : [];
    const steps = pairsOf(writers, (step) => positiveOf(Array.isArray(step) ? step[0] : step));
    return FORMATS.includes(format) && steps !== undefined ? new Map(steps) : undefined;
  } catch {
    return undefined;
  }
}
