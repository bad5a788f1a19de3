/** Looks up the items that a request refers to, and turns its writes into the rows of a log entry. */

import { utf8Length } from "../../base/bytes.ts";
import type { Millis } from "../protocol/identifiers.ts";
import { SETTINGS, addressOf } from "./address.ts";
import { childOf } from "./attribute-path.ts";
import { holds } from "./condition.ts";
import { type Row, rowWeight } from "./entry.ts";
import { expiryOf } from "./expiry.ts";
import * as shapes from "./group-message.ts";
import { changed } from "./item-change.ts";
import { KeyChecker, keyNames } from "./key-checker.ts";
import { Refused, quoted } from "./refused.ts";
import type { RowView } from "./row-view.ts";
import {
  ITEM_BYTES_MAX,
  type Item,
  type ItemWrite,
  type Json,
  type KeyPart,
  PAGE_BYTES_MAX,
  TABLE_KEY_BYTES_MAX,
  type TableSettings,
} from "./table-request.ts";

export { Refused };

export type RowAt = (address: string) => Row | undefined;

export const settingsAddress = (table: string): string => addressOf(SETTINGS, [table]);
const itemIn = (row: Row): Item | undefined => (row[1] === null ? undefined : shapes.parsed(shapes.item, row[1]));

/** A cache, because every request needs its table's settings. */
const parsedSettings = new WeakMap<Row, TableSettings>();

export function settingsOf(table: string, rowAt: RowAt): TableSettings {
  const row = rowAt(settingsAddress(table));
  const settings = row && (parsedSettings.get(row) ?? shapes.parsed(shapes.settings, row[1]));
  if (settings === undefined) throw new Refused({ code: "no-table", table });
  parsedSettings.set(row!, settings);
  return settings;
}

export function checkedPart(name: string, part: Json | undefined): KeyPart {
  if (typeof part === "number" || (typeof part === "string" && !/[\0\p{Surrogate}]/u.test(part))) return part;
  const what = part === undefined ? "is missing" : "must be a number, or a string without U+0000 or lone surrogates";
  const hint = part === undefined && name.includes(".") ? ". A key is a top-level attribute, not a path" : "";
  throw new Refused(`The key attribute ${quoted(name)} ${what}${hint}`);
}

export function keyOf(settings: TableSettings, item: Item): KeyPart[] {
  const key = keyNames(settings).map((name) => checkedPart(name, childOf(item, name)));
  const bytes = utf8Length(key.join(""));
  if (bytes > TABLE_KEY_BYTES_MAX)
    throw new Refused(`The key has ${bytes} bytes, over the limit of ${TABLE_KEY_BYTES_MAX}`);
  return key;
}

export function keyItem(settings: TableSettings, key: readonly KeyPart[]): Item {
  return Object.fromEntries(keyNames(settings).map((name, i) => [name, key[i] ?? null]));
}

/** Returns the rows for the log entry at `index`. If a condition fails, all rows are returned unchanged. */
export function decide(
  writes: readonly ItemWrite[],
  index: number,
  view: RowView,
  wall: Millis,
): { rows: Row[]; failed?: number } {
  const checker = new KeyChecker(view);
  const targets = writes.map((write) => {
    const settings = settingsOf(write.table, (address) => view.at(address));
    const key = keyOf(settings, write.item);
    const address = addressOf(write.table, key);
    const stored = view.at(address);
    if (stored === undefined) checker.assertKnownTypes(write.table, settings, key);
    const row: Row = stored ?? [address, null, 0, 0];
    return { write, settings, key, row };
  });
  if (new Set(targets.map(({ row }) => row[0])).size < targets.length)
    throw new Refused("The transaction refers to the same item twice");
  const failed = targets.findIndex(
    ({ write, settings, row }) =>
      (write.version ?? row[2]) !== row[2] || (write.condition !== undefined && !holds(settings, write, itemIn(row))),
  );
  const rows = targets.map(({ write, settings, row }): Row => {
    if (failed >= 0 || write.kind === "check") return row;
    if (write.kind === "delete") return row[1] === null ? row : [row[0], null, index, 0];
    const next = write.kind === "put" ? write.item : changed(settings, write, row[1]);
    const expiresAt = settings.expires === undefined ? 0 : expiryOf(settings.expires, next, () => itemIn(row), wall);
    return [row[0], textOf(next), index, expiresAt];
  });
  for (const [i, { write, settings, key, row }] of targets.entries())
    if (row[1] === null && rows[i]![1] !== null) checker.assertNewKey(write.table, settings, key, rows);
  assertPage(rows);
  return failed < 0 ? { rows } : { rows, failed };
}

export function assertPage(rows: readonly (Row | undefined)[]): void {
  if (rows.reduce((sum, row) => sum + (row === undefined ? 0 : rowWeight(row)), 0) > PAGE_BYTES_MAX)
    throw new Refused(`The items together exceed ${PAGE_BYTES_MAX} bytes`);
}

function textOf(item: Item): string {
  const text = JSON.stringify(item);
  const bytes = utf8Length(text);
  if (bytes > ITEM_BYTES_MAX) throw new Refused(`The item has ${bytes} bytes, over the limit of ${ITEM_BYTES_MAX}`);
  return text;
}
