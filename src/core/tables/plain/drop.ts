/**
 * Dropping a table, which may have more rows than one log entry can delete. The entry that drops it replaces its
 * settings with a marker. The leader then appends ordinary deletes for its rows, and finally one for the marker. A new
 * leader that finds a marker finishes the work.
 */

import { SETTINGS, parseAddress, tablePrefix } from "../rows/address.ts";
import { capacityAddressesIn } from "../capacity/capacity-setting.ts";
import type { Row } from "../rows/entry.ts";
import { indexesAddress, withoutIndex } from "./indexes.ts";
import { settingsAddress, settingsOf } from "./item.ts";
import { typesAddress } from "./key-checker.ts";
import { droppedInCatalog } from "../partitions/catalog.ts";
import { historyAddress } from "../point-in-time/history-setting.ts";
import { isRestoreMarker } from "../point-in-time/restore-marker.ts";
import type { RowView } from "../rows/row-view.ts";

const DROPPED = '{"dropped":true}';

export const dropMarker = (table: string, index: number): Row => [settingsAddress(table), DROPPED, index, 0];

export const isDropMarker = ([address, text]: Row): boolean =>
  text === DROPPED && address.startsWith(tablePrefix(SETTINGS));

/** Evaluates a "drop" request. Returns the rows for the log entry at `index`. */
export function drop(table: string, indexName: string | undefined, index: number, view: RowView): { rows: Row[] } {
  if (indexName === undefined && isRestoreMarker(view.at(settingsAddress(table))))
    return { rows: [dropMarker(table, index)] };
  settingsOf(table, (address) => view.at(address));
  if (indexName !== undefined) return { rows: [withoutIndex(table, indexName, index, view)] };
  const ofCatalog = droppedInCatalog(table, index, view);
  if (ofCatalog !== undefined) return { rows: [ofCatalog] };
  return { rows: [dropMarker(table, index), ...removalRows(table, index, view).slice(1)] };
}

/** The rows that hold further settings of a plain table. */
export const sideAddresses = (table: string): string[] => [typesAddress(table), indexesAddress(table)];

/** Deletes the settings row of an existing table, and then its side rows. */
export function removalRows(table: string, index: number, view: RowView): Row[] {
  const present = [settingsAddress(table), ...sideAddresses(table), historyAddress(table)].filter(
    (address) => view.at(address) !== undefined,
  );
  return [...present, ...capacityAddressesIn(table, view)].map((address) => [address, null, index, 0]);
}

/** The addresses that remain of dropped tables, up to about `countMax`. Every marker follows its table's rows. */
export function remainsOfDropped(view: RowView, countMax = Infinity): string[] {
  const remains: string[] = [];
  for (const [marker] of [...view.within(tablePrefix(SETTINGS))].filter(isDropMarker)) {
    const table = String(parseAddress(marker).key[0]);
    // The drop of a typed table writes only its marker.
    remains.push(...capacityAddressesIn(table, view));
    for (const [address] of view.within(tablePrefix(table))) if (remains.push(address) >= countMax) return remains;
    remains.push(marker);
  }
  return remains;
}
