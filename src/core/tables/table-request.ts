/** What callers ask of tables, and what they get. All of it is JSON, because it travels between nodes as such. */

import type { Millis, NodeId } from "../protocol/identifiers.ts";

export type Json = null | boolean | number | string | readonly Json[] | Item;
export interface Item {
  readonly [attribute: string]: Json;
}
/** A partition key or a sort key: a finite number, or text without U+0000. Numbers sort before texts. */
export type KeyPart = string | number;

export const TABLES_MAX = 64;
/** As JSON in UTF-8. */
export const ITEM_BYTES_MAX = 256 * 1_024;
export const ITEM_DEPTH_MAX = 32;
/** Of the tests of one condition, and of the names in one `remove`. */
export const ATTRIBUTES_MAX = 1_024;
/** The partition key and the sort key together. */
export const TABLE_KEY_BYTES_MAX = 1_024;
export const TRANSACTION_ITEMS_MAX = 32;
/** Of a transaction, and of a page. */
export const PAGE_BYTES_MAX = 1_048_576;
export const PAGE_ITEMS_MAX = 1_000;
/** Beyond this, writes that add to the group are refused. */
export const GROUP_BYTES_MAX = 16 * 1_048_576;
export const TABLE_NAME = /^[\w.-]{1,64}$/;

/** "mixed" allows both numbers and strings. `12` and `"12"` are then two different keys. */
export type KeyType = "string" | "number" | "mixed";

export interface TableSettings {
  /** The attribute whose value is the partition key. A query reads the items of one such value. */
  readonly partition: string;
  /** The attribute that orders the items of a partition key, and is the second part of their key. */
  readonly sort?: string | undefined;
  /** The attribute with the time, in milliseconds since 1970, at which an item is deleted. Seconds are refused. */
  readonly expires?: string | undefined;
  /** The type of the partition key. By default a key must have the type of the keys that the table holds. */
  readonly partitionType?: KeyType | undefined;
  /** The type of the sort key, with the same default. */
  readonly sortType?: KeyType | undefined;
}

/** Holds if all that is given holds. `atLeast` and `atMost` compare two numbers or two texts, and fail otherwise. */
export interface AttributeTest {
  /** A name or a path, as in a change. `attribute-path.ts` says how they are told apart. */
  readonly attribute: string;
  readonly is?: Json | undefined;
  readonly not?: Json | undefined;
  readonly atLeast?: KeyPart | undefined;
  readonly atMost?: KeyPart | undefined;
  readonly exists?: boolean | undefined;
}

export interface ItemChange {
  readonly set?: Item | undefined;
  /** Exact in decimal. A missing attribute counts as 0. */
  readonly add?: Readonly<Record<string, number>> | undefined;
  readonly remove?: readonly string[] | undefined;
}

export interface ItemWrite {
  readonly table: string;
  /** "update" creates an item that is absent. "check" only takes part in a transaction with its condition. */
  readonly kind: "put" | "update" | "delete" | "check";
  /** The item of a put. Of the others, only the attributes of the key are read. */
  readonly item: Item;
  readonly change?: ItemChange | undefined;
  /** An absent item has no attributes. */
  readonly condition?: "absent" | "present" | readonly AttributeTest[] | undefined;
  /** The item must have this version; 0 if it must be absent. */
  readonly version?: number | undefined;
  /**
   * Set by callers of protocol 4 on a write that has a path. Older callers know no paths, so for them a dotted name
   * that leads into no object of the item still creates an attribute with that name.
   */
  readonly knowsPaths?: boolean | undefined;
}

/** Who votes for the tables: only servers, or servers and tabs. */
export type TableVotes = "servers" | "shared";

