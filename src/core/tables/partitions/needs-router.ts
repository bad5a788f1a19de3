/** Tells the requests that one group can serve as they are from those that the router must handle. */

import { parsed, settings } from "../group-message.ts";
import type { Replica } from "../raft/replica.ts";
import type { TableRequest } from "../table-request.ts";
import { CATALOG, type Catalog, listed } from "./catalog.ts";
import { isRoutedTo, itemsFrom, partitionIn } from "./descriptor.ts";
import { ownItems } from "./transaction-rows.ts";

/** Whether group 0 must not serve this request by itself. */
export function needsRouter(request: TableRequest, catalog: Catalog): boolean {
  const isListed = (table: string): boolean => listed(catalog, table) !== undefined;
  const isAny = catalog.tables.length > 0;
  if (isAny && ownItems(request).some(({ table }) => isListed(table))) return true;
  if (request.route !== undefined) return false;
  if (request.kind === "define") return request.settings.partitions !== undefined || isListed(request.table);
  if (request.kind === "drop") return isListed(request.table);
  if (request.kind === "export") return request.group !== undefined || (isAny && request.from === 0);
  if (request.kind === "recover") return request.plan.groups !== undefined;
  if (request.kind !== "restore-tables") return false;
  const plain = request.tables.filter(({ typed }) => !typed);
  return plain.some((table) => isListed(table.name) || parsed(settings, table.settings)?.partitions !== undefined);
}

/** Whether this replica's committed rows cover exactly the range that an eventual read asks for. */
export function mayReadCopy(request: TableRequest, { group, log: { rows }, era }: Replica): boolean {
  if (group === 0)
    return [CATALOG.in(rows)].every((catalog) => catalog === undefined || !needsRouter(request, catalog));
  const descriptor = partitionIn(rows);
  if (descriptor === undefined || descriptor.isSealed || !isRoutedTo(descriptor, request, era)) return false;
  return itemsFrom(rows, descriptor.table, descriptor.to).next().done === true;
}
