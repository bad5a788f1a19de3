/** The requests to tables and their results. All of them are JSON values, because nodes exchange them as JSON. */

import type { Millis, NodeId } from "../dynamo/protocol/identifiers.ts";
import type { PartitionSettings, PartitionStep, Route, Transaction } from "./partitions/partition-request.ts";
import type { GroupChange, Seat, TableVotes, VoteCount } from "./raft/public-terms.ts";

export type { GroupChange, Seat, TableVotes, VoteCount };

export type Json = null | boolean | number | string | readonly Json[] | Item;
export interface Item {
  readonly [attribute: string]: Json;
}
/**
 * A partition key or sort key: a finite number, or a string without U+0000. Numbers sort before strings.
 *
 * No item can be created with a numeric key beyond `Number.MAX_SAFE_INTEGER`, where different ids round to one key. All
 * Unicode spellings of a string are the same key, whereas conditions compare other attributes exactly.
 */
export type KeyPart = string | number;

export const TABLES_MAX = 64;
/** The maximum number of secondary indexes of one table. */
export const INDEXES_MAX = 20;
/** The maximum size of an item, as JSON in UTF-8. */
export const ITEM_BYTES_MAX = 256 * 1_024;
export const ITEM_DEPTH_MAX = 32;
/** The maximum number of tests in one condition, and of names in one `remove`. */
export const ATTRIBUTES_MAX = 1_024;
/** The maximum size of the partition key and the sort key together. */
export const TABLE_KEY_BYTES_MAX = 1_024;
export const TRANSACTION_ITEMS_MAX = 32;
export const BATCH_ITEMS_MAX = 1_000;
/** The maximum size of a transaction, of a batch, and of a page of results. */
export const PAGE_BYTES_MAX = 1_048_576;
export const PAGE_ITEMS_MAX = 1_000;
/** The maximum length of a row's text. A message that has a longer one is dropped. */
export const ROW_LENGTH_MAX = 2 ** 21;
/**
 * The maximum size of a DynamoDB request, of its reply and of its log entry, each as a JSON string in UTF-8. It leaves
 * room in a message for the envelope.
 */
export const DYNAMODB_BYTES_MAX = 15 * 1_048_576;
export const HISTORY_KEEP_MS = { min: 1_000, max: 366 * 86_400_000 };
export const TABLE_NAME = /^[\w.-]{1,64}$/;

/**
 * "mixed" allows both numbers and strings. `12` and `"12"` are then two different keys.
 *
 * An existing table accepts a declared type if its items match. A declared type never changes, even after a `setTable`
 * without types.
 */
export type KeyType = "string" | "number" | "mixed";

/**
 * The key of a secondary index. Each name is an attribute, or a path such as `"hold.by"`. An item is in the index only
 * if each of them holds a number or a string.
 *
 * Index keys are not unique and have no declared type, so no write is rejected because of an index. To change an index,
 * use a new name or drop it first. A `setTable` that still names a dropped index adds it again.
 */
export interface IndexSettings {
  /** The attribute whose value selects the items of a query. */
  readonly partition: string;
  /** The attribute that orders those items. Items with equal values keep a fixed order. */
  readonly sort?: string | undefined;
}

/**
 * The throughput of a table, in capacity units per second. Requests beyond it fail with a `ThrottledError`.
 *
 * An item's size is that of its attribute names and values, as in DynamoDB, and is rounded up to whole units:
 * - A query or scan pays for the size of its whole page, in each partition that it reads.
 * - A write pays for the old or the new item, whichever is larger, even if its condition fails. Each index that holds
 *   the item adds one such write, or two if the item's key in the index changes.
 * - `transact` and `together` pay twice for each item, if there are several. A transaction that is retried or throttled
 *   still pays in the partitions that it has prepared.
 * - An `update` under a schema also reads its item, and a `liveQuery` pays for each of its queries.
 * - `changes`, expiry, exports, restores and managing tables are free.
 *
 * A batch is admitted or throttled as a whole, and the retry of an applied write is never throttled. A new or changed
 * capacity starts with its whole burst.
 */
