/**
 * Evaluates the steps by which a server restores into a new table. Unlike the restore of an export, which merges into
 * tables that are in use, this one is atomic: the table appears with its last step.
 */

import { TYPED } from "../rows/address.ts";
import { dropMarker } from "../plain/drop.ts";
import type { DynamoDbEngine } from "../serving/dynamodb-engine.ts";
import type { Row } from "../rows/entry.ts";
import { settingsAddress } from "../plain/item.ts";
import { restoredTable } from "../plain/restoring.ts";
import type { RowView } from "../rows/row-view.ts";
import type { TableRequest } from "../table-request.ts";
import { isRestoreMarker, jobIn, restoreMarker } from "./restore-marker.ts";

const FAILED = { rows: [], failed: 0 };

/** `failed` means that the name is taken ("begin"), or that the restore was cancelled or has lost a step. */
export function stage(
  { step, number, job, target, items }: Extract<TableRequest, { kind: "stage" }>,
  index: number,
  view: RowView,
  engine: DynamoDbEngine | undefined,
): { rows: Row[]; failed?: number } {
  const stored = target.typed ? TYPED + target.name : target.name;
  const address = settingsAddress(stored);
  const present = view.at(address);
  if (step === "abort")
    return isRestoreMarker(present) && jobIn(present!) === job ? { rows: [dropMarker(stored, index)] } : FAILED;
  // The marker counts the steps, because a recovery can lose acknowledged ones and still keep the marker.
  if (present?.[1] !== (step === "begin" ? undefined : restoreMarker(job, number))) return FAILED;
  const marker: Row = [address, restoreMarker(job, number + 1), index, 0];
  const table = restoredTable(target, engine);
  if (step === "items") {
    const restored = items.map((text) => table.itemOf(text));
    return { rows: [marker, ...restored.map((item): Row => [item.address, item.text, index, item.expiresAt])] };
  }
  // The items are hidden too, because `itemOf` has checked their key types and a second pass would block the node.
  const withoutTable: RowView = {
    at: (each) => (each === address ? undefined : view.at(each)),
    within: (prefix) => (prefix === table.prefix ? [] : view.within(prefix)),
  };
  // "begin" evaluates this as well, so that the limit on tables stops a restore before it has written any items.
  const rows = table.create(withoutTable, index);
  return { rows: step === "begin" ? [marker] : rows };
}
