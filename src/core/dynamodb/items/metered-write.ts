/** Adds the units of writes to the request's meter. The leader discards the writes if the meter then refuses them. */

import type { Meter } from "../../tables/capacity/meter.ts";
import { writeUnits } from "../../tables/capacity/units.ts";
import type { WriteContext } from "../../tables/serving/dynamodb-engine.ts";
import { budgetOf } from "../capacity.ts";
import { itemBytes } from "../values/size.ts";
import { type ItemChange, type PlacedWrite, evaluateWrite } from "./item-write.ts";
import { itemIn } from "./stored-item.ts";
import { chargesOf } from "./write-report.ts";

const budgetsOf = (change: ItemChange, factor: number) =>
  chargesOf(change, factor).map(
    ({ index, units }) => [budgetOf(change.write.tableName, "writes", index), units] as const,
  );

/** Like `evaluateWrite`. A write whose condition fails is charged too, but not for any index. */
export function meteredWrite(write: PlacedWrite, context: WriteContext, factor = 1): ItemChange {
  const { meter } = context;
  const change = chargedIfRefused(write, context, factor);
  if (meter !== undefined) for (const [budget, units] of budgetsOf(change, factor)) meter.add(budget, units);
  return change;
}

/** Like `meteredWrite`, for a statement of a batch. Returns undefined if the statement is throttled. */
export function meteredIfRoom(write: PlacedWrite, context: WriteContext): ItemChange | undefined {
  if (context.meter?.hasRoom(budgetOf(write.tableName, "writes")) === false) return undefined;
  const change = chargedIfRefused(write, context, 1);
  return meterIfRoom(change, context.meter) ? change : undefined;
}

function chargedIfRefused(write: PlacedWrite, context: WriteContext, factor: number): ItemChange {
  const { meter, view } = context;
  try {
    return evaluateWrite(write, context);
  } catch (error) {
    if (meter === undefined) throw error;
    const bytes = Math.max(itemBytes(itemIn(view.at(write.address)) ?? {}), itemBytes(write.target));
    meter.add(budgetOf(write.tableName, "writes"), factor * writeUnits(bytes));
    throw error;
  }
}

/** For a write of a batch. Returns false if it must stay unprocessed. */
export function meterIfRoom(change: ItemChange, meter: Meter | undefined): boolean {
  if (meter === undefined) return true;
  const budgets = budgetsOf(change, 1);
  if (!budgets.every(([budget]) => meter.hasRoom(budget))) return false;
  for (const [budget, units] of budgets) meter.add(budget, units);
  return true;
}
