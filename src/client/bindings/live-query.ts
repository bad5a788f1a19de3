/** `liveQuery`: the result of a table query as a `Live`. `query-follower.ts` keeps the result up to date. */

import type { KeyPart, Live, Store, Table } from "../api.ts";
import { AccessError, NoTableError, type SchemaError } from "../../base/errors.ts";
import { FLAG, type Kinds, isPlain, kind, parseArgument, parseOptions } from "../../host/driver/arguments.ts";
import { WeakValues } from "../store/buckets/weak-values.ts";
import { extensionHost } from "../store/extension-host.ts";
import { finderOf } from "../store/item-places.ts";
import { isEqual } from "../values/copies.ts";
import { LiveSource, isSignedOut, sharedOf, warnAside } from "../values/live.ts";
import { type QueryRange, type QueryResult, followQuery } from "./query-follower.ts";

/** Options for {@link liveQuery}. An unknown option causes an error. */
export interface LiveQueryOptions {
  /** The name of a secondary index to query. The query is then read again after every change to the table. */
  readonly index?: string | undefined;
  /** The lowest sort key, inclusive. It must have the same type as the table's sort keys. */
  readonly from?: KeyPart | undefined;
  /** The highest sort key, inclusive. */
  readonly to?: KeyPart | undefined;
  /** Orders the items by descending sort key. */
  readonly reverse?: boolean | undefined;
  /** The maximum number of items. By default there is no limit, and all pages are read. */
  readonly limit?: number | undefined;
}

/** The live result of a table query. Items that have not changed keep their identity. */
export interface LiveQuery<Item> extends Live<readonly Item[]> {
  /** True if `limit` excludes further items. */
  readonly hasMore: boolean;
  /** An error for each item that is omitted because it does not match the table's schema. */
  readonly unreadable: readonly SchemaError[];
}

const NOTHING = "Nothing was read.";
const KEY = kind("a string or a finite number", (given) => typeof given === "string" || Number.isFinite(given));
const TABLE = kind(
  "the name of a table, or the result of `store.table`",
  (given) => isPlain(given) && typeof given["query"] === "function" && typeof given["changes"] === "function",
);
const OPTIONS: Kinds<LiveQueryOptions> = {
  index: kind("the name of an index", (given) => typeof given === "string"),
  from: KEY,
  to: KEY,
  reverse: FLAG,
  limit: kind("a whole number, 1 or more", (given) => Number.isSafeInteger(given) && Number(given) >= 1),
};

interface Queries {
  readonly all: WeakValues<LiveQuery<unknown>>;
  /** One query that has listeners for each range of keys, regardless of its limit. */
  readonly running: Map<string, LiveQuery<unknown>>;
}

const queriesOfTables = new WeakMap<object, Queries>();

/**
 * Returns the items that have this partition key as a live value, in sort key order. While it has listeners, it follows
 * the table's changes, and recovers from elections, network partitions and a truncated log. Calls with equal arguments
 * return the same object.
 *
 * If a majority of the votes is unreachable, `state` is "offline" and the items may be stale. Any other failure, such
 * as a `NoTableError`, is also reported in `error`, and the query is retried. Throws an `InvalidArgumentError` for an
 * argument of the wrong type or an unknown option.
 *
 * A lost majority is noticed within about 15 seconds. With a `NoTableError` or an `AccessError`, the items are removed.
 * Each page is a snapshot, so a result of more than 1,000 items or 1 MiB can briefly show part of a transaction. A
 * guest that may not read the whole table has no change feed, and polls every 2 seconds. With a schema, keep the result
 * of `store.table`, because queries are shared only for the same table object.
 *
 * ```ts
 * import { liveQuery } from "tabring";
 *
 * const latest = liveQuery(store, "messages", "room-7", { reverse: true, limit: 50 });
 * const stop = latest.subscribe((messages) => console.log(messages.length, latest.state, latest.hasMore));
 * stop();
 * ```
 */
