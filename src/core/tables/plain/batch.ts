/**
 * The log entry of a batch. Its rows cannot show which conditions failed, because a delete of an absent item also
 * leaves its row unchanged. A retry must get the original reply, so a last row lists those writes.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { REPLY_ADDRESS } from "../rows/address.ts";
import { type Entry, foundIn } from "../rows/entry.ts";
import * as shapes from "../group-message.ts";
import { decide } from "./item.ts";
import type { RowView } from "../rows/row-view.ts";
import type { ItemWrite } from "../table-request.ts";

type BatchEntry = Pick<Entry, "rows" | "failed">;

export function batchEntry(writes: readonly ItemWrite[], index: number, view: RowView, wall: Millis): BatchEntry {
  const { rows, failed, refused } = decide(writes, index, view, wall, true);
  return failed === undefined ? { rows } : { rows: [...rows, [REPLY_ADDRESS, JSON.stringify(refused), 0, 0]], failed };
}

export function batchResult({ rows, failed }: BatchEntry) {
  if (failed === undefined) return { refused: [], items: rows.map(foundIn) };
  return { failed, refused: shapes.parsed(shapes.positions, rows.at(-1)?.[1]), items: rows.slice(0, -1).map(foundIn) };
}