export interface TableCapacity {
  /** One unit is a strong read of up to 4 KiB, or two eventual reads. */
  readonly reads: number;
  /** One unit is a write of up to 1 KiB. */
  readonly writes: number;
  /**
   * With "on-demand", `reads` and `writes` are only the first rates, and each grows to twice its previous peak.
   *
   * A peak is the admitted load over five seconds. The rates survive restarts, and fall only when the setting changes.
   * `capacity: "on-demand"` starts at DynamoDB's 12,000 reads and 4,000 writes.
   */
  readonly mode?: "provisioned" | "on-demand" | undefined;
  /** How many seconds of unused capacity are saved for bursts: 300 by default, or 1 for an on-demand table. */
  readonly burstSeconds?: number | undefined;
  /** For an on-demand table, how long it takes until a new peak raises the rate; 1,800 by default. */
  readonly growthSeconds?: number | undefined;
  /** By default any partition may use the whole capacity. "per-partition" confines each to an equal share. */
  readonly allocation?: "global" | "per-partition" | undefined;
}

export const CAPACITY_UNITS_MAX = 1_000_000_000;
export const CAPACITY_SECONDS_MAX = 86_400;

/** What one token bucket limits. Only the global indexes of typed tables have budgets of their own. */
export interface Budget {
  /** The name as it appears in addresses. */
  readonly table: string;
  readonly index?: string | undefined;
  readonly kind: "reads" | "writes";
}

export interface Draw {
  readonly budget: Budget;
  readonly wanted: number;
  /** Tokens that have expired unused; negative for a debt. */
  readonly returned: number;
  /** The units that the replica has admitted while the bucket's leader was away. */
  readonly borrowed: number;
}

export interface Grant {
  readonly units: number;
  readonly rate: number;
  /** The time until the bucket has another token. */
  readonly retryAfterMs: Millis;
}

export interface TableSettings {
  /** The attribute whose value is the partition key. A query reads the items that share one such value. */
  readonly partition: string;
  /** The attribute that orders the items within a partition key. It is the second part of their key. */
  readonly sort?: string | undefined;
  /**
   * The attribute that holds the time, in milliseconds since 1970, at which an item is deleted. Times in seconds are
   * rejected.
   *
   * It must be at the top level. If it is missing or null, the item never expires. A time before September 2001 or
   * after the year 33658 is rejected, except for `Number.MAX_SAFE_INTEGER` and the maximum `Date`, which mean never.
   * The median of the voters' clocks decides when the time has come.
   */
  readonly expires?: string | undefined;
  /** Lets the table split over several consensus groups. It can only be chosen when the table is created. */
  readonly partitions?: "auto" | PartitionSettings | undefined;
  /** The type of the partition key. By default, a key must have the same type as the keys already in the table. */
  readonly partitionType?: KeyType | undefined;
  /** The type of the sort key, with the same default. */
  readonly sortType?: KeyType | undefined;
  /** Secondary indexes by name. `setTable` adds those that the table lacks, and never removes one. */
  readonly indexes?: Readonly<Record<string, IndexSettings>> | undefined;
  /** Limits the table's throughput. `setTable` keeps the present limit if this is omitted; "unlimited" removes it. */
  readonly capacity?: TableCapacity | "on-demand" | "unlimited" | undefined;
  /**
   * Makes servers record the table, so that `restoreTable` can go back by up to `keepMs`. `setTable` keeps the present
   * setting if this is omitted; "off" deletes the recorded history.
   *
   * `keepMs` ranges from a second to 366 days. The history belongs to the table's name: it outlasts a drop, and a new
   * table of that name adds to it. Deleted items can stay on disk for longer than `keepMs`. If a server has accepted a
   * wrong time, turn the history off and on after correcting its clock.
   */
  readonly history?: { readonly keepMs: number } | "off" | undefined;
}

/** One table, as listed by `store.tables()`. */
export interface TableInfo {
  readonly name: string;
  /** True for a table that was created through the DynamoDB API. */
  readonly typed: boolean;
  /** The settings, including declared key types and indexes, as `setTable` accepts them. Absent for a typed table. */
  readonly settings?: TableSettings | undefined;
}

