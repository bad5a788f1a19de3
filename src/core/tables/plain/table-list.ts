/** Lists the tables that exist. */

import { SETTINGS, TYPED, parseAddress, tablePrefix } from "../rows/address.ts";
import { capacityAddress, capacityIn } from "../capacity/capacity-setting.ts";
import { isDropMarker } from "./drop.ts";
import { indexesOf } from "./indexes.ts";
import { settingsOf } from "./item.ts";
import { declaredTypes } from "./key-checker.ts";
import { historyAddress, historyIn } from "../point-in-time/history-setting.ts";
import { isRestoreMarker } from "../point-in-time/restore-marker.ts";
import type { RowView } from "../rows/row-view.ts";
import type { TableInfo, TableSettings } from "../table-request.ts";

/** The names as they appear in addresses, so those of typed tables begin with TYPED. */
export function tableNames(view: RowView): string[] {
  const rows = [...view.within(tablePrefix(SETTINGS))].filter((row) => !isDropMarker(row) && !isRestoreMarker(row));
  return rows.map(([address]) => String(parseAddress(address).key[0]));
}

/** Sorted by name. A plain table precedes a typed table of the same name. */
export function listTables(view: RowView): TableInfo[] {
  const tables = tableNames(view).map((name): TableInfo => {
    if (name.startsWith(TYPED)) return { name: name.slice(TYPED.length), typed: true };
    return { name, typed: false, settings: completeSettings(name, view) };
  });
  return tables.sort((a, b) => (a.name === b.name ? Number(a.typed) - Number(b.typed) : a.name < b.name ? -1 : 1));
}

/** The settings with which `define` would create this plain table again. They are stored in up to five rows. */
export function completeSettings(table: string, view: RowView): TableSettings {
  const [partitionType, sortType] = declaredTypes(table, view);
  const indexes = indexesOf(table, view);
  const capacity = capacityIn(view.at(capacityAddress(table)));
  const history = historyIn(view.at(historyAddress(table)));
  return {
    ...settingsOf(table, (address) => view.at(address)),
    ...(partitionType && { partitionType }),
    ...(sortType && { sortType }),
    ...(indexes.size > 0 && { indexes: Object.fromEntries(indexes) }),
    ...(capacity && { capacity }),
    ...(history && { history }),
  };
}
