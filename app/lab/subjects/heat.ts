/** The writes to a partitioned table: by partition, against the share that each may use, and over time. */

import { type TableHeat, tableHeat } from "../model/views/table-heat.ts";
import { count } from "../../shared/words.ts";
import { nodeLabel } from "../node-label.ts";
import { nameOf } from "./latest-request.ts";
import type { Subject, SubjectOf } from "./subject.ts";

export interface HeatSubject extends Subject, TableHeat {
  /** The label of each partition's leader. */
  readonly leaders: readonly string[];
  /** The writes a second that each partition may use. Undefined if all partitions have one budget. */
  readonly share: number | undefined;
  readonly budget: string;
}

const CHART_SECONDS = 30;

/** Whole numbers would not add up: 9.5 admitted and 0.5 throttled writes are 10, not 11. */
export const rateWords = (rate: number): string => String(Number(rate.toFixed(1)));

export const heat: SubjectOf = (world): HeatSubject => {
  const measured = tableHeat(world, CHART_SECONDS);
  const { partitions, recent } = measured;
  const { mode, writes = 0 } = world.traffic?.settings ?? {};
  const share = mode === "per-partition" ? writes / Math.max(1, partitions.length) : undefined;
  const common = mode === "on-demand" ? "on demand" : `one budget: ${writes}`;
  const budget = share === undefined ? common : `share: ${rateWords(share)}`;
  const says =
    `The table has ${count(partitions.length, "partition")} (${budget}). Writes a second in each: ` +
    `${partitions.map(({ sent }) => Math.round(sent)).join(", ")}. In all, ${rateWords(recent.admitted)} are ` +
    `admitted and ${rateWords(recent.throttled)} throttled.`;
  const leaders = partitions.map((each) => each.leaders.map((id) => nodeLabel(nameOf(world, id))).join("/") || "?");
  return { of: "Heat", says, ...measured, leaders, share, budget };
};