/**
 * Passes if every given test passes. `atLeast` and `atMost` compare two numbers or two strings, and fail for any other
 * pair.
 */
export interface AttributeTest {
  /** An attribute name or a path, as in a change. `attribute-path.ts` explains how the two are distinguished. */
  readonly attribute: string;
  readonly is?: Json | undefined;
  readonly not?: Json | undefined;
  readonly atLeast?: KeyPart | undefined;
  readonly atMost?: KeyPart | undefined;
  readonly exists?: boolean | undefined;
}

export interface ItemChange {
  readonly set?: Item | undefined;
  /** Adds exactly, in decimal. A missing attribute counts as 0. */
  readonly add?: Readonly<Record<string, number>> | undefined;
  readonly remove?: readonly string[] | undefined;
}

export interface ItemWrite {
  readonly table: string;
  /** "update" creates the item if it is absent. "check" writes nothing and only adds its condition to a transaction. */
  readonly kind: "put" | "update" | "delete" | "check";
  /** The item to put. For the other kinds, only the key attributes are read. */
  readonly item: Item;
  readonly change?: ItemChange | undefined;
  /** An absent item is tested as if it had no attributes. */
  readonly condition?: "absent" | "present" | readonly AttributeTest[] | undefined;
  /** The item must have this version; 0 if it must be absent. */
  readonly version?: number | undefined;
  /**
   * Only in a batch: the version against which the caller has validated this write. If the item has another version,
   * none of the batch is written, and the result has `failed` with an empty `refused`.
   */
  readonly readVersion?: number | undefined;
  /**
   * White space to store after the item's JSON; see `client/store/version-marks.ts`. An update without it keeps the
   * item's. This is a stored format, which JSON parsers skip.
   */
  readonly mark?: string | undefined;
}

export const MARK_LENGTH_MAX = 1_024;

/**
 * Confines one item of a guest's request: the table's partition attribute must be one of these names. Null if the guest
 * may use the whole table. The guest's member sets the guards; see `guest-rights.ts`.
 */
export type PartitionGuard = readonly string[] | null;

export type TableAction = "read-table" | "write-table";

/** Why a guest's request was refused. "claim" means that the operation id does not belong to the guest. */
export type TableDenial =
  | { readonly why: "rights"; readonly action: TableAction; readonly target: string }
  | { readonly why: "value-bytes"; readonly bytes: number }
  | { readonly why: "members-only" | "claim" }
  /** See `guests/item-checks.ts`. */
  | { readonly why: "invalid"; readonly target: string; readonly issues: string }
  | { readonly why: "unchecked"; readonly target: string };

/** The guest that makes a write, and the tables in which the leader must check it. */
export interface CheckedWriter {
  readonly person: string;
  readonly role: string;
  readonly scopes: readonly string[];
  readonly checked: readonly string[];
}

/** A request of DynamoDB's JSON protocol. The node that serves it parses and validates `body`. */
export interface DynamoDbCall {
  /** Such as "PutItem". */
  readonly action: string;
  readonly body: string;
  /** Whether the request counts against the throughput of its tables, and can be throttled. */
  readonly isMetered?: boolean | undefined;
}

export interface DynamoDbReply {
  readonly isError: boolean;
  /** The body of the HTTP response. */
  readonly body: string;
}

/** A table in an archive, without its items. */
export interface ArchivedTable {
  readonly name: string;
  readonly typed: boolean;
  /** JSON: the `TableSettings` of a plain table, or the settings row of a typed one. */
  readonly settings: string;
  /** For a plain table, the types that the partition keys and the sort keys of its archived items have. */
  readonly heldTypes?: readonly KeyType[] | undefined;
}

export type TableRequest = UnroutedRequest & { readonly route?: Route<TableFailure> | undefined };

export type RequestOf<Kind extends TableRequest["kind"]> = Extract<TableRequest, { kind: Kind }>;

