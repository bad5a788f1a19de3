/** The contents of one table at one moment. */

import { END, tablePrefix } from "../../core/tables/rows/address.ts";
import { capacityAddress } from "../../core/tables/capacity/capacity-setting.ts";
import { sideAddresses } from "../../core/tables/plain/drop.ts";
import type { Row } from "../../core/tables/rows/entry.ts";
import { settingsAddress } from "../../core/tables/plain/item.ts";
import type { RowView } from "../../core/tables/rows/row-view.ts";
import type { Rows } from "../../core/tables/rows/rows.ts";

export interface TableImage {
  /** Has only the table's settings rows. */
  readonly settings: RowView;
  readonly pages: AsyncIterable<readonly Row[]> | Iterable<readonly Row[]>;
}

/** The rows of the settings that a restored table inherits. */
export const settingsAddresses = (table: string): string[] => [
  settingsAddress(table),
  ...sideAddresses(table),
  capacityAddress(table),
];

/** Rows are immutable, so this snapshot costs only an array of references. */
export const itemsOf = (rows: Rows, table: string): Row[] => [
  ...rows.between(tablePrefix(table), tablePrefix(table) + END),
];

export const settingsView = (rows: readonly Row[]): RowView => ({
  at: (address) => rows.find((row) => row[0] === address && row[1] !== null),
  within: () => [],
});
