/** A typed table: its settings as they are stored, and the model that operations use. */

import { SETTINGS, TYPED, tablePrefix } from "../../tables/rows/address.ts";
import { isDropMarker } from "../../tables/plain/drop.ts";
import type { Row } from "../../tables/rows/entry.ts";
import { settingsAddress } from "../../tables/plain/item.ts";
import { isRestoreMarker } from "../../tables/point-in-time/restore-marker.ts";
import type { RowView } from "../../tables/rows/row-view.ts";
import type { Rows } from "../../tables/rows/rows.ts";
import { DynamoDbError } from "../errors.ts";
import { LONE_SURROGATE } from "../values/parse-value.ts";
import { arnOf, nameIn } from "./arn.ts";

export type KeyType = "S" | "N" | "B";

export interface KeyAttribute {
  readonly name: string;
  readonly type: KeyType;
}

/** Only a global index can have more than one partition attribute, or more than one sort attribute. */
export interface KeySchema {
  readonly partition: readonly KeyAttribute[];
  readonly sort: readonly KeyAttribute[];
}

/** Read and write units. `tables/capacity/limits.ts` enforces them for metered requests. */
export type Units = readonly [read: number | null, write: number | null];

export interface Capacity {
  /** Absent if the table is billed per request. */
  readonly provisioned?: Units | undefined;
  readonly onDemand?: Units | undefined;
  readonly warm?: Units | undefined;
}

export interface IndexSettings extends KeySchema {
  readonly name: string;
  readonly isGlobal: boolean;
  readonly projection: "ALL" | "KEYS_ONLY" | "INCLUDE";
  /** The non-key attributes of the projection "INCLUDE". */
  readonly included?: readonly string[] | undefined;
  /** Only a global index has its own. */
  readonly capacity?: Capacity | undefined;
}

export const STREAM_VIEWS = ["NEW_IMAGE", "OLD_IMAGE", "NEW_AND_OLD_IMAGES", "KEYS_ONLY"] as const;
export type StreamView = (typeof STREAM_VIEWS)[number];

/** The JSON in a table's settings row. This is a stored format (see README.md). Times are in milliseconds. */
export interface TypedSettings {
  readonly format: "dynamodb";
  readonly name: string;
  readonly id: string;
  readonly createdAt: number;
  /** Nested, so that this row cannot be mistaken for the settings of a plain table. */
  readonly key: KeySchema;
  /** The names of the key attributes of the table and its indexes, in the order in which they were defined. */
  readonly defined: readonly string[];
  readonly indexes: readonly IndexSettings[];
  readonly capacity: Capacity;
  /** When the table last began to be billed per request. */
  readonly perRequestAt?: number | undefined;
  readonly ttlAttribute?: string | undefined;
  readonly isProtected?: boolean | undefined;
  readonly tableClass?: string | undefined;
  /** These three have no effect; see `recorded-settings.ts`. An entry of `insights` without an index is the table's. */
  readonly kmsKey?: string | undefined;
  readonly policy?: { readonly document: string; readonly revision: number } | undefined;
  readonly insights?: readonly { readonly index?: string | undefined; readonly mode: string }[] | undefined;
  /** The table's latest stream, which has no `view` once it is disabled. */
  readonly stream?:
    | { readonly label: string; readonly createdAt: number; readonly view?: StreamView | undefined }
    | undefined;
  readonly tags: readonly (readonly [key: string, value: string])[];
}

export interface TypedIndex extends IndexSettings {
  /** The partition attributes, followed by the sort attributes. */
  readonly keys: readonly KeyAttribute[];
  /** The attributes that the index holds, including all keys; undefined if it holds every attribute. */
  readonly projected: ReadonlySet<string> | undefined;
}

export interface TypedTable extends KeySchema {
  readonly name: string;
  readonly arn: string;
  /** The table's name in addresses. */
  readonly storedName: string;
  /** The partition attribute, followed by the sort attribute if there is one. */
  readonly keys: readonly KeyAttribute[];
  readonly indexes: readonly TypedIndex[];
  readonly settings: TypedSettings;
}