/** `request-kinds.ts` describes each kind. */
type UnroutedRequest =
  /** Answered by "written". Settings that differ from those of an existing table are "invalid". */
  | {
      readonly kind: "define";
      readonly table: string;
      readonly settings: TableSettings;
      readonly operation: string;
      readonly since?: number | undefined;
    }
  /**
   * An atomic transaction, answered by "written". `since` is an index that was committed before the operation was first
   * sent. If the leader no longer remembers all operations after that index, it rejects an unknown operation as
   * "forgotten".
   */
  | {
      readonly kind: "write";
      readonly writes: readonly ItemWrite[];
      readonly operation: string;
      readonly since?: number | undefined;
      readonly guards?: readonly PartitionGuard[] | undefined;
      readonly writer?: CheckedWriter | undefined;
    }
  /**
   * Like "write", but a failed condition stops only its own write. Answered by "written" with `refused`. If any write
   * is invalid or denied, nothing is written.
   */
  | {
      readonly kind: "batch";
      readonly writes: readonly ItemWrite[];
      readonly operation: string;
      readonly since?: number | undefined;
      readonly guards?: readonly PartitionGuard[] | undefined;
      readonly writer?: CheckedWriter | undefined;
    }
  /** Drops a table with its items, or only its index `index`. Answered by "written". `since` is that of "write". */
  | {
      readonly kind: "drop";
      readonly table: string;
      readonly index?: string | undefined;
      readonly operation: string;
      readonly since?: number | undefined;
    }
  /** A replica draws tokens from a bucket at the leader; see `capacity/`. Answered by "granted". */
  | ({ readonly kind: "draw" } & Draw)
  /** Answered by "tables". */
  | { readonly kind: "tables"; readonly isEventual: boolean }
  /** Reads all keys at a single point in time. Answered by "read", with one item per key. */
  | {
      readonly kind: "get";
      readonly keys: readonly { readonly table: string; readonly key: Item }[];
      readonly isEventual: boolean;
      readonly guards?: readonly PartitionGuard[] | undefined;
    }
  /** Answered by "read". Both bounds are inclusive. `after` is the `next` of the previous page. */
  | {
      readonly kind: "query";
      readonly table: string;
      /** With an index, `partition`, `from` and `to` are values of the index's attributes. */
      readonly index?: string | undefined;
      /** The guest may read only this partition key of the table, so the index must have the same partition key. */
      readonly isConfined?: boolean | undefined;
      readonly partition: KeyPart;
      readonly from?: KeyPart | undefined;
      readonly to?: KeyPart | undefined;
      readonly isReverse: boolean;
      readonly limit: number;
      readonly after?: string | undefined;
      readonly isEventual: boolean;
    }
  /** Answered by "read": a page of the whole table or index. A page may be short, or empty, and still have a `next`. */
  | {
      readonly kind: "scan";
      readonly table: string;
      readonly index?: string | undefined;
      readonly limit: number;
      readonly after?: string | undefined;
      readonly isEventual: boolean;
    }
  /**
   * Answered by "changes". Without `since`, the reply is immediate and has the current cursor. With `since`, it comes
   * as soon as there are changes, or empty shortly before the timeout.
   */
  | {
      readonly kind: "changes";
      readonly table: string;
      readonly since?: string | undefined;
    }
  /** Answered by "dynamodb". Only a replica that has reached the index `atLeast` may serve an eventual read. */
  | ({ readonly kind: "dynamodb-read"; readonly isEventual: boolean; readonly atLeast: number } & DynamoDbCall)
  /** Answered by "dynamodb". `operation` and `since` are those of "write". */
  | ({ readonly kind: "dynamodb-write"; readonly operation: string; readonly since: number } & DynamoDbCall)
  /**
   * Answered by "rows": a page of the snapshot `id`, which the request with `from: 0` takes. Without `from`, it
   * releases the snapshot. It fails with "changes-gone" if the snapshot is lost, and with "no-table" if there is no
   * group. If tables are partitioned, the first reply lists `snapshots` instead, each of which is read with `group`.
   */
  | {
      readonly kind: "export";
      /** Limits a new snapshot to these disjoint prefixes of addresses. */
      readonly prefixes?: readonly string[] | undefined;
      readonly id: string;
      readonly from?: number | undefined;
      readonly group?: number | undefined;
    }
  /** Creates the tables that are absent. Answered by "written", whose only item is the reply; see `restoring.ts`. */
  | {
      readonly kind: "restore-tables";
      readonly tables: readonly ArchivedTable[];
      readonly operation: string;
      readonly since: number;
    }
  /** Writes the items that are absent if `adds`, and those that differ if `replaces`. Answered likewise. */
  | {
      readonly kind: "restore-items";
      readonly target: ArchivedTable;
      readonly items: readonly string[];
      readonly adds: boolean;
      readonly replaces: boolean;
      readonly operation: string;
      readonly since: number;
    }
  /** One step of a restore into a new table. Answered by "written"; see `point-in-time/staged-restore.ts`. */
  | {
      readonly kind: "stage";
      readonly step: "begin" | "items" | "finish" | "abort";
      /** How many steps have preceded this one. */
      readonly number: number;
      readonly job: string;
      readonly target: ArchivedTable;
      readonly items: readonly string[];
      readonly operation: string;
    }
  /** Starts `job` on a server's archive, or polls it. Without `server`, it lists the servers. Answered by "archive". */
  | {
      readonly kind: "archive";
      readonly server?: NodeId | undefined;
      readonly id: string;
      readonly job?: string | undefined;
    }
  /** Answered by "read". Each item is a `LeftItem`. */
  | { readonly kind: "left-behind"; readonly after?: string | undefined }
  /** A node returning from an earlier era gives the leader the items that the current era may lack. */
  | { readonly kind: "hand-in"; readonly items: readonly LeftItem[] }
  /** Answered by "rows": the catalog of partitions, and the settings of its tables. */
  | { readonly kind: "catalog"; readonly isEventual: boolean }
  /** For an abort, `stamp` is the log index from before the transaction's first attempt. */
  | {
      readonly kind: "partition";
      readonly step: PartitionStep;
      readonly operation: string;
      readonly stamp?: number | undefined;
    }
  /** Sets the cluster's `tableVotes`. Answered by "written". */
  | { readonly kind: "set-votes"; readonly rule: TableVotes }
  /** Sent by a server that is about to stop. Answered by "written" once it has no vote left to hand over. */
  | { readonly kind: "resign" }
  /** Answered by "plan". */
  | { readonly kind: "plan-recovery" }
  /** Answered by "written" once the new era is durable, or by "invalid" if the plan is out of date. */
  | { readonly kind: "recover"; readonly plan: RecoveryPlan };

