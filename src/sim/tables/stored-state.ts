/** Reads a replica's rows as a state of the model, so that the two can be compared. */

import type { TypedSettings } from "../../core/dynamodb/catalog/table.ts";
import { INDEXES, SETTINGS, parseAddress } from "../../core/tables/rows/address.ts";
import { isDropMarker } from "../../core/tables/plain/drop.ts";
import type { Row } from "../../core/tables/rows/entry.ts";
import { type IndexSettings, type Item, TABLE_NAME, type TableSettings } from "../../core/tables/table-request.ts";
import { describeTable } from "./model-reads.ts";
import { type Indexes, type ModelItem, type ModelState, describeItem, nameOfItem } from "./table-model.ts";
import { type TypedJson, isTyped, plainItem } from "./typed-values.ts";

/** Whether the rows of this table are items, as opposed to settings and other data of the group. */
export const hasItems = (table: string): boolean => isTyped(table) || TABLE_NAME.test(table);

/** The table whose settings or indexes are in this row. */
export const subjectOf = ([address]: Row): string => String(parseAddress(address).key[0]);

/** Describes the first difference between a replica's rows and the model. */
export function differenceOf(rows: readonly Row[], model: ModelState): string | undefined {
  const stored = stateOf(rows);
  const [tables, expected] = [stored, model].map((state) =>
    [...state.tables.keys()].map((table) => describeTable(table, state.indexes.get(table))).sort(),
  );
  if (tables!.join() !== expected!.join()) return `the tables [${tables!.join(" ")}], not [${expected!.join(" ")}]`;
  for (const name of new Set([...stored.items.keys(), ...model.items.keys()])) {
    const [has, should] = [stored, model].map(({ items }) => describeItem(items.get(name)));
    if (has !== should) return `${name} as ${has}, not ${should}`.replace(/x{20,}/g, "x…");
  }
  return undefined;
}

/** The rows of a table that is being dropped are no longer part of the state. */
export function stateOf(rows: readonly Row[]): ModelState {
  const dropped = new Set(rows.filter(isDropMarker).map(subjectOf));
  const tables = new Map<string, TableSettings>();
  const indexes = new Map<string, Indexes>();
  const items = new Map<string, ModelItem>();
  for (const row of rows) {
    const { table, key } = parseAddress(row[0]);
    const subject = String(key[0]);
    if (hasItems(table) ? dropped.has(table) : table !== INDEXES && (table !== SETTINGS || dropped.has(subject)))
      continue;
    const value: unknown = JSON.parse(row[1]!);
    if (table === INDEXES) indexes.set(subject, value as Indexes);
    else if (table !== SETTINGS) {
      const found = isTyped(table)
        ? { version: 0, item: plainItem(value as TypedJson) }
        : { version: row[2], item: value as Item };
      items.set(nameOfItem(table, key), { table, key, ...found });
    } else if (isTyped(subject)) {
      const settings = value as TypedSettings;
      tables.set(subject, { ...keysIn(settings.key), expires: settings.ttlAttribute });
      indexes.set(subject, Object.fromEntries(settings.indexes.map((index) => [index.name, keysIn(index)])));
    } else tables.set(subject, value as TableSettings);
  }
  return { tables, indexes, items };
}

const keysIn = ({ partition, sort }: TypedSettings["key"]): IndexSettings => ({
  partition: partition[0]!.name,
  sort: sort[0]?.name,
});
