/**
 * Dates recent versions by the page's own clock, so that a call can tell which of them existed when it was made. What
 * counts is when a version reached a node, because the date that its writer gave it may come from a wrong clock.
 *
 * Limit: a node's clock that is behind the page's by less than a read takes to get there passes for correct.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { RequestReport } from "../../core/dynamo/protocol/message.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import { type Version, unseenBy } from "./version-order.ts";

/** Browsers round the wall clock and the monotonic clock, so they can disagree about a duration by this much. */
export const ROUNDING_MS: Millis = 4;

/**
 * Converts the arrival times in a read's report to the page's clock. An age omits the time that the reply took, so it
 * gives only the latest possible arrival. The node's date is exact if the clocks agree, which they cannot if the node
 * claims to have answered before it was asked.
 */
export function onOwnClock(report: RequestReport, askedAt: Millis, answeredAt: Millis): RequestReport {
  const ages = report.ages?.map(({ operation, ageMs, arrivedAt }) => {
    const isBehind = arrivedAt + ageMs + ROUNDING_MS < askedAt;
    return { operation, ageMs, arrivedAt: Math.min(answeredAt - ageMs, isBehind ? Infinity : arrivedAt) };
  });
  return ages ? { ...report, ages } : report;
}

/**
 * Adds arrival times for the versions that the device has, but the reply of a quorum lacks. A pushed change can
 * overtake a read, and would otherwise be dated by its writer's clock. The device had them all by `cachedAt`.
 */
export function withOvertakers(report: RequestReport, reply: DvvSet, cached: DvvSet, cachedAt: Millis): RequestReport {
  const ages = unseenBy(reply.clock, cached.siblings).map(({ operation }) => ({
    operation,
    ageMs: 0,
    arrivedAt: cachedAt,
  }));
  return ages.length === 0 ? report : { ...report, ages: [...(report.ages ?? []), ...ages] };
}

/**
 * The time by which the version had been written, given a report from `onOwnClock`. Undefined if the version is not
 * recent, or no node that answered the read knows its age.
 */
export function writtenAt(report: RequestReport | undefined, { operation, at }: Version): Millis | undefined {
  const arrivals = report?.ages?.flatMap((each) => (each.operation === operation ? each.arrivedAt : [])) ?? [];
  if (arrivals.length === 0) return undefined;
  const first = Math.min(...arrivals);
  // The writer's date breaks the tie with a call from the very millisecond of the arrival.
  return at < first ? first - 1 : first;
}