export type TableAsk =
  /** Answered by "written". Settings that differ from those of an existing table are "invalid". */
  | { readonly kind: "define"; readonly table: string; readonly settings: TableSettings; readonly operation: string }
  /**
   * All or none. Answered by "written". `since` is an index that was committed before the operation was first sent. If
   * the leader no longer remembers all operations after that index, it refuses an unknown one as "forgotten".
   */
  | {
      readonly kind: "write";
      readonly writes: readonly ItemWrite[];
      readonly operation: string;
      readonly since?: number | undefined;
    }
  /** All as they were at one moment. Answered by "read", with an item for each key. */
  | {
      readonly kind: "get";
      readonly keys: readonly { readonly table: string; readonly key: Item }[];
      readonly isEventual: boolean;
    }
  /** Answered by "read". Both bounds are included. `after` is the `next` of the page before. */
  | {
      readonly kind: "query";
      readonly table: string;
      readonly partition: KeyPart;
      readonly from?: KeyPart | undefined;
      readonly to?: KeyPart | undefined;
      readonly isReverse: boolean;
      readonly limit: number;
      readonly after?: string | undefined;
      readonly isEventual: boolean;
    }
  /**
   * Answered by "changes": without `since` at once, with the present cursor; otherwise when there are any, or without
   * any before the time is over.
   */
  | { readonly kind: "changes"; readonly table: string; readonly since?: string | undefined }
  /** Answered by "read". Each item is a `LeftItem`. */
  | { readonly kind: "left-behind"; readonly after?: string | undefined }
  /** A node that returns from an earlier era gives the leader what the present one may lack. */
  | { readonly kind: "hand-in"; readonly items: readonly LeftItem[] }
  /** Sets the cluster's `tableVotes`. Answered by "written". */
  | { readonly kind: "set-votes"; readonly rule: TableVotes }
  /** For a server that is about to stop. Answered by "written" once no other server should take its vote. */
  | { readonly kind: "resign" }
  /** Answered by "plan". */
  | { readonly kind: "plan-recovery" }
  /** Answered by "written" once the new era is durable, or by "invalid" if the plan is out of date. */
  | { readonly kind: "recover"; readonly plan: RecoveryPlan };

export interface FoundItem {
  /** The index of the entry that wrote it; 0 if it is absent. */
  readonly version: number;
  /** The item as JSON; undefined if it is absent. */
  readonly text?: string | undefined;
}

export interface ItemChanged extends FoundItem {
  /** The attributes of its key. `version` is that of the change, also of a delete. */
  readonly key: Item;
  /** Continues after this change. */
  readonly cursor: string;
}

/** The last state of an item in a history that has lost, after a recovery or a restore. It is kept for 30 days. */
export interface LeftItem {
  readonly era: string;
  readonly table: string;
  /** The partition key, and the sort key if there is one. */
  readonly key: readonly KeyPart[];
  readonly version: number;
  /** Null if it was deleted. */
  readonly item: Item | null;
}

export interface Seat {
  readonly node: NodeId;
  readonly votes: number;
}

export interface TableReport {
  /** The node that answered: the leader, except for an eventual read. */
  readonly by: NodeId;
  readonly era: string;
  readonly term: number;
  /** The answer shows the tables as they were after this entry of the log. */
  readonly index: number;
  /** What vouches for it: an entry on enough disks, the lease, a round of the seats, or only the copy of `by`. */
  readonly proof: "log" | "lease" | "round" | "copy";
  /** The seats whose votes made that proof. */
  readonly votes: readonly NodeId[];
  /** For a copy: the time since its node last heard from a leader; undefined if it has not since it started. */
  readonly heardAgoMs?: Millis | undefined;
}

/** The seats as far as the node knows them. Before the first table exists, those that have to agree to it. */
export interface VoteCount {
  readonly needed: number;
  readonly reached: readonly Seat[];
  readonly missing: readonly Seat[];
}

