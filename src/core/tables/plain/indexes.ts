/**
 * The secondary indexes of plain tables: their definitions, and an item's key in them. `row-index.ts` keeps the order.
 *
 * No write is rejected for the sake of an index, because an index may be added to existing items. An item
 * whose index attributes are not numbers or strings is left out instead.
 */

import { composed } from "../../../base/spellings.ts";
import { INDEXES, addressOf, encodePart, tablePrefix } from "../rows/address.ts";
import { childOf, parsePath, valueAt } from "./attribute-path.ts";
import type { Row } from "../rows/entry.ts";
import * as shapes from "../group-message.ts";
import { keyNames } from "./key-checker.ts";
import { Refused } from "../rows/refused.ts";
import type { IndexDefinition } from "../rows/row-index.ts";
import type { RowView } from "../rows/row-view.ts";
import { INDEXES_MAX, type IndexSettings, type Item, type KeyPart, type TableSettings } from "../table-request.ts";

/** In the stored format, a table's indexes have a row of their own beside its settings. */
export const indexesAddress = (table: string): string => addressOf(INDEXES, [table]);

export function indexesOf(table: string, view: RowView): Map<string, IndexSettings> {
  const row = view.at(indexesAddress(table));
  return new Map(Object.entries((row && shapes.parsed(shapes.indexes, row[1])) ?? {}));
}

export function indexOf(table: string, name: string, view: RowView): IndexSettings {
  const indexes = indexesOf(table, view);
  const index = indexes.get(name);
  if (index !== undefined) return index;
  const others =
    indexes.size === 0 ? "no indexes" : `only ${[...indexes.keys()].map((each) => `"${each}"`).join(", ")}`;
  throw new Refused(`The table "${table}" has no index "${name}"; it has ${others}`);
}

/** The row that adds the indexes of these settings, or none if the table has them all. */
export function addedIndexes(table: string, settings: TableSettings, version: number, view: RowView): Row[] {
  const indexes = indexesOf(table, view);
  const count = indexes.size;
  for (const [name, { partition, sort }] of Object.entries(settings.indexes ?? {})) {
    const before = indexes.get(name);
    if (before !== undefined && (before.partition !== partition || before.sort !== sort))
      throw new Refused(
        `The index "${name}" of the table "${table}" already exists with different settings: ${JSON.stringify(before)}`,
      );
    if (partition === sort) throw new Refused(`The index "${name}" names one attribute twice`);
    indexes.set(name, { partition, sort });
  }
  if (indexes.size > INDEXES_MAX)
    throw new Refused(`The table "${table}" would have ${indexes.size} indexes, over the limit of ${INDEXES_MAX}`);
  return indexes.size === count ? [] : [rowOf(table, indexes, version)];
}

export function withoutIndex(table: string, name: string, version: number, view: RowView): Row {
  indexOf(table, name, view);
  const indexes = indexesOf(table, view);
  indexes.delete(name);
  return rowOf(table, indexes, version);
}

function rowOf(table: string, indexes: ReadonlyMap<string, IndexSettings>, version: number): Row {
  return [indexesAddress(table), indexes.size === 0 ? null : JSON.stringify(Object.fromEntries(indexes)), version, 0];
}

/** Unlike a table's key, an indexed string may contain U+0000, which separates parts. The escape keeps the order. */
export const indexPart = (part: KeyPart): string =>
  encodePart(typeof part === "string" ? composed(part) : part)
    .replaceAll("\u0001", "\u0001\u0002")
    .replaceAll("\0", "\u0001\u0001");

/** A row's key is its partition key in the index, U+0000, and its sort key if the index has one. */
export function definitionOf(table: string, name: string, settings: IndexSettings): IndexDefinition {
  const attributes = keyNames(settings).map((attribute) => [attribute, parsePath(attribute) ?? [attribute]] as const);
  return {
    prefix: tablePrefix(table),
    name,
    definedBy: indexesAddress(table),
    keyOf([, text]) {
      const item: Item | undefined = shapes.parsed(shapes.item, text);
      // As in a condition, an attribute whose own name contains a dot is found by that name.
      const parts = attributes.map(([attribute, path]) => childOf(item, attribute) ?? valueAt(item, path));
      if (!parts.every((part) => typeof part === "number" || typeof part === "string")) return undefined;
      const [partition, sort = ""] = parts.map(indexPart);
      return `${partition}\0${sort}`;
    },
  };
}
