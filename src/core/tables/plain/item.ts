/** Looks up the items that a request refers to, and turns its writes into the rows of a log entry. */

import { utf8Length } from "../../../base/bytes.ts";
import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { SETTINGS, TYPED, addressOf } from "../rows/address.ts";
import { childOf } from "./attribute-path.ts";
import { holds } from "./condition.ts";
import { type Row, rowWeight } from "../rows/entry.ts";
import { expiryOf } from "./expiry.ts";
import * as shapes from "../group-message.ts";
import { changed } from "./item-change.ts";
import { KeyChecker, keyNames } from "./key-checker.ts";
import { hasItemIn, spelledWrite } from "./key-spellings.ts";
import { Refused, quoted } from "../rows/refused.ts";
import type { RowView } from "../rows/row-view.ts";
import {
  ITEM_BYTES_MAX,
  type Item,
  type ItemWrite,
  type Json,
  type KeyPart,
  PAGE_BYTES_MAX,
  TABLE_KEY_BYTES_MAX,
  type TableSettings,
} from "../table-request.ts";

export { Refused };

export type RowAt = (address: string) => Row | undefined;

export const settingsAddress = (table: string): string => addressOf(SETTINGS, [table]);
const itemIn = (row: Row): Item | undefined => (row[1] === null ? undefined : shapes.parsed(shapes.item, row[1]));

/** A cache, because every request needs its table's settings. */
const parsedSettings = new WeakMap<Row, TableSettings>();

export function settingsOf(table: string, rowAt: RowAt): TableSettings {
  const row = rowAt(settingsAddress(table));
  const settings = row && (parsedSettings.get(row) ?? shapes.parsed(shapes.storedSettings, row[1]));
  if (settings === undefined) {
    const isTyped = rowAt(settingsAddress(TYPED + table)) !== undefined;
    throw new Refused({ code: "no-table", table, ...(isTyped && { isTyped }) });
  }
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

/**
 * Returns the rows for the log entry at `index`, one for each write, and the positions of the writes whose condition
 * failed. A transaction stops at the first of them and returns all rows unchanged. A batch leaves only those unchanged.
 * If the writes are one group's share of a batch, `positions` has their places in the whole batch.
 */
export function decide(
  writes: readonly ItemWrite[],
  index: number,
  view: RowView,
  wall: Millis,
  isBatch = false,
  positions?: readonly number[],
): { rows: Row[]; failed?: number; refused?: number[] } {
  const checker = new KeyChecker(view);
  const each = <From, To>(all: readonly From[], step: (one: From, position: number) => To): To[] =>
    all.map(isBatch ? namingPosition(step, positions) : step);
  const addresses = new Set<string>();
  const targets = each(writes, (typed) => {
    const settings = settingsOf(typed.table, (address) => view.at(address));
    const write = spelledWrite(typed, settings, hasItemIn(view, typed.table, settings));
    const key = keyOf(settings, write.item);
    const address = addressOf(write.table, key);
    const stored = view.at(address);
    if (stored === undefined) checker.assertKnownTypes(write.table, settings, key);
    if (addresses.has(address))
      throw new Refused(`The ${isBatch ? "batch" : "transaction"} refers to the same item twice`);
    addresses.add(address);
    const row: Row = stored ?? [address, null, 0, 0];
    return { write, settings, key, row };
  });
  const stale = isBatch ? targets.findIndex(({ write, row }) => (write.readVersion ?? row[2]) !== row[2]) : -1;
  if (stale >= 0) return { rows: [], failed: stale, refused: [] };
  const refused = new Set<number>();
  const isStopped = (position: number): boolean => (isBatch ? refused.has(position) : refused.size > 0);
  each(targets, ({ write, settings, row }, i) => {
    if (isStopped(i)) return;
    if ((write.version ?? row[2]) !== row[2] || (write.condition !== undefined && !holds(settings, write, itemIn(row))))
      refused.add(i);
  });
  const rows = each(targets, ({ write, settings, row }, i): Row => {
    if (isStopped(i) || write.kind === "check") return row;
    if (write.kind === "delete") return row[1] === null ? row : [row[0], null, index, 0];
    const next = write.kind === "put" ? write.item : changed(settings, write, row[1]);
    const expiresAt = settings.expires === undefined ? 0 : expiryOf(settings.expires, next, () => itemIn(row), wall);
    const mark = write.mark ?? (write.kind === "update" ? markAfter(row[1] ?? "") : "");
    return [row[0], textOf(next, mark), index, expiresAt];
  });
  each(targets, ({ write, settings, key, row }, i) => {
    if (row[1] === null && rows[i]![1] !== null) checker.assertNewKey(write.table, settings, key, rows);
  });
  assertPage(rows);
  const [failed] = refused;
  return failed === undefined ? { rows } : { rows, failed, ...(isBatch && { refused: [...refused] }) };
}

/** The white space after a stored item's JSON; see `ItemWrite.mark`. */
export const markAfter = (text: string): string => text.slice(text.trimEnd().length);

/** A batch may have a thousand writes, so its rejection says which of them is invalid. */
function namingPosition<From, To>(
  step: (one: From, position: number) => To,
  positions?: readonly number[],
): typeof step {
  return (one, position) => {
    try {
      return step(one, position);
    } catch (error) {
      if (!(error instanceof Refused) || error.failure.code !== "invalid") throw error;
      throw new Refused(`${error.failure.fault} (in the write at index ${positions?.[position] ?? position})`);
    }
  };
}

export function assertPage(rows: readonly (Row | undefined)[]): void {
  if (rows.reduce((sum, row) => sum + (row === undefined ? 0 : rowWeight(row)), 0) > PAGE_BYTES_MAX)
    throw new Refused(`The items together exceed ${PAGE_BYTES_MAX} bytes`);
}

/** The mark is omitted if it does not fit, because no row may exceed the limit of an item. */
export function textOf(item: Item, mark = ""): string {
  const text = JSON.stringify(item);
  const bytes = utf8Length(text);
  if (bytes > ITEM_BYTES_MAX) throw new Refused(`The item has ${bytes} bytes, over the limit of ${ITEM_BYTES_MAX}`);
  return bytes + mark.length > ITEM_BYTES_MAX ? text : text + mark;
}
