/**
 * The sequential specification of tables, without network or disk, against which the checker compares results. Apart
 * from the encoding of keys, it shares no code with the product, so that a mistake there is not repeated here. States
 * are immutable. `model-reads.ts` has the reads.
 */

import { keyPartOf } from "../../core/dynamodb/values/key-part.ts";
import type {
  AttributeTest,
  FoundItem,
  IndexSettings,
  Item,
  ItemWrite,
  Json,
  KeyPart,
  TableSettings,
} from "../../core/tables/table-request.ts";
import { type WriteRequest, tablesOf } from "./table-requests.ts";
import { isTyped } from "./typed-values.ts";

export type Indexes = Readonly<Record<string, IndexSettings>>;

/** An item, or its deletion, as written by the log entry at index `version`. Typed items have version 0. */
export interface ModelItem {
  readonly table: string;
  readonly key: readonly KeyPart[];
  readonly version: number;
  readonly item: Item | undefined;
}

export interface ModelState {
  readonly tables: ReadonlyMap<string, TableSettings>;
  /** Keyed by table. */
  readonly indexes: ReadonlyMap<string, Indexes>;
  /** Keyed by `nameOfItem`. */
  readonly items: ReadonlyMap<string, ModelItem>;
}

export interface ModelStep {
  readonly state: ModelState;
  readonly changes: readonly ModelItem[];
  /** The position of the first write whose condition failed. */
  readonly failed: number | undefined;
  /** For a batch, the positions of all such writes. */
  readonly refused?: readonly number[];
  /** Why the request must be rejected. The model knows of no invalid request but those about tables and indexes. */
  readonly rejection?: "no-table" | "invalid";
  /** The table that this step drops. */
  readonly dropped?: string;
}

export const NO_TABLES: ModelState = { tables: new Map(), indexes: new Map(), items: new Map() };

export function nameOfItem(table: string, key: readonly KeyPart[]): string {
  return `${table}/${key.map((part) => JSON.stringify(part)).join("/")}`;
}

/** A key value as addresses have it. */
export function storedPart(table: string, part: KeyPart): KeyPart {
  return isTyped(table) ? keyPartOf(typeof part === "string" ? { S: part } : { N: String(part) }) : part;
}

/** The item's key; empty if the table does not exist. */
export function keyIn({ tables }: ModelState, table: string, item: Item): KeyPart[] {
  const settings = tables.get(table);
  const names = [settings?.partition, settings?.sort];
  return names.flatMap((name) => (name === undefined ? [] : [storedPart(table, item[name] as KeyPart)]));
}

export function afterWrite(state: ModelState, ask: WriteRequest, version: number): ModelStep {
  const changed = (parts: Partial<ModelState>): ModelStep => afterChanges({ ...state, ...parts }, []);
  if (ask.kind !== "define" && tablesOf(ask).some((table) => !state.tables.has(table)))
    return { ...changed({}), rejection: "no-table" };
  if (ask.kind === "write" || ask.kind === "batch") return afterItemWrites(state, ask.writes, ask.kind, version);
  const { table } = ask;
  const invalid: ModelStep = { ...changed({}), rejection: "invalid" };
  const [settings, indexes = {}] = [state.tables.get(table), state.indexes.get(table)];
  const withIndexes = (all: Indexes) => new Map(state.indexes).set(table, all);
  switch (ask.kind) {
    case "define": {
      const added = ask.settings.indexes ?? {};
      const conflicts = Object.entries(added).some(([name, { partition, sort }]) => {
        const before = indexes[name];
        return before !== undefined && (before.partition !== partition || before.sort !== sort);
      });
      if (conflicts || (settings !== undefined && isTyped(table))) return invalid;
      const tables = new Map(state.tables).set(table, settings ?? ask.settings);
      return changed({ tables, indexes: withIndexes({ ...indexes, ...added }) });
    }
    case "add-index":
      return ask.index in indexes
        ? invalid
        : changed({ indexes: withIndexes({ ...indexes, [ask.index]: ask.settings }) });
    case "set-ttl": {
      if (ask.isEnabled === (settings!.expires !== undefined)) return invalid;
      const expires = ask.isEnabled ? ask.attribute : undefined;
      return changed({ tables: new Map(state.tables).set(table, { ...settings!, expires }) });
    }
    case "drop": {
      if (ask.index !== undefined) {
        const { [ask.index]: dropped, ...others } = indexes;
        return dropped === undefined ? invalid : changed({ indexes: withIndexes(others) });
      }
      const tables = new Map([...state.tables].filter(([name]) => name !== table));
      const items = new Map([...state.items].filter(([, found]) => found.table !== table));
      return { ...changed({ tables, indexes: withIndexes({}), items }), dropped: table };
    }
  }
}

/** A failed condition stops a whole transaction, but only its own write in a batch. */
function afterItemWrites(
  state: ModelState,
  writes: readonly ItemWrite[],
  as: "write" | "batch",
  index: number,
): ModelStep {
  const refused = writes.flatMap((write, i) => (holds(write, find(state, write.table, write.item)) ? [] : [i]));
  const changes = writes.flatMap((write, i): ModelItem[] => {
    const { table, kind } = write;
    const before = find(state, table, write.item)?.item;
    if (as === "batch" ? refused.includes(i) : refused.length > 0) return [];
    if (kind === "check" || (kind === "delete" && before === undefined)) return [];
    const item = kind === "delete" ? undefined : kind === "put" ? write.item : updated(before ?? write.item, write);
    return [{ table, key: keyIn(state, table, write.item), version: isTyped(table) ? 0 : index, item }];
  });
  return { ...afterChanges(state, changes), failed: refused[0], refused };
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

/** `{"id":1,"n":2}@7`, or `absent`. Equal items give equal strings, whatever the order of their attributes. */
export function describeItem(found: ModelItem | FoundItem | undefined): string {
  if (found === undefined) return "absent";
  const item = "item" in found ? found.item : found.text === undefined ? undefined : (JSON.parse(found.text) as Item);
  return item === undefined ? "absent" : `${canonical(item)}@${found.version}`;
}

export function canonical(value: Json | undefined): string {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return JSON.stringify(value) ?? "";
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${entries.map(([name, each]) => `"${name}":${canonical(each)}`).join(",")}}`;
}

/** Numbers sort before strings. */
export function compare(a: KeyPart, b: KeyPart): number {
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