export interface RecoveryPlan extends VoteCount {
  /** False if a leader or enough votes can be reached. Such a plan cannot be committed. */
  readonly isNeeded: boolean;
  /** The era that ends; empty if no reachable node knows of tables. */
  readonly era: string;
  /** The reachable node with the newest log. The new era begins with all that it has. */
  readonly source: NodeId;
  /** The last entry of that log; 0 if there is none, so that all items are lost. */
  readonly lastIndex: number;
  /** When its last committed entry was made, by the leader's wall clock. What was answered later may be lost. */
  readonly lastWallMs: Millis;
  /** The source is the last leader that any reachable node knows of: nothing is lost, unless the missing went on. */
  readonly isLastLeader: boolean;
  /** Some of the source's rows were damaged, or its disk went back in time. */
  readonly isDoubtful: boolean;
}

export type TableFailure =
  /**
   * `mayTakeEffect` is false for reads, and for a write that no leader can have got. `countedBy` is the node that has
   * counted the votes, if that is not the caller's own.
   */
  | ({
      readonly code: "no-majority";
      readonly mayTakeEffect: boolean;
      readonly hasTables: boolean;
      readonly countedBy?: NodeId | undefined;
    } & VoteCount)
  /**
   * `fault` is a sentence without its full stop. Nothing was written. A reused operation id has no code of its own,
   * because a caller of protocol 3 would drop the reply.
   */
  | { readonly code: "invalid"; readonly fault: string; readonly isReused?: boolean | undefined }
  /** `mayTakeEffect`: another try of this request may have been applied. `index` is the leader's last committed one. */
  | { readonly code: "forgotten"; readonly mayTakeEffect: boolean; readonly index: number }
  /** The request needs protocol 4, which this node does not speak. Nothing was written. */
  | { readonly code: "older-node"; readonly node: NodeId }
  | { readonly code: "no-table"; readonly table: string }
  | { readonly code: "full" | "overloaded" | "changes-gone" | "not-ready" };

export type TableResult =
  | {
      readonly outcome: "written";
      /** The first write whose condition did not hold; undefined if all were written. */
      readonly failed?: number | undefined;
      /**
       * Each item as it is now; the version of one that was deleted is 0. Empty if the operation was repeated after
       * its entry had left the log.
       */
      readonly items: readonly FoundItem[];
      readonly report: TableReport;
    }
  | {
      readonly outcome: "read";
      readonly items: readonly FoundItem[];
      readonly next?: string | undefined;
      readonly report: TableReport;
    }
  | { readonly outcome: "changes"; readonly changes: readonly ItemChanged[]; readonly cursor: string }
  | { readonly outcome: "plan"; readonly plan: RecoveryPlan }
  | { readonly outcome: "failed"; readonly failure: TableFailure };

/** The group as one node sees it. */
export interface TablesView extends VoteCount {
  readonly era: string;
  readonly term: number;
  /** `replica.ts` explains them. "away": it has no rows. */
  readonly role: "away" | "following" | "asking" | "standing" | "waiting" | "leading";
  readonly leader: NodeId | undefined;
  /** During a change of seats, the old ones. They must agree, too. */
  readonly oldSeats: readonly Seat[] | undefined;
  readonly committed: number;
  readonly lastIndex: number;
  /** The terms of the last entries up to `lastIndex`, at most 32. */
  readonly terms: readonly number[];
  readonly tableVotes: TableVotes | undefined;
  readonly hasLease: boolean;
  /** No timer is set and nothing is under way. */
  readonly isAsleep: boolean;
  /** Its disk was damaged or went back in time, so it has no say until its seat is given away. */
  readonly isDoubtful: boolean;
  readonly items: number;
  readonly bytes: number;
}

/** What the note "table" reports. "elected" comes before "leading", which begins when the old lease is over. */
export type GroupChange =
  | "founded"
  | "elected"
  | "leading"
  | "stepped-down"
  | "seats"
  | "left-behind"
  | "doubtful"
  | "diverged"
  | "recovered";

/** A cursor of changes is `era:index:row`, and names the next row of the log to look at. */
export const cursorAt = (era: string, index: number, row = 0): string => `${era}:${index}:${row}`;
