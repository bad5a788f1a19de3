/** Completes the check of a guest's request (`guest-rights.ts`) with the settings by which it is evaluated. */

import { childOf } from "../plain/attribute-path.ts";
import { type ItemsRequest, guardedItems } from "./guarded-items.ts";
import { type RowAt, checkedPart, settingsOf } from "../plain/item.ts";
import { Refused } from "../rows/refused.ts";
import type { TableFailure } from "../table-request.ts";

/**
 * Returns a denial if an item lies outside the guest's partition keys. It reads only table settings, so the result says
 * nothing about any item. The caller must evaluate the request in the same step, against the same rows.
 */
export function guardFailure(request: ItemsRequest, rowAt: RowAt): TableFailure | undefined {
  if (request.guards === undefined) return undefined;
  for (const [i, { action, table, item }] of guardedItems(request).entries()) {
    const guard = request.guards[i];
    if (guard === null) continue;
    try {
      const { partition } = settingsOf(table, rowAt);
      const target = `${table}/${checkedPart(partition, childOf(item, partition))}`;
      if (guard?.includes(partition) !== true)
        return { code: "denied", mayTakeEffect: false, denial: { why: "rights", action, target } };
    } catch (error) {
      // The table or the key is missing. Evaluation rejects the whole request for that reason, and logs the rejection.
      if (!(error instanceof Refused)) throw error;
    }
  }
  return undefined;
}