export interface FoundItem {
  /** The index of the log entry that wrote the item; 0 if the item is absent. */
  readonly version: number;
  /** The item as JSON; undefined if it is absent. */
  readonly text?: string | undefined;
  /** The names of the table's key attributes, if a get has passed a whole item as its key. */
  readonly keyNames?: readonly string[] | undefined;
}

export interface ItemChanged extends FoundItem {
  /** The item's key attributes. `version` is the version of the change, even for a delete. */
  readonly key: Item;
  /** The cursor from which to continue after this change. */
  readonly cursor: string;
}

/** The last state of an item in a history that a recovery or a restore has abandoned. It is kept for 30 days. */
export interface LeftItem {
  readonly era: string;
  /** Empty for a table's settings, in which case `key` holds the table's name. */
  readonly table: string;
  /** True for a table of the DynamoDB API. `item` is then in DynamoDB's JSON, and `key` has that JSON's strings. */
  readonly typed?: boolean | undefined;
  /** The partition key, and the sort key if there is one. */
  readonly key: readonly KeyPart[];
  readonly version: number;
  /** Null if the item was deleted. */
  readonly item: Item | null;
  /**
   * True if the item belongs to a transaction across partitions of which only a part has survived. `item` and `version`
   * are then the item's state when that was noticed, not a lost state.
   */
  readonly halfApplied?: boolean | undefined;
}

