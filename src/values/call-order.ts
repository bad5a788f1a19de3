/** Decides whether a recent version is older than a call, although the clocks of the two devices may differ. */

import type { Millis } from "../core/protocol/identifiers.ts";
import type { RequestReport } from "../core/protocol/message.ts";
import { CLOCKS_DIFFER_MS } from "../core/replica/write-clock.ts";
import type { Version } from "./version-order.ts";

/** Undefined if the version is not recent, or no node that answered the read knows its age. */
export function ageIn(report: RequestReport | undefined, { operation }: Version): Millis | undefined {
  return report?.ages?.find((each) => each.operation === operation)?.ageMs;
}

/**
 * An age omits the time that the reply took, so it can prove only that the version is older than the call. Otherwise
 * the version arrived around the call or later. Its date then decides, unless it is too early to be true.
 */
export function precedesCall({ at }: Version, ageMs: Millis, calledAt: Millis, sinceCallMs: Millis): boolean {
  return ageMs >= sinceCallMs || isJustBefore(at, calledAt);
}

export function isJustBefore(at: Millis, calledAt: Millis): boolean {
  return at < calledAt && calledAt - at <= CLOCKS_DIFFER_MS;
}
