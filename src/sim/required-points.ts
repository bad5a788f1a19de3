/**
 * The situations that a run of many seeds must reach. A run that misses one has stopped exercising a dangerous case.
 */

import { applicationPoints, daysPoints, forgettingPoints, mailboxPoints } from "./application-points.ts";
import { sometimesPoints, tablePoints } from "./checkers/sometimes.ts";
import { guestPoints } from "./guests/guest-points.ts";
import { linePoints } from "./lines/line-plan.ts";
import { mixedPoints, splitPoints } from "./partitions/split-points.ts";
import type { WorkloadChoice } from "./workloads.ts";

/** The number of seeds from which the points are required. Short seeds need more. */
const REQUIRED: Readonly<Record<string, readonly [seedsMin: number, points: readonly string[]]>> = {
  buckets: [50, sometimesPoints],
  "buckets,tables": [50, tablePoints],
  guests: [200, guestPoints],
  splits: [200, splitPoints],
  lines: [100, linePoints],
  application: [200, applicationPoints],
  "application,forgetting": [100, forgettingPoints],
  days: [50, daysPoints],
  "days,mailbox": [50, mailboxPoints],
  mixed: [200, mixedPoints],
};

export function requiredPoints(workloads: WorkloadChoice, seeds: number): readonly string[] {
  const [seedsMin = Infinity, points = []] = REQUIRED[String(workloads)] ?? [];
  return seeds >= seedsMin ? points : [];
}
