/** Decides a `setTable` request: creates the table, or confirms that it exists with these settings. */

import { SETTINGS, tablePrefix } from "./address.ts";
import type { Row } from "./entry.ts";
import { Refused, settingsAddress } from "./item.ts";
import type { RowView } from "./row-view.ts";
import { TABLES_MAX, type TableSettings } from "./table-request.ts";

/** The rows of the entry with this index. */
export function define(table: string, settings: TableSettings, index: number, view: RowView): { rows: Row[] } {
  const { partition, sort, expires } = settings;
  const [address, text] = [settingsAddress(table), JSON.stringify({ partition, sort, expires })];
  const before = view.at(address);
  if (before?.[1] === text) return { rows: [before] };
  if (before !== undefined) throw new Refused(`The table "${table}" exists with other settings: ${before[1]}`);
  if (partition === sort) throw new Refused("The sort key must be another attribute than the partition key");
  if ([...view.within(tablePrefix(SETTINGS))].length >= TABLES_MAX)
    throw new Refused(`The cluster has ${TABLES_MAX} tables already, the maximum`);
  return { rows: [[address, text, index, 0]] };
}
