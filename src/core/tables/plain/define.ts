/** Evaluates a `setTable` request: creates the table or confirms its settings, and adds key types and indexes. */

import { capacityRows } from "../capacity/capacity-setting.ts";
import type { Row } from "../rows/entry.ts";
import { addedIndexes } from "./indexes.ts";
import { settingsAddress, settingsOf } from "./item.ts";
import { mergedTypes, typesAddress } from "./key-checker.ts";
import { addedToCatalog } from "../partitions/catalog.ts";
import { historyRows } from "../point-in-time/history-setting.ts";
import { assertNotRestoring } from "../point-in-time/restore-marker.ts";
import { Refused } from "../rows/refused.ts";
import type { RowView } from "../rows/row-view.ts";
import { tableNames } from "./table-list.ts";
import { TABLES_MAX, TABLE_NAME, type TableSettings } from "../table-request.ts";

/** Returns the rows for the log entry at `index`. */
export function define(table: string, settings: TableSettings, index: number, view: RowView): { rows: Row[] } {
  const rows = [settingsRow(table, settings, index, view), ...addedIndexes(table, settings, index, view)];
  if (settings.partitions !== undefined) rows.push(...addedToCatalog(table, index, view));
  rows.push(...capacityRows(table, settings, index, view));
  rows.push(...historyRows(table, settings, index, view));
  if ((settings.partitionType ?? settings.sortType) === undefined) return { rows };
  if (settings.sort === undefined && settings.sortType !== undefined)
    throw new Refused("The settings have a `sortType`, but no `sort`");
  const [partitionType, sortType] = mergedTypes(table, settings, view);
  const [address, text] = [typesAddress(table), JSON.stringify({ partitionType, sortType })];
  if (settings.partitions !== undefined && view.at(settingsAddress(table)) && view.at(address)?.[1] !== text)
    throw new Refused(`The table "${table}" is partitioned, so its key types can only be declared when it is created`);
  return { rows: view.at(address)?.[1] === text ? rows : [...rows, [address, text, index, 0]] };
}

function settingsRow(table: string, settings: TableSettings, index: number, view: RowView): Row {
  const { partition, sort, partitions } = settings;
  const [address, text] = [settingsAddress(table), settingsText(settings)];
  const before = view.at(address);
  assertNotRestoring(before);
  if (before?.[1] === text) return before;
  if (before !== undefined) {
    const present = settingsOf(table, () => before);
    // The thresholds for splits may change, but not whether the table is partitioned.
    if (present.partitions && partitions && settingsText({ ...present, partitions }) === text)
      return [address, text, index, 0];
    throw new Refused(`The table "${table}" already exists with different settings: ${JSON.stringify(present)}`);
  }
  if (partition === sort) throw new Refused("The sort key and the partition key must be different attributes");
  if (tableNames(view).filter((name) => TABLE_NAME.test(name)).length >= TABLES_MAX)
    throw new Refused(`The cluster already has the maximum of ${TABLES_MAX} tables`);
  return [address, text, index, 0];
}

/** In the stored format, a partitioned table's settings are nested under `partitioned`. */
function settingsText({ partition, sort, expires, partitions }: TableSettings): string {
  const settings = { partition, sort, expires, partitions };
  return JSON.stringify(partitions === undefined ? settings : { partitioned: settings });
}
