/** Lists the items of a transaction, a batch or a multi-get, each with the right that a guest needs for it. */

import type { Item, TableAction, TableAsk } from "../table-request.ts";

export type ItemsAsk = Extract<TableAsk, { kind: "get" | "write" | "batch" }>;

export function guardedItems(ask: ItemsAsk): { action: TableAction; table: string; item: Item }[] {
  if (ask.kind === "get") return ask.keys.map(({ table, key }) => ({ action: "read-table", table, item: key }));
  // A check only reads its item. But even a transaction of checks alone is appended to the log, so a guest that may
  // only read could use it to push other callers' changes and operation ids out of the log.
  const hasWrite = ask.writes.some(({ kind }) => kind !== "check");
  return ask.writes.map(({ kind, table, item }) => ({
    action: kind === "check" && hasWrite ? "read-table" : "write-table",
    table,
    item,
  }));
}
