/**
 * The sequential specification of tables, without network or disk, against which the checker compares results. It
 * shares no code with `core/tables`, so that a mistake there is not repeated here. States are immutable.
 */

import type {
  AttributeTest,
  FoundItem,
  Item,
  ItemWrite,
  Json,
  KeyPart,
  TableAsk,
  TableSettings,
} from "../../core/tables/table-request.ts";

export type WriteAsk = TableAsk & { readonly kind: "define" | "write" };
export type ReadAsk = TableAsk & { readonly kind: "get" | "query" };

/** An item, or its deletion, as written by the log entry at index `version`. */
export interface ModelItem {
  readonly table: string;
  readonly key: readonly KeyPart[];
  readonly version: number;
  readonly item: Item | undefined;
}

export interface ModelState {
  readonly tables: ReadonlyMap<string, TableSettings>;
  /** Keyed by `nameOfItem`. */
  readonly items: ReadonlyMap<string, ModelItem>;
}

export interface ModelStep {
  readonly state: ModelState;
  readonly changes: readonly ModelItem[];
  /** The position of the first write whose condition failed. */
  readonly failed: number | undefined;
}

export const NO_TABLES: ModelState = { tables: new Map(), items: new Map() };

export function nameOfItem(table: string, key: readonly KeyPart[]): string {
  return `${table}/${key.map((part) => JSON.stringify(part)).join("/")}`;
}

/** The item's key; empty if the table does not exist. */
export function keyIn({ tables }: ModelState, table: string, item: Item): KeyPart[] {
  const settings = tables.get(table);
  return [settings?.partition, settings?.sort].flatMap((name) => (name === undefined ? [] : [item[name] as KeyPart]));
}

export function afterWrite(state: ModelState, ask: WriteAsk, version: number): ModelStep {
  if (ask.kind === "define") {
    const tables = state.tables.has(ask.table) ? state.tables : new Map(state.tables).set(ask.table, ask.settings);
    return { state: { ...state, tables }, changes: [], failed: undefined };
  }
  const failed = ask.writes.findIndex((write) => !holds(write, find(state, write.table, write.item)));
  if (failed >= 0) return { state, changes: [], failed };
  const changes = ask.writes.flatMap((write): ModelItem[] => {
    const { table, kind } = write;
    const before = find(state, table, write.item)?.item;
    if (kind === "check" || (kind === "delete" && before === undefined)) return [];
    const item = kind === "delete" ? undefined : kind === "put" ? write.item : updated(before ?? write.item, write);
    return [{ table, key: keyIn(state, table, write.item), version, item }];
  });
  return afterChanges(state, changes);
}

export function afterChanges(state: ModelState, changes: readonly ModelItem[]): ModelStep {
  if (changes.length === 0) return { state, changes, failed: undefined };
  const items = new Map(state.items);
  for (const change of changes) {
    const name = nameOfItem(change.table, change.key);
    if (change.item === undefined) items.delete(name);
    else items.set(name, change);
  }
  return { state: { ...state, items }, changes, failed: undefined };
}

export function find(state: ModelState, table: string, key: Item): ModelItem | undefined {
  return state.items.get(nameOfItem(table, keyIn(state, table, key)));
}

/** The items that a read returns, in order. `afterSort` is the last sort key of the previous page. */
export function readIn(state: ModelState, ask: ReadAsk, afterSort?: KeyPart): (ModelItem | undefined)[] {
  if (ask.kind === "get") return ask.keys.map(({ table, key }) => find(state, table, key));
  const sign = ask.isReverse ? -1 : 1;
  return [...state.items.values()]
    .filter(
      ({ table, key: [partition, sort = 0] }) =>
        table === ask.table &&
        partition === ask.partition &&
        compare(ask.from ?? sort, sort) <= 0 &&
        compare(sort, ask.to ?? sort) <= 0 &&
        (afterSort === undefined || sign * compare(afterSort, sort) < 0),
    )
    .sort((a, b) => sign * compare(a.key[1] ?? 0, b.key[1] ?? 0));
}

/** `{"id":1,"n":2}@7`, or `absent`. Equal items give equal strings, whatever the order of their attributes. */
export function describeItem(found: ModelItem | FoundItem | undefined): string {
  if (found === undefined) return "absent";
  const item = "item" in found ? found.item : found.text === undefined ? undefined : (JSON.parse(found.text) as Item);
  return item === undefined ? "absent" : `${canonical(item)}@${found.version}`;
}

function canonical(value: Json | undefined): string {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return JSON.stringify(value) ?? "";
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${entries.map(([name, each]) => `"${name}":${canonical(each)}`).join(",")}}`;
}

/** Numbers sort before strings. */
function compare(a: KeyPart, b: KeyPart): number {
  if (typeof a !== typeof b) return typeof a === "number" ? -1 : 1;
  return a < b ? -1 : a > b ? 1 : 0;
}

function holds({ condition = [], version }: ItemWrite, found: ModelItem | undefined): boolean {
  if (version !== undefined && version !== (found?.version ?? 0)) return false;
  if (typeof condition === "string") return (condition === "present") === (found !== undefined);
  return condition.every((test) => passes(test, valueAt(found?.item, test.attribute)));
}

function passes({ is, not, atLeast, atMost, exists }: AttributeTest, value: Json | undefined): boolean {
  const order = (bound: KeyPart): number => (typeof value === typeof bound ? compare(value as KeyPart, bound) : NaN);
  return (
    (is === undefined || canonical(is) === canonical(value)) &&
    (not === undefined || canonical(not) !== canonical(value)) &&
    (atLeast === undefined || order(atLeast) >= 0) &&
    (atMost === undefined || order(atMost) <= 0) &&
    (exists === undefined || exists === (value !== undefined))
  );
}

/** The model supports only dotted paths, and no attribute names that contain a dot. */
function valueAt(item: Item | undefined, path: string): Json | undefined {
  return path.split(".").reduce<Json | undefined>((value, name) => (value as Item | null | undefined)?.[name], item);
}

/** A copy with this value at the path; undefined removes the attribute. */
function withValue(item: Item, [name, ...rest]: readonly string[], value: Json | undefined): Item {
  const { [name!]: child, ...others } = item;
  if (rest.length > 0) return child === undefined ? item : { ...item, [name!]: withValue(child as Item, rest, value) };
  return value === undefined ? others : { ...item, [name!]: value };
}

function updated(before: Item, { change: { set = {}, add = {}, remove = [] } = {} }: ItemWrite): Item {
  // Rounding gives the decimal sum for the amounts of the simulator, which have few digits.
  const sum = (path: string): number => Number((Number(valueAt(before, path) ?? 0) + add[path]!).toFixed(6));
  const values = [
    ...Object.entries(set),
    ...Object.keys(add).map((path) => [path, sum(path)] as const),
    ...remove.map((path) => [path, undefined] as const),
  ];
  return values.reduce((item, [path, value]) => withValue(item, path.split("."), value), before);
}