/** The latest rows for a write, or the committed rows for a read. */
export type TableSource = RowView | Rows;

const SETTINGS_START = '{"format":"dynamodb",';
const ADDRESSES_MAX = 4_096;
/** Caches, because every request needs its table. Rows are immutable, and an address costs a hash. */
const tablesByRow = new WeakMap<Row, TypedTable>();
const addressesByName = new Map<string, string>();

export function settingsAddressOf(name: string): string {
  let address = addressesByName.get(name);
  if (address !== undefined) return address;
  if (addressesByName.size >= ADDRESSES_MAX) addressesByName.clear();
  addressesByName.set(name, (address = settingsAddress(TYPED + name)));
  return address;
}

/** `nameOrArn` must have passed the shape `tableName`. */
export function findTable(source: TableSource, nameOrArn: string): TypedTable | undefined {
  const name = nameIn(nameOrArn);
  // Such a name has no address, and an ARN's name is not validated before.
  if (LONE_SURROGATE.test(name)) return undefined;
  const address = settingsAddressOf(name);
  const row = "at" in source ? source.at(address) : source.get(address);
  return row === undefined || isDropMarker(row) || isRestoreMarker(row) ? undefined : tableOfRow(row);
}

/** Such a table cannot be found yet, but its name is taken. */
export const isBeingRestored = (view: RowView, name: string): boolean =>
  isRestoreMarker(view.at(settingsAddressOf(name)));

export function isBeingDropped(view: RowView, name: string): boolean {
  const row = view.at(settingsAddressOf(name));
  return row !== undefined && isDropMarker(row);
}

/** Throws the ResourceNotFoundException of operations on items. */
export function tableIn(source: TableSource, nameOrArn: string): TypedTable {
  const table = findTable(source, nameOrArn);
  if (table === undefined) throw new DynamoDbError("ResourceNotFoundException", "Requested resource not found");
  return table;
}

/** Throws the ResourceNotFoundException of operations on tables, which names the table. */
export function namedTableIn(source: TableSource, nameOrArn: string): TypedTable {
  const table = findTable(source, nameOrArn);
  if (table !== undefined) return table;
  const message = `Requested resource not found: Table: ${nameIn(nameOrArn)} not found`;
  throw new DynamoDbError("ResourceNotFoundException", message);
}

/** All typed tables, in no particular order. */
export function tablesIn(view: RowView): TypedTable[] {
  return [...view.within(tablePrefix(SETTINGS))].filter((row) => row[1]!.startsWith(SETTINGS_START)).map(tableOfRow);
}

/** Whether there are at least this many typed tables. They are only counted if there are that many of all kinds. */
export const hasTables = (view: RowView, count: number): boolean =>
  (view.keyCounts?.(tablePrefix(SETTINGS))?.[0] ?? count) >= count && tablesIn(view).length >= count;

/** The row that stores the settings, for the log entry at `index`. */
export function settingsRow({ format, ...settings }: TypedSettings, index: number): Row {
  return [settingsAddressOf(settings.name), JSON.stringify({ format, ...settings }), index, 0];
}

export function tableOf(settings: TypedSettings): TypedTable {
  const { name, key } = settings;
  const keys = [...key.partition, ...key.sort];
  const indexes = settings.indexes.map((index) => {
    const own = [...index.partition, ...index.sort];
    const names = [...keys, ...own].map((attribute) => attribute.name).concat(index.included ?? []);
    return { ...index, keys: own, projected: index.projection === "ALL" ? undefined : new Set(names) };
  });
  return { name, arn: arnOf(name), storedName: TYPED + name, ...key, keys, indexes, settings };
}

function tableOfRow(row: Row): TypedTable {
  let table = tablesByRow.get(row);
  if (table === undefined) tablesByRow.set(row, (table = tableOf(JSON.parse(row[1]!) as TypedSettings)));
  return table;
}