export interface TableReport {
  /** The node that answered: the leader, except for an eventual read. */
  readonly by: NodeId;
  /** The partition's group, to which the other fields refer. Absent for the group that all other tables share. */
  readonly group?: number | undefined;
  readonly era: string;
  readonly term: number;
  /** The result reflects the tables as of this log index. */
  readonly index: number;
  /**
   * What backs the result: an entry flushed by a quorum ("log"), the leader's lease ("lease"), a heartbeat round that a
   * quorum acknowledged ("round"), or only the local replica of `by` ("copy").
   */
  readonly proof: "log" | "lease" | "round" | "copy";
  /** The voters that provided this proof. */
  readonly votes: readonly NodeId[];
  /** For "copy": the time since the node last heard from a leader, or undefined if it has not since it started. */
  readonly heardAgoMs?: Millis | undefined;
  /** The capacity units that the whole request consumed from tables with a `capacity`. Absent if none was charged. */
  readonly units?: number | undefined;
}

export interface RecoveryPlan extends VoteCount {
  /** False if a leader or a quorum is reachable. Such a plan cannot be committed. */
  readonly isNeeded: boolean;
  /** The reachable voters that have only the recent log, if there are any. A recovery cannot start from them. */
  readonly logReplicas?: readonly NodeId[] | undefined;
  /** The era that the recovery ends. Empty if no reachable node knows of any tables. */
  readonly era: string;
  /** The reachable node with the newest log. The new era begins with everything in that log. */
  readonly source: NodeId;
  /** The last index of that log. It is 0 if there is no log, in which case all items are lost. */
  readonly lastIndex: number;
  /** The leader's wall-clock time of the log's last committed entry. Writes acknowledged later may be lost. */
  readonly lastWallMs: Millis;
  /**
   * Whether the source is the last leader that any reachable node knows of. If so, nothing is lost unless the
   * unreachable nodes continued without it.
   */
  readonly isLastLeader: boolean;
  /** Whether the source's disk is untrusted, because some of its data was corrupt or it was rolled back. */
  readonly isDoubtful: boolean;
  /** With partitioned tables, the plan of each group that needs one. The fields above are those of the worst case. */
  readonly groups?: readonly (Omit<RecoveryPlan, "groups"> & { readonly group: number })[] | undefined;
}

/** A voter that cannot write. Only a server can tell that its disk is full. */
export interface FailedDisk {
  readonly node: NodeId;
  readonly isFull: boolean;
}

export type TableFailure =
  /**
   * `mayTakeEffect` is false for reads, and for a write that cannot have reached a leader. `countedBy` is the node that
   * counted the votes, if that is not the caller's own node.
   */
  | ({
      readonly code: "no-majority";
      readonly mayTakeEffect: boolean;
      readonly hasTables: boolean;
      readonly countedBy?: NodeId | undefined;
      readonly failedDisk?: FailedDisk | undefined;
    } & VoteCount)
  /**
   * Nothing was written. `fault` is a sentence without a full stop. A reused operation id has no code of its own,
   * because log entries store failures in this format.
   */
  | { readonly code: "invalid"; readonly fault: string; readonly isReused?: boolean | undefined }
  /** `mayTakeEffect` means that another attempt may have been applied. `index` is the leader's commit index. */
  | { readonly code: "forgotten"; readonly mayTakeEffect: boolean; readonly index: number }
  /** Only for routers: the request was routed by an outdated catalog. */
  | { readonly code: "elsewhere"; readonly mayTakeEffect: boolean }
  /** Never logged. `mayTakeEffect` means that another attempt may have been admitted. */
  | {
      readonly code: "throttled";
      readonly mayTakeEffect: boolean;
      readonly budget: Budget;
      readonly rate: number;
      readonly retryAfterMs: Millis;
    }
  /** Only for guests. `mayTakeEffect` means that another attempt may have been allowed and applied. */
  | { readonly code: "denied"; readonly mayTakeEffect: boolean; readonly denial: TableDenial }
  /** `isTyped` means that a typed table has this name. */
  | { readonly code: "no-table"; readonly table: string; readonly isTyped?: boolean | undefined }
  /** `bytesMax` is the limit that applied, unless that is GROUP_BYTES_MAX. */
  | { readonly code: "full"; readonly bytesMax?: number | undefined }
  | { readonly code: "overloaded" | "changes-gone" | "not-ready" };

