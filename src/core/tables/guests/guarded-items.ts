/** Lists the items of a transaction, a batch or a multi-get, each with the right that a guest needs for it. */

import { type RequestWith, isWrite } from "../request-kinds.ts";
import type { Item, TableAction } from "../table-request.ts";

export type ItemsRequest = RequestWith<{ guests: "items" }>;

export function guardedItems(request: ItemsRequest): { action: TableAction; table: string; item: Item }[] {
  if (!isWrite(request)) return request.keys.map(({ table, key }) => ({ action: "read-table", table, item: key }));
  // A check only reads its item. But even a transaction of checks alone is appended to the log, so a guest that may
  // only read could use it to push other callers' changes and operation ids out of the log.
  const hasWrite = request.writes.some(({ kind }) => kind !== "check");
  return request.writes.map(({ kind, table, item }) => ({
    action: kind === "check" && hasWrite ? "read-table" : "write-table",
    table,
    item,
  }));
}
