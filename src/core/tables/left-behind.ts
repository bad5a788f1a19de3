/**
 * Items from a history that was abandoned: how a node finds them, and how the leader stores them for `leftBehind()`.
 */

import { hash52 } from "../../base/hash52.ts";
import type { Millis } from "../protocol/identifiers.ts";
import { LEFT_BEHIND, SETTINGS, parseAddress, tablePrefix } from "./address.ts";
import type { Row } from "./entry.ts";
import * as shapes from "./group-message.ts";
import type { Log } from "./log.ts";
import { type LeftItem, TABLE_NAME } from "./table-request.ts";

const KEPT_MS = 30 * 24 * 3_600_000;

/** Excludes the other reserved tables, which hold the group's internal settings and not application data. */
const isOfApplication = (table: string): boolean => table === SETTINGS || TABLE_NAME.test(table);

/** The last state of each item that changed after this index, committed or not. */
export function changedAfter(log: Log, era: string, after: number): LeftItem[] {
  const rows = new Map<string, Row>(log.rows.all().map((row) => [row[0], row]));
  for (let index = log.base.index + 1; index <= log.last.index; index++)
    for (const row of log.entry(index)!.rows) if (row[2] === index) rows.set(row[0], row);
  return [...rows.values()].flatMap(([address, text, version]) => {
    if (version <= after) return [];
    const { table, key } = parseAddress(address);
    if (table === LEFT_BEHIND) return shapes.parsed(shapes.leftItem, text) ?? [];
    return isOfApplication(table) ? { era, table, key, version, item: shapes.parsed(shapes.item, text) ?? null } : [];
  });
}

/** The rows of the log entry that stores these items. */
export function leftRows(items: readonly LeftItem[], index: number, wall: Millis): Row[] {
  return items
    .filter(({ table }) => isOfApplication(table))
    .map((left) => {
      // Keep every distinct state of an item. The hash is needed because two branches can reuse a version.
      const name = JSON.stringify([left.table, left.key, left.version, hash52(JSON.stringify(left.item))]);
      return [tablePrefix(LEFT_BEHIND) + left.era + name, JSON.stringify(left), index, wall + KEPT_MS];
    });
}
