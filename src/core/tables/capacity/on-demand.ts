/**
 * The rate of an on-demand table is twice its previous peak. A peak counts as previous once the growth period has
 * passed; otherwise the rate would double without pause. The rates are stored in a row, so they outlast a leader.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { Row } from "../rows/entry.ts";
import type { RowView } from "../rows/row-view.ts";
import type { Budget } from "../table-request.ts";
import { growthAddress } from "./capacity-setting.ts";
import { type Limit, nameOf } from "./limits.ts";

/** A smaller rise is not worth a log entry. */
const RISE_MIN = 1.02;

/** `next` replaces `rate` at the wall-clock time `from`. */
type Growth = readonly [rate: number, next: number, from: Millis];

const growthOf = (table: string, view: RowView) =>
  JSON.parse(view.at(growthAddress(table))?.[1] ?? "{}") as Record<string, Growth | undefined>;

export function onDemandRate(budget: Budget, limit: Limit, view: RowView, wall: Millis): number {
  const [rate, next, from] = growthOf(budget.table, view)[nameOf(budget)] ?? [0, 0, 0];
  return Math.min(limit.rateMax, Math.max(limit.rate, wall < from ? rate : next));
}

/** The row that records a load of `load` units per second, or undefined if that is no new peak. */
export function peakRow(
  budget: Budget,
  limit: Limit,
  load: number,
  { view, wall, index }: { readonly view: RowView; readonly wall: Millis; readonly index: number },
): Row | undefined {
  const all = growthOf(budget.table, view);
  const [, planned, from] = all[nameOf(budget)] ?? [0, 0, 0];
  const rate = onDemandRate(budget, limit, view, wall);
  const next = Math.min(limit.rateMax, Math.round(2 * Math.min(load, rate)));
  if (next < RISE_MIN * Math.max(rate, planned)) return undefined;
  all[nameOf(budget)] = [rate, next, wall < from ? from : wall + limit.growthMs!];
  return [growthAddress(budget.table), JSON.stringify(all), index, 0];
}
