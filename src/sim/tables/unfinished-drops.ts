/**
 * Follows the drops of tables through a log, and checks `dropped`: a drop deletes every row of its table before its
 * marker, and no table of that name is created until then.
 */

import { SETTINGS, parseAddress, tablePrefix } from "../../core/tables/rows/address.ts";
import { isDropMarker } from "../../core/tables/plain/drop.ts";
import type { Entry, Row } from "../../core/tables/rows/entry.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { subjectOf } from "./stored-state.ts";
import { type ModelState, nameOfItem } from "./table-model.ts";

/** For each table that is being dropped, the names of the items that are still stored. */
export type UnfinishedDrops = ReadonlyMap<string, ReadonlySet<string>>;

function nameIn([address]: Row): string {
  const { table, key } = parseAddress(address);
  return nameOfItem(table, key);
}

export function dropsIn(rows: readonly Row[]): UnfinishedDrops {
  const remainsOf = (table: string) => rows.filter(([address]) => address.startsWith(tablePrefix(table))).map(nameIn);
  const tables = rows.filter(isDropMarker).map(subjectOf);
  return new Map(tables.map((table) => [table, new Set(remainsOf(table))]));
}

/** `state` is the model before the entry. */
export function dropsAfter(before: UnfinishedDrops, state: ModelState, entry: Entry, index: number): UnfinishedDrops {
  if (before.size === 0 && !entry.rows.some(isDropMarker)) return before;
  const drops = new Map([...before].map(([table, names]) => [table, new Set(names)]));
  for (const row of entry.rows.filter(([, , version]) => version === index)) {
    const { table } = parseAddress(row[0]);
    if (table !== SETTINGS) {
      if (row[1] === null) drops.get(table)?.delete(nameIn(row));
      continue;
    }
    const subject = subjectOf(row);
    const remains = drops.get(subject);
    if (isDropMarker(row)) {
      const items = [...state.items].filter(([, found]) => found.table === subject);
      drops.set(subject, new Set(items.map(([name]) => name)));
    } else if (remains !== undefined && remains.size > 0) {
      const what = row[1] === null ? "ends the drop of" : "creates";
      throw new InvariantViolation(
        "dropped",
        `entry ${index} ${what} ${subject}, of which ${remains.size} rows remain`,
      );
    } else drops.delete(subject);
  }
  return drops;
}
