/** Evaluates a `setTable` request: creates the table or confirms its settings, and adds key types and indexes. */

import type { Row } from "./entry.ts";
import { addedIndexes } from "./indexes.ts";
import { settingsAddress } from "./item.ts";
import { mergedTypes, typesAddress } from "./key-checker.ts";
import { Refused } from "./refused.ts";
import type { RowView } from "./row-view.ts";
import { tableNames } from "./table-list.ts";
import { TABLES_MAX, TABLE_NAME, type TableSettings } from "./table-request.ts";

/** Returns the rows for the log entry at `index`. */
export function define(table: string, settings: TableSettings, index: number, view: RowView): { rows: Row[] } {
  const rows = [settingsRow(table, settings, index, view), ...addedIndexes(table, settings, index, view)];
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
  if (tableNames(view).filter((name) => TABLE_NAME.test(name)).length >= TABLES_MAX)
    throw new Refused(`The cluster already has the maximum of ${TABLES_MAX} tables`);
  return [address, text, index, 0];
}
