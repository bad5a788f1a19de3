/** Keys, conditions and changes of items: turns what a caller asks into the rows of an entry. */

import { utf8Length } from "../../base/bytes.ts";
import { SETTINGS, addressOf } from "./address.ts";
import { type Row, rowWeight } from "./entry.ts";
import * as shapes from "./group-message.ts";
import type { RowView } from "./row-view.ts";
import {
  type AttributeTest,
  ITEM_BYTES_MAX,
  type Item,
  type ItemChange,
  type ItemWrite,
  type Json,
  type KeyPart,
  PAGE_BYTES_MAX,
  TABLE_KEY_BYTES_MAX,
  type TableFailure,
  type TableSettings,
} from "./table-request.ts";

/** Ends the work on a request that cannot be served. */
export class Refused extends Error {
  readonly failure: TableFailure;
  constructor(failure: TableFailure | string) {
    super();
    this.failure = typeof failure === "string" ? { code: "invalid", fault: failure } : failure;
  }
}

export type RowAt = (address: string) => Row | undefined;

export const settingsAddress = (table: string): string => addressOf(SETTINGS, [table]);
/** Not `item[name]`, which finds "constructor" in every item. */
const attributeOf = (item: Item | undefined, name: string): Json | undefined =>
  item !== undefined && Object.hasOwn(item, name) ? item[name] : undefined;
const keyNames = ({ partition, sort }: TableSettings): string[] =>
  sort === undefined ? [partition] : [partition, sort];
const quoted = (name: string): string => JSON.stringify(name);

/** Each request needs them. */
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
  const what = part === undefined ? "is missing" : "must be a number, or text without U+0000 and half characters";
  throw new Refused(`The key attribute ${quoted(name)} ${what}`);
}

export function addressIn(table: string, settings: TableSettings, item: Item): string {
  const key = keyNames(settings).map((name) => checkedPart(name, attributeOf(item, name)));
  const bytes = utf8Length(key.join(""));
  if (bytes > TABLE_KEY_BYTES_MAX)
    throw new Refused(`The key has ${bytes} bytes, over the limit of ${TABLE_KEY_BYTES_MAX}`);
  return addressOf(table, key);
}

export function keyItem(settings: TableSettings, key: readonly KeyPart[]): Item {
  return Object.fromEntries(keyNames(settings).map((name, i) => [name, key[i] ?? null]));
}

/** The rows of the entry with this index. If a condition fails, all are as they stand. */
export function decide(
  writes: readonly ItemWrite[],
  index: number,
  view: RowView,
  _wall: number,
): { rows: Row[]; failed?: number } {
  const rowAt: RowAt = (address) => view.at(address);
  const targets = writes.map((write) => {
    const settings = settingsOf(write.table, rowAt);
    const address = addressIn(write.table, settings, write.item);
    const row: Row = rowAt(address) ?? [address, null, 0, 0];
    const needsItem = write.kind === "update" || write.condition !== undefined;
    return { write, settings, row, item: needsItem ? shapes.parsed(shapes.item, row[1]) : undefined };
  });
  if (new Set(targets.map(({ row }) => row[0])).size < targets.length)
    throw new Refused("The transaction names an item twice");
  const failed = targets.findIndex(
    ({ write, row, item }) => (write.version ?? row[2]) !== row[2] || !holds(write, item),
  );
  const rows = targets.map(({ write, settings, row, item }): Row => {
    if (failed >= 0 || write.kind === "check") return row;
    if (write.kind === "delete") return row[1] === null ? row : [row[0], null, index, 0];
    const next = write.kind === "put" ? write.item : changed(settings, write.item, item, write.change ?? {});
    return rowOf(row[0], settings, next, index);
  });
  demandPage(rows);
  return failed < 0 ? { rows } : { rows, failed };
}

export function demandPage(rows: readonly (Row | undefined)[]): void {
  if (rows.reduce((sum, row) => sum + (row === undefined ? 0 : rowWeight(row)), 0) > PAGE_BYTES_MAX)
    throw new Refused(`The items together exceed ${PAGE_BYTES_MAX} bytes`);
}

function rowOf(address: string, { expires }: TableSettings, item: Item, index: number): Row {
  const text = JSON.stringify(item);
  const bytes = utf8Length(text);
  if (bytes > ITEM_BYTES_MAX) throw new Refused(`The item has ${bytes} bytes, over the limit of ${ITEM_BYTES_MAX}`);
  const at = expires === undefined ? null : (attributeOf(item, expires) ?? null);
  if (at !== null && typeof at !== "number")
    throw new Refused(`The attribute ${quoted(expires!)} must be a number: milliseconds since 1970`);
  return [address, text, index, at === null ? 0 : Math.max(1, at)];
}

function changed(settings: TableSettings, key: Item, item: Item | undefined, change: ItemChange): Item {
  const { set = {}, add = {}, remove = [] } = change;
  const keys = keyNames(settings).map((name) => [name, attributeOf(key, name)!] as const);
  const next = new Map<string, Json>([...keys, ...Object.entries(item ?? {}), ...Object.entries(set)]);
  for (const [name, amount] of Object.entries(add)) {
    const before = next.has(name) ? next.get(name) : 0;
    if (typeof before !== "number" || !Number.isFinite(before + amount))
      throw new Refused(`The attribute ${quoted(name)} is no number to which ${amount} can be added`);
    next.set(name, before + amount);
  }
  for (const name of remove) next.delete(name);
  for (const [name, value] of keys)
    if (next.get(name) !== value) throw new Refused(`An update cannot change the key attribute ${quoted(name)}`);
  return Object.fromEntries(next);
}

function holds({ condition }: ItemWrite, item: Item | undefined): boolean {
  if (typeof condition === "string") return (condition === "present") === (item !== undefined);
  return condition?.every((test) => passes(test, attributeOf(item, test.attribute))) ?? true;
}

function passes({ is, not, atLeast, atMost, exists }: AttributeTest, value: Json | undefined): boolean {
  return (
    (is === undefined || isEqual(value, is)) &&
    (not === undefined || !isEqual(value, not)) &&
    (atLeast === undefined || (typeof value === typeof atLeast && (value as KeyPart) >= atLeast)) &&
    (atMost === undefined || (typeof value === typeof atMost && (value as KeyPart) <= atMost)) &&
    (exists === undefined || exists === (value !== undefined))
  );
}

/** The order of attributes does not matter. */
function isEqual(a: Json | undefined, b: Json | undefined): boolean {
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return a === b;
  const entries = Object.entries(a);
  return (
    Array.isArray(a) === Array.isArray(b) &&
    entries.length === Object.keys(b).length &&
    entries.every(([name, value]) => isEqual(value, attributeOf(b as Item, name)))
  );
}
