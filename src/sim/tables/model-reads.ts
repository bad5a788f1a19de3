/**
 * What a read returns in the model. The model keeps no indexes: for every page, it filters and sorts the whole table.
 * Only where the order is unspecified, for scans and for ties in an index, does it follow the order of the addresses.
 */

import { addressOf } from "../../core/tables/rows/address.ts";
import type { IndexSettings, Json, KeyPart } from "../../core/tables/table-request.ts";
import { type ModelItem, type ModelState, canonical, compare, find, storedPart } from "./table-model.ts";
import { type ListRequest, type PageRequest, type ReadRequest, tablesOf } from "./table-requests.ts";
import { isTyped } from "./typed-values.ts";

/** The last item of a page, and the key by which that page was sorted. */
export interface PageEnd {
  readonly found: ModelItem;
  readonly keys: IndexSettings;
}

const addresses = new WeakMap<ModelItem, string>();

function addressIn(found: ModelItem): string {
  if (!addresses.has(found)) addresses.set(found, addressOf(found.table, found.key));
  return addresses.get(found)!;
}

/** The key of the table or index that the request reads; undefined if that does not exist. */
export function keysOf(state: ModelState, { table, index }: PageRequest): IndexSettings | undefined {
  return index === undefined ? state.tables.get(table) : state.indexes.get(table)?.[index];
}

/** Why the read must be rejected, if it must. An index may have been replaced by another one of the same name. */
export function rejectionOf(state: ModelState, ask: ReadRequest, after?: PageEnd): "no-table" | "invalid" | undefined {
  if (tablesOf(ask).some((table) => !state.tables.has(table))) return "no-table";
  if (ask.kind === "get" || ask.kind === "tables" || ask.index === undefined) return undefined;
  const keys = keysOf(state, ask);
  if (keys === undefined || (after !== undefined && after.keys.sort !== keys.sort)) return "invalid";
  const isBounded = ask.kind === "query" && (ask.from ?? ask.to) !== undefined;
  return isBounded && isTyped(ask.table) && ask.keys?.sort !== keys.sort ? "invalid" : undefined;
}

/** All items that match, in order, without regard to the limit. The request must not have a rejection. */
export function readIn(
  state: ModelState,
  ask: Exclude<ReadRequest, ListRequest>,
  after?: PageEnd,
): (ModelItem | undefined)[] {
  if (ask.kind === "get") return ask.keys.map(({ table, key }) => find(state, table, key));
  const keys = keysOf(state, ask)!;
  const keyOf = ({ item }: ModelItem): (Json | undefined)[] => [
    item![keys.partition],
    keys.sort === undefined ? 0 : item![keys.sort],
  ];
  const matches = (found: ModelItem): boolean => {
    const key = keyOf(found);
    if (!key.every((part) => typeof part === "string" || typeof part === "number")) return false;
    if (ask.kind === "scan") return true;
    const [partition, sort] = key as [KeyPart, KeyPart];
    return partition === ask.partition && compare(ask.from ?? sort, sort) <= 0 && compare(sort, ask.to ?? sort) <= 0;
  };
  const rankOf = (found: ModelItem): KeyPart[] => {
    const [partition, sort] = keyOf(found) as [KeyPart, KeyPart];
    if (ask.index === undefined) return ask.kind === "query" ? [sort] : [addressIn(found)];
    if (ask.kind === "query") return [sort, addressIn(found)];
    // Like a table, an index of a typed table has its partition keys in the order of their hashes.
    return [isTyped(ask.table) ? addressOf("", [storedPart(ask.table, partition)]) : partition, sort, addressIn(found)];
  };
  const sign = ask.kind === "query" && ask.isReverse ? -1 : 1;
  const order = (a: readonly KeyPart[], b: readonly KeyPart[]): number =>
    sign * (a.map((part, i) => compare(part, b[i]!)).find((each) => each !== 0) ?? 0);
  const start = after && rankOf(after.found);
  return [...state.items.values()]
    .filter((found) => found.table === ask.table && matches(found))
    .map((found) => ({ found, rank: rankOf(found) }))
    .filter(({ rank }) => start === undefined || order(start, rank) < 0)
    .sort((a, b) => order(a.rank, b.rank))
    .map(({ found }) => found);
}

/** Describes each table that a listing must have, in the form of `describeTable`. */
export function listIn(state: ModelState, ask: ListRequest): string[] {
  const names = [...state.tables.keys()].filter((table) => isTyped(table) || ask.isTyped !== true);
  return names.map((table) => describeTable(table, isTyped(table) ? undefined : state.indexes.get(table))).sort();
}

export function describeTable(table: string, indexes: Readonly<Record<string, IndexSettings>> = {}): string {
  const keys = Object.entries(indexes).map(([name, { partition, sort = null }]) => [name, [partition, sort]]);
  return table + canonical(Object.fromEntries(keys) as Json);
}
