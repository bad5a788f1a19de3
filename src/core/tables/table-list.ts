/** Lists the tables that exist. */

import { SETTINGS, TYPED, parseAddress, tablePrefix } from "./address.ts";
import { isDropMarker } from "./drop.ts";
import { indexesOf } from "./indexes.ts";
import { settingsOf } from "./item.ts";
import { declaredTypes } from "./key-checker.ts";
import type { RowView } from "./row-view.ts";
import type { TableInfo } from "./table-request.ts";

/** The names as they appear in addresses, so those of typed tables begin with TYPED. */
export function tableNames(view: RowView): string[] {
  const rows = [...view.within(tablePrefix(SETTINGS))].filter((row) => !isDropMarker(row));
  return rows.map(([address]) => String(parseAddress(address).key[0]));
}

/** Sorted by name. A plain table precedes a typed table of the same name. */
export function listTables(view: RowView): TableInfo[] {
  const tables = tableNames(view).map((name): TableInfo => {
    if (name.startsWith(TYPED)) return { name: name.slice(TYPED.length), typed: true };
    const [partitionType, sortType] = declaredTypes(name, view);
    const indexes = indexesOf(name, view);
    const settings = {
      ...settingsOf(name, (address) => view.at(address)),
      ...(partitionType && { partitionType }),
      ...(sortType && { sortType }),
      ...(indexes.size > 0 && { indexes: Object.fromEntries(indexes) }),
    };
    return { name, typed: false, settings };
  });
  return tables.sort((a, b) => (a.name === b.name ? Number(a.typed) - Number(b.typed) : a.name < b.name ? -1 : 1));
}
