/** Tables: items with one history, conditional writes and transactions. `docs/tables.md` says when to use them. */

import type { NodeId } from "../core/protocol/identifiers.ts";
import type {
  KeyPart,
  KeyType,
  LeftItem,
  RecoveryPlan as RecoveryFacts,
  Seat,
  TableReport,
  TableSettings,
  TableVotes,
  VoteCount,
} from "../core/tables/table-request.ts";
import type { NestedValues } from "./attribute-paths.ts";

export type { KeyPart, KeyType, LeftItem, Seat, TableReport, TableSettings, TableVotes, VoteCount };

/** Options of every request to a table. A name that a call does not know is refused. */
export interface RequestOptions {
  /** Time limit of the request in milliseconds; 5,000 by default. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait. A write may still take effect. */
  readonly signal?: AbortSignal | undefined;
}

export interface ReadOptions extends RequestOptions {
  /**
   * - strong (the default): shows every write that was answered before. It needs more than half of the votes.
   * - eventual: any copy that can be reached answers, and may be old. `report.heardAgoMs` says how old at most.
   */
  readonly reads?: "strong" | "eventual" | undefined;
}

export interface QueryOptions extends ReadOptions {
  /** The lowest sort key, included. It must have the type of the table's sort keys. */
  readonly from?: KeyPart | undefined;
  /** The highest sort key, included. */
  readonly to?: KeyPart | undefined;
  /** Begins with the highest sort key. */
  readonly reverse?: boolean | undefined;
  /** The most items of the page: 1 to 1,000, which is the default. A page also ends at 1 MiB. */
  readonly limit?: number | undefined;
  /** The `next` of the page before. Keep the other options as they were. */
  readonly after?: string | undefined;
}

export interface TransactOptions extends RequestOptions {
  /**
   * Identifies this write: 32 hexadecimal digits, random by default. A write that is repeated with the same id takes
   * effect once, and gets the first answer. If the log has dropped that answer's items, it has only `written`. A
   * different write with the same id rejects with an `OperationReusedError`, and a repeat after more than 16,384 other
   * writes with an `OutcomeUnknownError`.
   */
  readonly operation?: string | undefined;
}

/** What must hold for a write to happen. */
export interface WriteConditions<Item> {
  readonly if?: Condition<Item> | undefined;
  /** The item must still have this version; 0 if it must be absent. */
  readonly version?: number | undefined;
}

export interface WriteOptions<Item> extends WriteConditions<Item>, TransactOptions {}

/** A test of one attribute. All that is given must hold. */
export interface AttributeCondition<Value> {
  /** It equals this value. An object has to be given this way, because a bare one is read as a test. */
  readonly is?: Value;
  /** It is missing, or has another value. */
  readonly not?: Value;
  /** Compares two numbers or two texts, and fails otherwise. */
  readonly atLeast?: KeyPart;
  readonly atMost?: KeyPart;
  readonly exists?: boolean;
}

/**
 * The item is absent, is present, or has attributes with these values or tests. An absent item has no attributes. A
 * name may be a path such as `"hold.by"` or `"seats[0]"`.
 */
export type Condition<Item> = "absent" | "present" | Tests<Item> | (Tests<Item> & Tests<NestedValues<Item>>);

type Tests<Values> = { readonly [Name in keyof Values]?: Values[Name] | AttributeCondition<Values[Name]> };
type Amounts<Values> = { readonly [Name in keyof Values]?: number };

/**
 * What `update` does to an item. It cannot change the attributes of the key. A name may be a path such as `"hold.by"`
 * or `"seats[0]"`, whose parent must exist. `'["a.b"]'` is the attribute that has a dot in its name.
 */
export interface Change<Item> {
  readonly set?: Partial<Item> | (Partial<Item> & Partial<NestedValues<Item>>) | undefined;
  /** Adds to numbers, exactly in decimal; a missing one counts as 0. A sum that no number can hold is refused. */
  readonly add?: Amounts<Item> | (Amounts<Item> & Amounts<NestedValues<Item>>) | undefined;
  readonly remove?:
    | readonly ((Item extends unknown ? keyof Item & string : never) | (keyof NestedValues<Item> & string))[]
    | undefined;
}

export interface Got<Item> {
  /** Undefined if there is none. */
  readonly item: Item | undefined;
  /** Grows with each write of the item; 0 if there is none. */
  readonly version: number;
  /** Which node answered, and by which votes. */
  readonly report: TableReport;
}

/** The answer to a write. `item` and `version` are as they are now, whether it was written or not. */
export interface Written<Item> extends Got<Item> {
  /** False if a condition did not hold. Nothing was written then, in the whole transaction. */
  readonly written: boolean;
  /** The condition of this write did not hold. In a transaction only the first such write says so. */
  readonly refused: boolean;
}

export interface Page<Item> {
  /** In the order of their sort keys, as they all were at one moment. */
  readonly items: Item[];
  /** For the option `after`; undefined on the last page. */
  readonly next: string | undefined;
  /** For the option `since` of `changes`, which then yields all that happened after this page was read. */
  readonly cursor: string;
  readonly report: TableReport;
}

