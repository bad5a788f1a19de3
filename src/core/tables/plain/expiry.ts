/** Reads an item's deadline, and refuses one that cannot be a time in milliseconds since 1970. */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { childOf, parsePath, valueAt } from "./attribute-path.ts";
import { Refused, quoted } from "../rows/refused.ts";
import type { Item } from "../table-request.ts";

/** September 2001. Timestamps in seconds, and durations of up to 31 years, are smaller. */
const EARLIEST: Millis = 1e12;
/** The year 33658. Timestamps since 2001 in microseconds or nanoseconds are larger. */
const LATEST: Millis = 1e15;
/** The usual ways to write "never": the last time that a Date can hold, and the largest safe integer. */
const NEVER: readonly Millis[] = [8.64e15, Number.MAX_SAFE_INTEGER];
const YEAR_MS: Millis = 365 * 24 * 3_600_000;

/**
 * Returns the `expiresAt` of the item's row, or 0 for never. `before` returns the stored item. A deadline that the
 * write does not change is not validated, so that a stored item with an implausible one can still be updated.
 */
export function expiryOf(expires: string, item: Item, before: () => Item | undefined, wall: Millis): Millis {
  const at = childOf(item, expires) ?? null;
  if (at === null) {
    const path = parsePath(expires) ?? [expires];
    const nested = valueAt(item, path);
    if (path.length === 1 || typeof nested !== "number" || nested === valueAt(before(), path)) return 0;
    throw new Refused(
      `The setting \`expires\` names a top-level attribute, but the item has ${quoted(expires)} in a nested object, ` +
        "so it would never expire",
    );
  }
  if (typeof at !== "number")
    throw new Refused(`The attribute ${quoted(expires)} must be a number: milliseconds since 1970`);
  if (!isDeadline(at, wall) && at !== childOf(before(), expires))
    throw new Refused(
      `The attribute ${quoted(expires)} must be a time in milliseconds since 1970, but ${at} ${mistakeIn(at)}`,
    );
  return Math.max(1, at);
}

function isDeadline(at: number, wall: Millis): boolean {
  // Tests with a fake clock may run before 2001, so their deadlines are compared with that clock.
  return NEVER.includes(at) || (at > 0 && at >= Math.min(EARLIEST, wall - YEAR_MS) && at < LATEST);
}

function mistakeIn(at: number): string {
  if (at <= 0) return "is not positive. For an item that never expires, omit the attribute or use null";
  if (at < EARLIEST / 1e3) return "looks like a duration. Add it to Date.now()";
  if (at < EARLIEST) return "looks like seconds (multiply by 1000) or a duration (add it to Date.now())";
  if (at < LATEST * 1e3) return "looks like microseconds. Divide it by 1000";
  if (at < LATEST * 1e6) return "looks like nanoseconds. Divide it by 1000000";
  return "is too large. For an item that never expires, omit the attribute or use null";
}