export function liveQuery<Item = Record<string, unknown>>(
  store: Store,
  table: string | Pick<Table<Item>, "name" | "query" | "changes">,
  partition: KeyPart,
  options?: LiveQueryOptions,
): LiveQuery<Item> {
  extensionHost(store, "liveQuery");
  const own = typeof table === "string" ? store.table<Item & object>(table) : table;
  parseArgument("The table of liveQuery", own, TABLE, NOTHING);
  parseArgument("The partition key of liveQuery", partition, KEY, NOTHING);
  const {
    index,
    from,
    to,
    reverse = false,
    limit = Infinity,
  } = parseOptions("liveQuery", options, OPTIONS, NOTHING, "refused");
  const queries = queriesOfTables.get(own) ?? { all: new WeakValues(), running: new Map() };
  queriesOfTables.set(own, queries);
  const range = { table: own, index, partition, from, to, reverse, limit };
  const name = JSON.stringify([index, partition, from, to, reverse]);
  return queries.all.of(`${limit} ${name}`, () => newQuery(store, range, name, queries.running)) as LiveQuery<Item>;
}

function newQuery(store: Store, range: QueryRange, name: string, running: Queries["running"]): LiveQuery<unknown> {
  const { over } = extensionHost(store, "liveQuery");
  // Start from the items of the same query with another limit, so that "show more" does not empty the list first.
  const other = running.get(name);
  const known = other ? sharedOf(other).current.slice(0, range.limit) : [];
  const hasMore = other !== undefined && (other.hasMore || sharedOf(other).current.length > range.limit);
  let rest: Omit<QueryResult, "items"> = { hasMore, unreadable: other?.unreadable ?? [] };
  const show = (state: Live<unknown>["state"], result?: QueryResult, failure?: Error): void => {
    const error = failure?.message === source.error?.message ? source.error : failure;
    if (error !== undefined && error !== source.error) warnAside(range.table.name, error);
    const isGone = error instanceof AccessError || error instanceof NoTableError;
    const next = isGone ? { items: [], hasMore: false, unreadable: [] } : result;
    const before = source.shared;
    const items = next === undefined ? before : reusing(before, next.items);
    const isSame = summaryOf(next ?? rest) === summaryOf(rest) && areSame(items, before);
    if (!isSame) rest = next ?? rest;
    source.set(areSame(items, before) ? before : items, state, !isSame, error);
  };
  const source: LiveSource<readonly unknown[]> = new LiveSource<readonly unknown[]>(known, "loading", () => {
    const stopped = new AbortController();
    running.set(name, query);
    void followQuery(store, range, show, stopped.signal).then(() => stopped.signal.aborted || source.end());
    return () => {
      stopped.abort();
      if (running.get(name) === query) running.delete(name);
      // The items and the error may be stale by the time the next listener subscribes.
      if (!over.aborted) source.set(source.shared, "loading");
    };
  });
  const query = Object.defineProperties(source.emptyOnSignOut(over, []), {
    hasMore: { get: () => rest.hasMore && !isSignedOut(over) },
    unreadable: { get: () => (isSignedOut(over) ? [] : source.copies.of(rest.unreadable)) },
  }) as typeof source & LiveQuery<unknown>;
  return query;
}

function summaryOf({ hasMore, unreadable }: Omit<QueryResult, "items">): string {
  return JSON.stringify([hasMore, unreadable.map(({ value }) => value)]);
}

/** Replaces each item with an equal one from `before`, so that frameworks need not render it again. */
function reusing(before: readonly unknown[], items: readonly unknown[]): unknown[] {
  // Most changes leave both ends as they are, and comparing in place is much faster than searching.
  const shared = Math.min(before.length, items.length);
  let [head, tail] = [0, 0];
  while (head < shared && isEqual(before[head], items[head])) head++;
  while (head + tail < shared && isEqual(before.at(-1 - tail), items.at(-1 - tail))) tail++;
  const middle = before.slice(head, before.length - tail);
  const find = finderOf(middle);
  const changed = items.slice(head, items.length - tail).map((item) => middle[find(item)[0] ?? -1] ?? item);
  return [...before.slice(0, head), ...changed, ...before.slice(before.length - tail)];
}

function areSame(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((item, i) => item === b[i]);
}
