/** Types for tables, which offer one history, conditional writes and transactions. See `docs/tables.md`. */

import type { SchemaError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { PartitionSettings } from "../../core/tables/partitions/partition-request.ts";
import type {
  IndexSettings,
  KeyPart,
  KeyType,
  LeftItem,
  RecoveryPlan as RecoveryFacts,
  Seat,
  TableCapacity,
  TableInfo,
  TableReport,
  TableSettings,
  TableVotes,
  VoteCount,
} from "../../core/tables/table-request.ts";
import type { NestedValues } from "./attribute-paths.ts";
import type { Writable } from "./writable.ts";

export type {
  IndexSettings,
  KeyPart,
  KeyType,
  LeftItem,
  Seat,
  TableCapacity,
  TableInfo,
  TableReport,
  TableSettings,
  TableVotes,
  VoteCount,
};

/** Options for every table request. An unknown option causes an error. */
export interface RequestOptions {
  /** The time limit for the request, in milliseconds. By default it fails after 5,000 without progress. */
  readonly timeoutMs?: number | undefined;
  /** Stops waiting for the result. A write may still take effect. */
  readonly signal?: AbortSignal | undefined;
}

/** Options for reading from a table. */
export interface ReadOptions extends RequestOptions {
  /**
   * The consistency of the read.
   * - "strong" (default): sees every previously acknowledged write. Requires a majority of the votes.
   * - "eventual": served by any reachable copy, and may be stale. `report.heardAgoMs` bounds the staleness.
   */
  readonly reads?: "strong" | "eventual" | undefined;
}

/** Options for {@link Table.scan}. */
export interface ScanOptions extends ReadOptions {
  /** The name of a secondary index to read instead of the table. Keys and order are then those of the index. */
  readonly index?: string | undefined;
  /** The maximum number of items in the page, 1 to 1,000. Defaults to 1,000. A page is also limited to 1 MiB. */
  readonly limit?: number | undefined;
  /**
   * The `next` value of the previous page. Keep the other options unchanged.
   *
   * An item that exists throughout appears exactly once, unless its key in the index changes between two pages. It can
   * then be missed or seen twice.
   */
  readonly after?: string | undefined;
}

/** Options for {@link Table.query}. */
export interface QueryOptions extends ScanOptions {
  /** The lowest sort key, inclusive. It must have the same type as the table's sort keys. */
  readonly from?: KeyPart | undefined;
  /** The highest sort key, inclusive. */
  readonly to?: KeyPart | undefined;
  /** Returns the items in descending order of sort key. */
  readonly reverse?: boolean | undefined;
}

/** Options for {@link Store.transact} and other writes. */
export interface TransactOptions extends RequestOptions {
  /**
   * An idempotency key for this write: 32 hexadecimal digits, random by default. A write that is retried with the same
   * id takes effect once and returns the original result. If the log no longer has that result's items, the result has
   * only `written`.
   *
   * A different write with the same id rejects with an `OperationReusedError`. A retry after more than 16,384 other
   * writes rejects with an `OutcomeUnknownError`.
   *
   * Any node recognizes such a late retry if its id comes from `error.operation`. For an id that you chose, only the
   * open store that first sent it does; elsewhere the late retry counts as a new write. In a partitioned table, a
   * reused id is detected only within a partition.
   */
  readonly operation?: string | undefined;
}

/** The conditions that must hold for a write to be applied. */
export interface WriteConditions<Item> {
  /** A condition that the current item must satisfy. */
  readonly if?: Condition<Item> | undefined;
  /** The version that the item must still have. Pass 0 to require that the item does not exist. */
  readonly version?: number | undefined;
}

/** Options for writing one item. */
export interface WriteOptions<Item> extends WriteConditions<Item>, TransactOptions {}

/** A condition on one attribute. All the tests that you specify must hold. */
export interface AttributeCondition<Value> {
  /** The attribute equals this value. Use `is` to compare with an object, because a bare object is read as a test. */
  readonly is?: Value;
  /** The attribute is missing or has a different value. */
  readonly not?: Value;
  /** The attribute is at least this value. The test fails unless both are numbers or both are strings. */
  readonly atLeast?: KeyPart;
  /** The attribute is at most this value. The test fails unless both are numbers or both are strings. */
  readonly atMost?: KeyPart;
  /** Whether the attribute must be present (true) or missing (false). */
  readonly exists?: boolean;
}

/**
 * A condition on an item: that it is absent, that it is present, or that its attributes match the given values or
 * tests. An absent item has no attributes. An attribute name can be a path such as `"hold.by"` or `"seats[0]"`.
 *
 * Values are never coerced, so `12` does not equal `"12"`. `not: "12"` would let a write through on `12`, and is
 * therefore rejected with an `InvalidTableRequestError`. `undefined`, `NaN` or a `Date` causes an
 * `InvalidArgumentError`, so that a write never runs without the condition that you intended.
 */
export type Condition<Item> = "absent" | "present" | Tests<Item> | (Tests<Item> & Tests<NestedValues<Item>>);

type Tests<Values> = { readonly [Name in keyof Values]?: Values[Name] | AttributeCondition<Values[Name]> };
type Amounts<Values> = { readonly [Name in keyof Values]?: number };

/**
 * The changes that `update` applies to an item. Key attributes cannot be changed. An attribute name can be a path such
 * as `"hold.by"` or `"seats[0]"`, whose parent must exist. Write `'["a.b"]'` for an attribute with a dot in its name.
 *
 * - If the parent is missing, or is not an object or array, `set` and `add` are rejected and `remove` does nothing.
 * - The index after an array's last element appends, and a higher one is rejected. `remove` closes the gap, using the
 *   indexes from before the update.
 * - One update cannot change both `hold` and `hold.by`.
 * - `"a.b"` means an attribute of that name if the item or the settings have one. If the item also has `a: { b }`, the
 *   name is rejected as ambiguous; write `'["a.b"]'` or `'a["b"]'`.
 */
export interface Change<Item> {
  /** Sets attributes to new values. */
  readonly set?: Partial<Item> | (Partial<Item> & Partial<NestedValues<Item>>) | undefined;
  /**
   * Adds to numeric attributes with exact decimal arithmetic. A missing attribute counts as 0. The write is rejected if
   * a JavaScript number cannot represent the sum.
   *
   * Sums of up to 15 significant digits always work, whereas 100 + 1/3 does not, so round computed amounts.
   */
  readonly add?: Amounts<Item> | (Amounts<Item> & Amounts<NestedValues<Item>>) | undefined;
  /** Removes attributes. */
  readonly remove?:
    | readonly ((Item extends unknown ? keyof Item & string : never) | (keyof NestedValues<Item> & string))[]
    | undefined;
}

/** The result of reading one item. */
export interface Got<Item> {
  /** The item, or undefined if it does not exist. */
  readonly item: Item | undefined;
  /**
   * The item's version, which increases with each write. 0 if the item does not exist.
   *
   * It can be a safe integer of 16 digits, so store it in 64 bits. After a server is restored from a backup, a write
   * with a version from the lost history is refused.
   */
  readonly version: number;
  /** Which node served the request, and with which votes. */
  readonly report: TableReport;
}

/** The result of a write. `item` and `version` are the current state, whether or not the write was applied. */
export interface Written<Item> extends Got<Item> {
  /** False if a condition failed. No write of a transaction is then applied, but the other writes of a batch are. */
  readonly written: boolean;
  /** True if this write's own condition failed. In a transaction, it is set only for the first such write. */
  readonly refused: boolean;
  /** Set if the current item does not match the table's schema. `item` is then undefined although it exists. */
  readonly error?: SchemaError;
}

/** One page of results from {@link Table.query} or {@link Table.scan}. */
export interface Page<Item> {
  /** The items, read from one consistent snapshot. A query returns them in order of their sort keys. */
  readonly items: Item[];
  /** With a schema: an error for each item that is omitted because it is invalid. Its `value` is the stored item. */
  readonly unreadable?: readonly SchemaError[];
  /** Pass this as the `after` option to get the next page. Undefined on the last page. */
  readonly next: string | undefined;
  /**
   * Pass this as the `since` option of `changes` to receive every change made after this page was read.
   *
   * In a partitioned table, it covers the whole table only after a scan's first page or a page of a global index.
   * Otherwise the partitions that the page did not read are followed from when the feed starts.
   */
  readonly cursor: string;
  /** Which node served the request, and with which votes. */
  readonly report: TableReport;
}

/** Options for {@link Table.changes}. */
export interface ChangesOptions {
  /** The `cursor` of a change or a page. By default, changes start when the request reaches the table. */
  readonly since?: string | undefined;
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignal | undefined;
}

/** One change to a table, as yielded by {@link Table.changes}. */
export interface TableChange<Item> {
  /** The key attributes of the changed item. */
  readonly key: Partial<Item>;
  /** The new item, or undefined if the item was deleted or has expired. */
  readonly item: Item | undefined;
  /** Set if the new item does not match the table's schema. `item` is then undefined although it exists. */
  readonly error?: SchemaError;
  /** The version of this change. All changes of one transaction share a version. */
  readonly version: number;
  /** Pass this as the `since` option, on any node, to resume after this change. */
  readonly cursor: string;
}

/**
 * A table of items, which are plain JSON objects of up to 256 KiB each. A key is an object with the key attributes that
 * were named in `setTable`; a whole item also works as a key.
 *
 * Methods reject with a `NoMajorityError` if a majority of the votes cannot be reached in time, with a `NoTableError`
 * if the table has not been created, and with an `InvalidTableRequestError` if the request does not match the table's
 * settings. A failed condition is not an error: the result has `written: false`.
 */
export interface Table<Item = Record<string, unknown>, Input = Item> {
  /** The table's name. */
  readonly name: string;
  /**
   * Reads an item.
   *
   * ```ts
   * const { item, version } = await store.table("users").get({ name: "ada" });
   * ```
   */
  get(key: Partial<Item>, options?: ReadOptions): Promise<Got<Item>>;
  /**
   * Writes a whole item, replacing any item with the same key.
   *
   * ```ts
   * const { written } = await store.table("users").put({ name: "ada", born: 1815 }, { if: "absent" });
   * ```
   */
  put(item: Writable<Item, Input>, options?: WriteOptions<Item>): Promise<Written<Item>>;
  /**
   * Atomically changes attributes of an item. Creates the item if it does not exist, unless a condition prevents that.
   *
   * ```ts
   * await store.table("stock").update({ isbn: "1" }, { add: { left: -1 } }, { if: { left: { atLeast: 1 } } });
   * ```
   */
  update(key: Partial<Item>, change: Change<Input>, options?: WriteOptions<Item>): Promise<Written<Item>>;
  /**
   * Deletes an item. Deleting an item that does not exist is not an error.
   *
   * ```ts
   * await store.table("users").delete({ name: "ada" });
   * ```
   */
  delete(key: Partial<Item>, options?: WriteOptions<Item>): Promise<Written<Item>>;
  /**
   * Reads a page of the items that have this partition key, in the table or in the option `index`.
   *
   * ```ts
   * const { items, next } = await store.table("messages").query("room-7", { reverse: true, limit: 50 });
   * ```
   */
  query(partition: KeyPart, options?: QueryOptions): Promise<Page<Item>>;
  /**
   * Reads a page of all items. The order of partition keys is fixed but arbitrary; an index is read in ascending order
   * of its keys. A page may have fewer items than `limit`, so continue until `next` is undefined.
   *
   * ```ts
   * const { items, next } = await store.table("users").scan({ limit: 100 });
   * ```
   */
  scan(options?: ScanOptions): Promise<Page<Item>>;
  /**
   * Yields each change to the table exactly once, in order. Waits while the table is unreachable, and ends when the
   * store closes. Throws a `ChangesGoneError` if the log no longer reaches back to the cursor, or if the table has
   * been dropped since; in that case, read the items again.
   *
   * A recovery, or the restore of a server from a backup, can also invalidate a cursor. So can the split of a partition
   * with very small items, because it logs a delete for each item that moves.
   *
   * ```ts
   * for await (const { key, item } of store.table("users").changes()) console.log(key, item ?? "deleted");
   * ```
   */
  changes(options?: ChangesOptions): AsyncIterable<TableChange<Item>>;
}

/** One write in a transaction or a batch. A `check`, in a transaction only, tests a condition and writes nothing. */
export type TableWrite<Item = Record<string, unknown>> = InTable<Item> &
  WriteConditions<NoInfer<Item>> &
  (
    | { readonly put: NoInfer<Item> }
    | { readonly update: Partial<NoInfer<Item>>; readonly change: NoInfer<Change<Item>> }
    | { readonly delete: Partial<NoInfer<Item>> }
    | { readonly check: Partial<NoInfer<Item>> }
  );

/** One read in a call to {@link Store.together}. */
export interface TableRead<Item = Record<string, unknown>> extends InTable<Item> {
  /** The key of the item to read. */
  readonly get: Partial<NoInfer<Item>>;
}

/** Identifies the table that a read or write in a transaction refers to. */
export interface InTable<Item> {
  /** A table from `table()` of the same store. The type picks only two members so that one array can mix tables. */
  readonly table: Pick<Table<Item>, "name" | "query">;
}

export type { PartitionSettings };

/** This node's view of one partition of a table that has `partitions`. */
export interface PartitionStatus extends VoteCount {
  readonly table: string;
  /** The number of its consensus group, as in a result's `report.group`. */
  readonly group: number;
  /** Its range of partition key hashes, as fractions from 0 to 1. */
  readonly from: number;
  readonly to: number;
  readonly leader: NodeId | undefined;
  readonly available: boolean;
}

/**
 * This node's view of the consensus group that the tables share. Tables are available while the votes in `reached` form
 * a majority. If any group misses votes, including a partition's, the votes and `available` are those of the weakest
 * such group. A voter is missing if it is unreachable, distrusts its disk or takes no writes. In a cluster of three
 * servers, one that is down and has no vote yet is missing with `votes: 0`.
 */
export interface TablesStatus extends VoteCount {
  /** The last leader known to this node. If that leader is gone, the next request causes it to be replaced. */
  readonly leader: NodeId | undefined;
  /** True if this node can reach at least `needed` votes. */
  readonly available: boolean;
  /** True if all votes are in one zone, such as one browser. A single failure can then destroy all tables. */
  readonly oneZone: boolean;
  /**
   * True if this node's copy is untrusted because its disk was corrupted or rolled back. The node cannot vote until it
   * has copied the tables again.
   */
  readonly doubtful: boolean;
  /**
   * Identifies the current history. Changes with each recovery, and when a restored backup's divergence is resolved.
   */
  readonly era: string;
  /** The cluster's rule for which nodes vote, set by a server option. Undefined until this node has learned it. */
  readonly tableVotes?: TableVotes | undefined;
  /** The voters of the shared group that have only its recent log, and no copy of the items. Absent if none. */
  readonly logReplicas?: readonly NodeId[];
  /** Sorted by table and range. Absent if no table is partitioned. */
  readonly partitions?: readonly PartitionStatus[];
}

/** The predicted effect of recovering the tables. Making the plan changes nothing. */
export interface RecoveryPlan extends RecoveryFacts {
  readonly change: { readonly kind: "recover" };
  /** A description of the missing votes and of what may be lost, suitable for showing to users. */
  readonly summary: string;
  /**
   * What the recovery may lose.
   * - "nothing": no recovery is needed.
   * - "unless-they-went-on": the last leader is reachable. Nothing is lost, unless the missing nodes continued without
   *   that leader.
   * - "after-last-entry": writes acknowledged after `lastWallMs` may be lost.
   * - "anything": the newest reachable copy was corrupted or rolled back.
   * - "everything": no copy is reachable, so the tables restart empty.
   */
  readonly mayLose: "nothing" | "unless-they-went-on" | "after-last-entry" | "anything" | "everything";
  /** The error with which `commit` would currently reject this plan. Undefined if the plan can be committed. */
  readonly refusal: Error | undefined;
}
