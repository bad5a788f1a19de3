/** What a request to tables costs the cluster, as opposed to its own size. The limits of guests count this. */

import type { Cost } from "../../extensions/access/guest-rates.ts";
import { entryWeight } from "../rows/entry.ts";
import { has, touchedBy, writesItems } from "../request-kinds.ts";
import { ITEM_BYTES_MAX, PAGE_BYTES_MAX, type TableRequest, type TableResult } from "../table-request.ts";

/** The most that a rejected write is taken to have read. */
const REJECTED_BYTES_MAX = 8 * PAGE_BYTES_MAX;

/** Known only to the node whose router has made the result, which is also the node that serves the guest. */
const hiddenCosts = new WeakMap<TableResult, Cost>();

/** Records the cost of a result that does not show all the work behind it. */
export function withCost<Result extends TableResult>(result: Result, cost: Cost): Result {
  hiddenCosts.set(result, cost);
  return result;
}

export function bytesIn(result: TableResult): number {
  const items = "items" in result ? result.items : "changes" in result ? result.changes : [];
  return items.reduce((sum, { text = "" }) => sum + text.length, 0);
}

export function costOf(request: TableRequest, result: TableResult): Cost {
  if (!writesItems(request)) return hiddenCosts.get(result) ?? { read: bytesIn(result), written: 0 };
  // The log has every resulting item in full, even one that was only checked.
  const written = entryWeight({ rows: request.writes.map(() => ["", null, 0, 0]) }) + bytesIn(result);
  if (result.outcome !== "failed") return { read: 0, written };
  // A write that is rejected at its last item has parsed all the others, but its result has none of them.
  const wasEvaluated = result.failure.code === "invalid" || result.failure.code === "full";
  if (!wasEvaluated) return { read: 0, written: 0 };
  return { read: Math.min(request.writes.length * ITEM_BYTES_MAX, REJECTED_BYTES_MAX), written };
}

/** The most bytes of items that the request can read or log in one group. */
export function worstCaseBytes(request: TableRequest): number {
  const items = has(request, "access", "keys") ? touchedBy(request).length : Infinity;
  return Math.min(items * ITEM_BYTES_MAX, PAGE_BYTES_MAX);
}