export interface ChangesOptions {
  /** The `cursor` of a change or of a page. By default the changes begin when the request has reached the table. */
  readonly since?: string | undefined;
  /** Ends the loop, without an error. */
  readonly signal?: AbortSignal | undefined;
}

export interface TableChange<Item> {
  /** The attributes of the item's key. */
  readonly key: Partial<Item>;
  /** Undefined if it was deleted or has expired. */
  readonly item: Item | undefined;
  /** The version of this change. The changes of one transaction have the same. */
  readonly version: number;
  /** For the option `since`, on any node: continues after this change. */
  readonly cursor: string;
}

/**
 * The items of one table: plain objects of JSON, up to 256 KiB each. A key is an object with the attributes that
 * `setTable` has named; a whole item will do.
 *
 * Calls reject with a `NoMajorityError` if too few votes can be reached in time, with a `NoTableError` before
 * `setTable`, and with an `InvalidTableRequestError` if they do not fit the table. A condition that does not hold is
 * no error: the answer has `written: false`.
 */
export interface Table<Item = Record<string, unknown>> {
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
   * Writes a whole item, in place of the one with its key.
   *
   * ```ts
   * const { written } = await store.table("users").put({ name: "ada", born: 1815 }, { if: "absent" });
   * ```
   */
  put(item: Item, options?: WriteOptions<Item>): Promise<Written<Item>>;
  /**
   * Changes attributes of an item in one step. It creates an item that is absent, unless a condition forbids that.
   *
   * ```ts
   * await store.table("stock").update({ isbn: "1" }, { add: { left: -1 } }, { if: { left: { atLeast: 1 } } });
   * ```
   */
  update(key: Partial<Item>, change: Change<Item>, options?: WriteOptions<Item>): Promise<Written<Item>>;
  /**
   * Deletes an item. It is no error if there is none.
   *
   * ```ts
   * await store.table("users").delete({ name: "ada" });
   * ```
   */
  delete(key: Partial<Item>, options?: WriteOptions<Item>): Promise<Written<Item>>;
  /**
   * Reads a page of the items that have this partition key.
   *
   * ```ts
   * const { items, next } = await store.table("messages").query("room-7", { reverse: true, limit: 50 });
   * ```
   */
  query(partition: KeyPart, options?: QueryOptions): Promise<Page<Item>>;
  /**
   * Yields each change of the table once, in order. It waits while the table cannot be reached, and ends when the store
   * is closed. Throws a `ChangesGoneError` if the log no longer reaches back to its cursor: read the items again then.
   *
   * ```ts
   * for await (const { key, item } of store.table("users").changes()) console.log(key, item ?? "deleted");
   * ```
   */
  changes(options?: ChangesOptions): AsyncIterable<TableChange<Item>>;
}

/** One write of a transaction. `check` writes nothing: it only has a condition. */
export type TableWrite<Item = Record<string, unknown>> = InTable<Item> &
  WriteConditions<NoInfer<Item>> &
  (
    | { readonly put: NoInfer<Item> }
    | { readonly update: Partial<NoInfer<Item>>; readonly change: NoInfer<Change<Item>> }
    | { readonly delete: Partial<NoInfer<Item>> }
    | { readonly check: Partial<NoInfer<Item>> }
  );

/** One read of `together`. */
export interface TableRead<Item = Record<string, unknown>> extends InTable<Item> {
  /** The key. */
  readonly get: Partial<NoInfer<Item>>;
}

export interface InTable<Item> {
  /** What `table` of the same store has returned. The type names only a part, so that a list can mix tables. */
  readonly table: Pick<Table<Item>, "name" | "query">;
}

/** The votes that decide for all tables, as this node sees them. Tables work while those in `reached` are enough. */
export interface TablesStatus extends VoteCount {
  /** The last leader that this node knows of. The next request replaces one that is gone. */
  readonly leader: NodeId | undefined;
  /** This node reaches `needed` votes or more. */
  readonly available: boolean;
  /** All votes lie in one zone, such as the tabs of one browser: a single failure can take all tables. */
  readonly oneZone: boolean;
  /** This node's disk was damaged or went back in time. It has no vote until it has copied the tables again. */
  readonly doubtful: boolean;
  /** Changes with each recovery, and when two histories are resolved after a restored backup. */
  readonly era: string;
  /** The cluster's rule for who votes, which is an option of the server. Undefined until this node has learned it. */
  readonly tableVotes?: TableVotes | undefined;
}

/** What a recovery of the tables would do. Making the plan changes nothing. */
export interface RecoveryPlan extends RecoveryFacts {
  readonly change: { readonly kind: "recover" };
  /** Which votes are missing and what may be lost, in sentences that you can show to people. */
  readonly summary: string;
  /**
   * - nothing: no recovery is needed.
   * - unless-they-went-on: the last leader is here. Nothing is lost, unless the missing nodes went on without it.
   * - after-last-entry: writes that were answered after `lastWallMs` may be lost.
   * - anything: the newest copy that is here was damaged or went back in time.
   * - everything: no copy can be reached, and the tables begin empty.
   */
  readonly mayLose: "nothing" | "unless-they-went-on" | "after-last-entry" | "anything" | "everything";
  /** Why `commit` would refuse this plan at present; undefined if it would not. */
  readonly refusal: Error | undefined;
}
