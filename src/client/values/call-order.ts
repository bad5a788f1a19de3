/**
 * Tells which versions existed when a call was made. The date that a writer gave its version may come from a wrong
 * clock, so only elapsed times count: how long a replica has held the version, and how long ago the call was made.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { RequestReport } from "../../core/dynamo/protocol/message.ts";
import type { Version } from "./version-order.ts";

/** Browsers round the wall clock and the monotonic clock, so they can disagree about a duration by this much. */
const ROUNDING_MS: Millis = 4;

export type CallTime = Readonly<Record<"wall" | "now", Millis>>;

/** The monotonic clock stops while a device sleeps, and the wall clock may be set back, so the longer time counts. */
export function elapsedSince(called: CallTime, clock: Record<keyof CallTime, () => Millis>): Millis {
  return Math.max(clock.now() - called.now, clock.wall() - called.wall - ROUNDING_MS);
}

/**
 * How old the version is at the least. Undefined if no replica has said so in this read. An age omits the time that
 * the reply took, so a version from the last round trip before a call cannot be told from one that came after it.
 */
export function ageOf(report: RequestReport | undefined, { operation }: Version): Millis | undefined {
  return report?.ages?.find((each) => each.operation === operation)?.ageMs;
}
