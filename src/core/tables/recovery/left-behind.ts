/**
 * Items from a history that was abandoned: how a node finds them, and how the leader stores them for `leftBehind()`.
 */

import { hash52 } from "../../../base/hash52.ts";
import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import {
  CAPACITY,
  HISTORY,
  INDEXES,
  KEY_TYPES,
  LEFT_BEHIND,
  SETTINGS,
  TYPED,
  parseAddress,
  tablePrefix,
} from "../rows/address.ts";
import { capacityAddress, capacityIn } from "../capacity/capacity-setting.ts";
import { isDropMarker } from "../plain/drop.ts";
import { type Row, batchesOf } from "../rows/entry.ts";
import * as shapes from "../group-message.ts";
import { indexesAddress } from "../plain/indexes.ts";
import { settingsAddress } from "../plain/item.ts";
import { versionAt } from "./item-versions.ts";
import { typesAddress } from "../plain/key-checker.ts";
import type { Log } from "../raft/log.ts";
import { DESCRIPTOR, type Descriptor, covers } from "../partitions/descriptor.ts";
import { INTENTS, finishRows } from "../partitions/transaction-rows.ts";
import { historyAddress, historyIn } from "../point-in-time/history-setting.ts";
import { isRestoreMarker } from "../point-in-time/restore-marker.ts";
import type { RowView } from "../rows/row-view.ts";
import { PAGE_WEIGHT } from "../rows/rows.ts";
import { type Json, type LeftItem, TABLE_NAME } from "../table-request.ts";
import { typedKeyOf } from "./typed-key.ts";

const KEPT_MS = 30 * 24 * 3_600_000;

type RowAt = (address: string) => Row | undefined;

/** Excludes the other reserved tables, which hold the group's internal settings and not application data. */
const isOfApplication = (table: string): boolean =>
  table === SETTINGS || TABLE_NAME.test(table) || table.startsWith(TYPED);

/**
 * The last state of each item that changed after this index, committed or not. A table's settings count as an item. A
 * partition lists only the items in its own range, or in `within`.
 */
export function changedAfter(log: Log, era: string, after: number, within?: Descriptor): LeftItem[] {
  const rows = new Map<string, Row>(log.rows.all().map((row) => [row[0], row]));
  for (let index = log.base.index + 1; index <= log.last.index; index++)
    for (const row of log.entry(index)!.rows) if (row[2] === index) rows.set(row[0], row);
  const rowAt: RowAt = (address) => rows.get(address);
  // Another group may have committed a transaction that is only prepared here.
  for (const [address, text, version] of [...rows.values()]) {
    if (text === null || version <= after || !address.startsWith(INTENTS)) continue;
    for (const row of finishRows(address.slice(INTENTS.length), true, version, { at: rowAt })) rows.set(row[0], row);
  }
  const redefined = new Set<string>();
  const range = within ?? DESCRIPTOR.in(rows);
  const items = [...rows.values()].flatMap(([address, text, version]): LeftItem | LeftItem[] => {
    if (version <= after) return [];
    // A partition's other rows are copies of settings, or items that a split has moved.
    if (range !== undefined && !covers(range, address)) return [];
    const { table, key } = parseAddress(address);
    // An unfinished restore was never acknowledged.
    if (isRestoreMarker(rowAt(table === SETTINGS ? address : settingsAddress(table)))) return [];
    if (table === LEFT_BEHIND) return shapes.parsed(shapes.leftItem, text) ?? [];
    if ([SETTINGS, KEY_TYPES, INDEXES, HISTORY].includes(table)) redefined.add(String(key[0]));
    if (table === CAPACITY && key.length === 1) redefined.add(String(key[0]));
    if (table === SETTINGS || !isOfApplication(table)) return [];
    const item = shapes.parsed(shapes.deepItem, text) ?? null;
    // A log replica may lack the settings, so it leaves the decoding of keys to the leader.
    if (log.isLogOnly && !rows.has(settingsAddress(table))) return { era, table, key, version, item };
    // Without the settings of a dropped table, its keys cannot be decoded. The drop itself is listed.
    if (table.startsWith(TYPED) && !exists(rowAt(settingsAddress(table)))) return [];
    return readable({ era, table, key, version: versionAt(log.rows, version), item }, rowAt);
  });
  const known = [...redefined].filter((table) => !log.isLogOnly || rows.has(settingsAddress(table)));
  return [...known.map((table) => readable({ era, ...settingsItem(table, rowAt) }, rowAt)), ...items];
}

const exists = (settings: Row | undefined): boolean => typeof settings?.[1] === "string" && !isDropMarker(settings);

/** A table's settings with its key types, indexes and capacity from their own rows. The item is null after a drop. */
function settingsItem(table: string, rowAt: RowAt): Omit<LeftItem, "era"> {
  const rows = [settingsAddress, typesAddress, indexesAddress, capacityAddress, historyAddress].map((addressOf) =>
    rowAt(addressOf(table)),
  );
  const [settings, types, indexes] = rows.map((row) => shapes.parsed(shapes.item, row?.[1]));
  const capacity = capacityIn(rows[3]) as Json | undefined;
  const history = historyIn(rows[4]);
  const item = exists(rows[0])
    ? { ...settings, ...types, ...(indexes && { indexes }), ...(capacity && { capacity }), ...(history && { history }) }
    : null;
  return { table: SETTINGS, key: [table], version: Math.max(...rows.map((row) => row?.[2] ?? 0)), item };
}

/** Gives an item of a typed table its table's own name and its key's values, in place of those from its address. */
function readable(left: LeftItem, rowAt: RowAt): LeftItem {
  const { table, key } = left;
  const stored = table === SETTINGS ? String(key[0]) : table;
  if (!stored.startsWith(TYPED)) return left;
  const name = stored.slice(TYPED.length);
  if (table === SETTINGS) return { ...left, key: [name], typed: true };
  return { ...left, table: name, key: typedKeyOf(key, rowAt(settingsAddress(table))?.[1]) ?? key, typed: true };
}

/** Splits the items into the pages that a node hands in. */
export function leftPages(items: readonly LeftItem[]): LeftItem[][] {
  return batchesOf(items, (item) => JSON.stringify(item).length, PAGE_WEIGHT);
}

/** The rows of the log entry that stores these items. */
export function leftRows(items: readonly LeftItem[], index: number, wall: Millis, view: RowView): Row[] {
  return items
    .filter(({ table, typed }) => typed === true || isOfApplication(table))
    .map((given) => {
      // A log replica, which may lack a table's settings, hands in typed rows as it finds them.
      const left = readable(given, (address) => view.at(address));
      const table = left.typed === true ? TYPED + left.table : left.table;
      // Keep every distinct state of an item. The hash is needed because two branches can reuse a version.
      const name = JSON.stringify([table, left.key, left.version, hash52(JSON.stringify(left.item))]);
      // A present state is listed before the lost ones, so that writing the items again in order ends with a lost one.
      const place = left.halfApplied === true ? `!${JSON.stringify([table, left.key])}` : left.era + name;
      return [tablePrefix(LEFT_BEHIND) + place, JSON.stringify(left), index, wall + KEPT_MS];
    });
}
