/** Tells the requests that one group can serve as they are from those that the router must handle. */

import { parsed, settings } from "../group-message.ts";
import type { Replica } from "../raft/replica.ts";
import type { TableAsk } from "../table-request.ts";
import { CATALOG, type Catalog, listed } from "./catalog.ts";
import { isRoutedTo, itemsFrom, partitionIn } from "./descriptor.ts";
import { tablesOf } from "./routes.ts";
import { ownWrites } from "./transaction-rows.ts";

/** Whether group 0 must not serve this request by itself. */
export function needsRouter(ask: TableAsk, catalog: Catalog): boolean {
  const isListed = (table: string): boolean => listed(catalog, table) !== undefined;
  const isAny = catalog.tables.length > 0;
  if (isAny && tablesOf("writes" in ask ? { ...ask, writes: ownWrites(ask) } : ask).some(isListed)) return true;
  if (ask.route !== undefined) return false;
  if (ask.kind === "define") return ask.settings.partitions !== undefined || isListed(ask.table);
  if (ask.kind === "drop") return isListed(ask.table);
  if (ask.kind === "export") return ask.group !== undefined || (isAny && ask.from === 0);
  if (ask.kind === "recover") return ask.plan.groups !== undefined;
  if (ask.kind !== "restore-tables") return false;
  const plain = ask.tables.filter(({ typed }) => !typed);
  return plain.some((table) => isListed(table.name) || parsed(settings, table.settings)?.partitions !== undefined);
}

/** Whether this replica's committed rows cover exactly the range that an eventual read asks for. */
export function mayReadCopy(ask: TableAsk, { group, log: { rows }, era }: Replica): boolean {
  if (group === 0) return [CATALOG.in(rows)].every((catalog) => catalog === undefined || !needsRouter(ask, catalog));
  const descriptor = partitionIn(rows);
  if (descriptor === undefined || descriptor.isSealed || !isRoutedTo(descriptor, ask, era)) return false;
  return itemsFrom(rows, descriptor.table, descriptor.to).next().done === true;
}
