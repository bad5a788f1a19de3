/**
 * Applies the rule of `base/spellings.ts` to the keys of plain tables. A key is composed, unless the table has it in
 * another spelling. A new item joins the spelling of its partition key, so that one query finds all of them.
 *
 * The spellings of a partition key have different hashes. A table with one group looks them up while it evaluates the
 * request. For a partitioned table the router does (`partitions/routed-spellings.ts`), and groups compare exactly.
 */

import { composed, spellingsOf } from "../../../base/spellings.ts";
import { addressOf } from "../rows/address.ts";
import { childOf } from "./attribute-path.ts";
import type { RowView } from "../rows/row-view.ts";
import type { Rows } from "../rows/rows.ts";
import type { Item, ItemWrite, Json, KeyPart, TableRequest, TableSettings } from "../table-request.ts";

type Query = Extract<TableRequest, { kind: "query" }>;

/** Whether an item has this partition key, and a sort key that equals `sort` or, with `isPrefix`, starts with it. */
export type HasItem = (partition: KeyPart, sort?: string, isPrefix?: boolean) => boolean;

/** Undefined for a partitioned table, whose keys the router has spelled. Prefixes are looked up in `rows`. */
export function hasItemIn(
  view: RowView,
  table: string,
  settings: TableSettings,
  rows?: Pick<Rows, "between">,
): HasItem | undefined {
  if (settings.partitions !== undefined) return undefined;
  const isAny = (found: Iterable<unknown>): boolean => found[Symbol.iterator]().next().done !== true;
  return (partition, sort, isPrefix) => {
    if (sort === undefined) return isAny(view.within(addressOf(table, [partition])));
    const address = addressOf(table, [partition, sort]);
    return isPrefix === true ? isAny(rows!.between(address, `${address}\uffff`)) : view.at(address) !== undefined;
  };
}

function stored<Part extends Json | undefined>(typed: Part, isStored: (spelling: string) => boolean): Part | string {
  if (typeof typed !== "string") return typed;
  const all = spellingsOf(typed);
  // Looking for the composed spelling matters only if another one is stored too.
  const others = all.filter((spelling) => spelling !== composed(typed) && isStored(spelling));
  return others.length === 0 ? composed(typed) : all.find((spelling) => isStored(spelling))!;
}

/** The item with its key attributes as they are stored, or will be. */
export function spelledItem(item: Item, settings: TableSettings, has: HasItem | undefined): Item {
  const typed = childOf(item, settings.partition);
  if (has === undefined || (typeof typed !== "string" && typeof typed !== "number")) return item;
  const partition = stored(typed, (spelling) => has(spelling));
  const result = partition === typed ? item : { ...item, [settings.partition]: partition };
  if (settings.sort === undefined) return result;
  const typedSort = childOf(item, settings.sort);
  const sort = stored(typedSort, (spelling) => has(partition, spelling));
  return sort === typedSort ? result : { ...result, [settings.sort]: sort! };
}

/** Also respells the key where a change or a condition repeats it. */
export function spelledWrite(write: ItemWrite, settings: TableSettings, has: HasItem | undefined): ItemWrite {
  const item = spelledItem(write.item, settings, has);
  if (item === write.item) return write;
  const respelled = <Value extends Json | undefined>(name: string, value: Value): Value =>
    (name === settings.partition || name === settings.sort) && value === childOf(write.item, name)
      ? (childOf(item, name) as Value)
      : value;
  const { change, condition } = write;
  const set = change?.set && Object.entries(change.set).map(([name, value]) => [name, respelled(name, value)] as const);
  return {
    ...write,
    item,
    change: set ? { ...change, set: Object.fromEntries(set) } : change,
    condition:
      typeof condition !== "object"
        ? condition
        : condition.map((test) => ({
            ...test,
            is: respelled(test.attribute, test.is),
            not: respelled(test.attribute, test.not),
          })),
  };
}

/** An index composes all its keys and bounds, so only the partition key of its query is looked up. */
export function spelledQuery(query: Query, has: HasItem | undefined): Query {
  if (has === undefined) return query;
  const partition = stored(query.partition, (spelling) => has(spelling));
  if (query.index !== undefined) return { ...query, partition };
  const boundOf = (bound: KeyPart | undefined): KeyPart | undefined => {
    if (typeof bound !== "string") return bound;
    // A bound is often a name followed by a high character, so look only for the part that has several spellings.
    let end = bound.length;
    while (end > 0 && isInvariant(bound[end - 1]!)) end--;
    return stored(bound.slice(0, end), (spelling) => has(partition, spelling, true)) + bound.slice(end);
  };
  return { ...query, partition, from: boundOf(query.from), to: boundOf(query.to) };
}

/** Letters are left to `stored`, because some of them combine with their neighbours. ASCII letters never follow. */
const isInvariant = (unit: string): boolean => unit < "\u0080" || !/[\p{L}\p{M}]/u.test(unit);
