/** The `capacity` setting of a plain table, and the rows that store it. */

import { CAPACITY, addressOf } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import * as shapes from "../group-message.ts";
import type { RowView } from "../rows/row-view.ts";
import type { TableSettings } from "../table-request.ts";

/** In the stored format, the capacity has a row of its own beside the table's settings. */
export const capacityAddress = (table: string): string => addressOf(CAPACITY, [table]);

/** The row with the rates that an on-demand table has reached; see `on-demand.ts`. */
export const growthAddress = (table: string): string => addressOf(CAPACITY, [table, "growth"]);

export const capacityAddressesIn = (table: string, view: RowView): string[] =>
  [capacityAddress(table), growthAddress(table)].filter((address) => view.at(address) !== undefined);

export function capacityIn(row: Row | undefined): TableSettings["capacity"] {
  return row && shapes.parsed(shapes.capacity, row[1]);
}

/** The rows that give the table this capacity. Repeating a setting writes nothing, so it cannot renew the burst. */
export function capacityRows(table: string, { capacity }: TableSettings, version: number, view: RowView): Row[] {
  if (capacity === undefined) return [];
  const [address, growth] = [capacityAddress(table), growthAddress(table)];
  const text = capacity === "unlimited" ? null : JSON.stringify(capacity);
  if ((view.at(address)?.[1] ?? null) === text) return [];
  const row: Row = [address, text, version, 0];
  return view.at(growth) === undefined ? [row] : [row, [growth, null, version, 0]];
}
