/**
 * Describes the requests of a restore as the ordinary writes that the model knows. It covers what scenarios send: one
 * plain table, and items that are absent or differ. Their replies are not checked, but later reads are.
 */

import type { Item, TableSettings } from "../../core/tables/table-request.ts";
import type { Request } from "./table-requests.ts";

/** Returns any other request unchanged. */
export function asOrdinaryWrite(ask: Request): Request {
  if (ask.kind === "restore-tables") {
    const { name, settings } = ask.tables[0]!;
    return { kind: "define", table: name, settings: JSON.parse(settings) as TableSettings, operation: ask.operation };
  }
  if (ask.kind !== "restore-items") return ask;
  const put = { kind: "put", table: ask.target.name, condition: ask.replaces ? undefined : "absent" } as const;
  const writes = ask.items.map((text) => ({ ...put, item: JSON.parse(text) as Item }));
  return { kind: "batch", writes, operation: ask.operation };
}