export type TableResult =
  | {
      readonly outcome: "written";
      /** The position of the first write whose condition failed; undefined if all were written. */
      readonly failed?: number | undefined;
      /**
       * For a batch, the positions of all writes whose condition failed. Undefined if there are some, but the batch was
       * retried after its log entry had been compacted.
       */
      readonly refused?: readonly number[] | undefined;
      /** Only for routers: the attempt that the home group has decided. */
      readonly transaction?: Transaction | undefined;
      /** From the home group of a committed transaction: its `Receipt` as JSON. */
      readonly receipt?: string | undefined;
      /**
       * The resulting state of each item; a deleted item has version 0. Empty if the operation was retried after its
       * log entry had been compacted.
       */
      readonly items: readonly FoundItem[];
      readonly report: TableReport;
    }
  | {
      readonly outcome: "read";
      readonly items: readonly FoundItem[];
      readonly next?: string | undefined;
      /** Only for routers: the `next` that would follow each item. */
      readonly cursors?: readonly string[] | undefined;
      /** Only for a page: the change cursor that continues after it; see `cursor-tags.ts`. */
      readonly cursor?: string | undefined;
      readonly report: TableReport;
    }
  /** `body` is undefined if the operation was retried after its log entry had been compacted. */
  | {
      readonly outcome: "dynamodb";
      readonly isError: boolean;
      readonly body?: string | undefined;
      readonly report: TableReport;
    }
  /** `next` is the `from` of the following page. `report` describes the moment of the snapshot. */
  | {
      readonly outcome: "rows";
      readonly rows: readonly (readonly [address: string, text: string | null, version: number, expiresAt: Millis])[];
      readonly next?: number | undefined;
      readonly snapshots?: { readonly id: string; readonly reports: readonly TableReport[] } | undefined;
      readonly report: TableReport;
    }
  | ({ readonly outcome: "granted" } & Grant)
  /** Sorted by name. */
  | { readonly outcome: "tables"; readonly tables: readonly TableInfo[]; readonly report: TableReport }
  | { readonly outcome: "changes"; readonly changes: readonly ItemChanged[]; readonly cursor: string }
  /** `body` is JSON, or undefined while the job is running. */
  | { readonly outcome: "archive"; readonly body?: string | undefined }
  | { readonly outcome: "plan"; readonly plan: RecoveryPlan }
  | { readonly outcome: "failed"; readonly failure: TableFailure };

/** The group as one node sees it. */
export interface TablesView extends VoteCount {
  readonly era: string;
  readonly term: number;
  /**
   * The node's Raft role: "following" is a follower, "asking" a pre-candidate, "standing" a candidate, "waiting" a
   * leader that does not serve yet, and "leading" one that does. "away" means that the node has no replica.
   */
  readonly role: "away" | "following" | "asking" | "standing" | "waiting" | "leading";
  readonly leader: NodeId | undefined;
  /** The old voters during a configuration change (joint consensus). A majority of them must agree too. */
  readonly oldSeats: readonly Seat[] | undefined;
  /** The voters that have only the recent log, and no copy of the items. */
  readonly logReplicas: readonly NodeId[];
  readonly committed: number;
  readonly lastIndex: number;
  /** The terms of the last entries up to `lastIndex`, at most 32. */
  readonly terms: readonly number[];
  readonly tableVotes: TableVotes | undefined;
  readonly hasLease: boolean;
  /** Whether the group is idle: no timer is set and no disk transaction is pending. */
  readonly isAsleep: boolean;
  /**
   * Whether the node's disk was corrupt or rolled back. The node then cannot vote until it has been replaced as a
   * voter.
   */
  readonly isDoubtful: boolean;
  readonly items: number;
  readonly bytes: number;
}

/** A change cursor has the form `era:index:row`, and points to the next row of the log to read. */
export const cursorAt = (era: string, index: number, row = 0): string => `${era}:${index}:${row}`;

/** A cursor's era may end with a tag; see `cursor-tags.ts`. */
export const CURSOR_TAG = /\.\.[\da-f]+/g;
export const tagsIn = (cursor: string): string => cursor.match(CURSOR_TAG)?.join("") ?? "";
