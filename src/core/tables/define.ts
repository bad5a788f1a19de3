/** Evaluates a `setTable` request: creates the table or confirms its settings, and records the declared key types. */

import { SETTINGS, tablePrefix } from "./address.ts";
import type { Row } from "./entry.ts";
import { settingsAddress } from "./item.ts";
import { mergedTypes, typesAddress } from "./key-checker.ts";
import { Refused } from "./refused.ts";
import type { RowView } from "./row-view.ts";
import { TABLES_MAX, type TableSettings } from "./table-request.ts";

/** Returns the rows for the log entry at `index`. */
export function define(table: string, settings: TableSettings, index: number, view: RowView): { rows: Row[] } {
  const rows = [settingsRow(table, settings, index, view)];
  if ((settings.partitionType ?? settings.sortType) === undefined) return { rows };
  if (settings.sort === undefined && settings.sortType !== undefined)
    throw new Refused("The settings have a `sortType`, but no `sort`");
  const [partitionType, sortType] = mergedTypes(table, settings, view);
  const [address, text] = [typesAddress(table), JSON.stringify({ partitionType, sortType })];
  return { rows: view.at(address)?.[1] === text ? rows : [...rows, [address, text, index, 0]] };
}

function settingsRow(table: string, { partition, sort, expires }: TableSettings, index: number, view: RowView): Row {
  const [address, text] = [settingsAddress(table), JSON.stringify({ partition, sort, expires })];
  const before = view.at(address);
  if (before?.[1] === text) return before;
  if (before !== undefined)
    throw new Refused(`The table "${table}" already exists with different settings: ${before[1]}`);
  if (partition === sort) throw new Refused("The sort key and the partition key must be different attributes");
  if ([...view.within(tablePrefix(SETTINGS))].length >= TABLES_MAX)
    throw new Refused(`The cluster already has the maximum of ${TABLES_MAX} tables`);
  return [address, text, index, 0];
}
