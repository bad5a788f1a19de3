/** What the groups of partitioned tables send to each other. README.md describes the protocols. */

/** The most partitions of one table, and of all tables together. */
export const PARTITIONS_MAX = 16;
export const GROUPS_MAX = 32;

/** When a table splits. `"auto"` stands for the defaults. */
export interface PartitionSettings {
  /** A partition splits when it holds more than this. The default and maximum is 8 MiB. */
  readonly splitAtBytes?: number | undefined;
  /** A partition splits after 10 s at this many written items a second; a strong read counts ¼. The default is 500. */
  readonly splitAtWrites?: number | undefined;
  /** The most partitions of this table. The default and maximum is 16. */
  readonly max?: number | undefined;
}

export const SPLIT_DEFAULTS = { splitAtBytes: 8 * 1_048_576, splitAtWrites: 500, max: PARTITIONS_MAX };

/** A range of a table, from the partition key hash `from` up to that of the next partition. */
export interface Partition {
  readonly group: number;
  readonly from: string;
  /** The group from which it was split, or 0 for a table's first partition. */
  readonly parent: number;
  /** The last log index that it shares with its parent. */
  readonly bornAt: number;
  /** A small number that is unique in the cluster, and decides which nodes hold the group. */
  readonly slot: number;
}

/** What a leader tells the catalog about its splits. */
export interface SplitReport {
  readonly table: string;
  readonly parent: number;
  /** Orders the reports of one group. Every split that began before this report has been committed or abandoned. */
  readonly order: string;
  /** The committed splits. */
  readonly children: readonly Partition[];
  /** The number to reserve for the next split, unless the table would then have more than `max` partitions. */
  readonly wanted?: { readonly group: number; readonly max: number } | undefined;
}

/** A group's share of a transaction, as positions in the caller's list of writes. */
export interface Share {
  readonly group: number;
  readonly positions: readonly number[];
}

/** One attempt at a transaction or batch that spans groups. */
export interface Transaction {
  readonly id: string;
  /** In locking order. The last one is the home group, whose log decides the outcome. */
  readonly shares: readonly Share[];
  /** It only reads, on behalf of `together`. */
  readonly isRead: boolean;
}

/** A log entry of a transaction in one of its groups. */
export interface LoggedStep {
  readonly group: number;
  readonly operation: string;
  readonly index: number;
  /** False for the home group's entry. */
  readonly isPrepare: boolean;
}

/** The items that a transaction has written, and the entries that it rests on; see `receipts.ts`. */
export interface Receipt {
  readonly addresses: readonly string[];
  readonly steps: readonly LoggedStep[];
}

/** Marks a request that a router has directed to a group. The group refuses it if it has another range or version. */
export interface Route<Failure> {
  readonly to: string;
  /** A hash of the table's settings. */
  readonly version: number;
  /** For a participant, `writes` has only its share. The home group gets all of them, to recognize a retry. */
  readonly transaction?: Transaction | undefined;
  /** For the home group: what the participants have found. */
  readonly vote?: Vote<Failure> | undefined;
  /** For the home group: the participants' part of the receipt. */
  readonly receipt?: Receipt | undefined;
  /**
   * The tables for which an earlier group has admitted this request. This group charges for them without throttling,
   * or else a large request would always fail for the tokens that its own first part has used.
   */
  readonly admitted?: readonly string[] | undefined;
  /** The router reads for its own purposes, which uses no capacity. */
  readonly isFree?: boolean | undefined;
}

/** `failed` and `refused` are those of the result "written". */
export interface Vote<Failure> {
  readonly failed?: number | undefined;
  readonly refused?: readonly number[] | undefined;
  readonly failure?: Failure | undefined;
}

/** Each step is a log entry, answered by "written". */
export type PartitionStep =
  /** To a participant: apply or discard the prepared writes, and unlock their items. */
  | { readonly type: "finish"; readonly id: string; readonly commits: boolean; readonly receipt?: string | undefined }
  /**
   * To the home group: abort the transaction unless it is committed. The result has `failed` if it is aborted. With
   * `isForRead`, a home that cannot write answers too, and `failed` means only that nothing is committed yet.
   */
  | { readonly type: "resolve"; readonly id: string; readonly isForRead?: boolean | undefined }
  /** Ends the hold of an export. The result has `failed` if the hold had ended before. */
  | { readonly type: "release"; readonly id: string }
  | ({ readonly type: "report" } & SplitReport)
  /**
   * To group 0: a group that the catalog has lost has handed in its items, and may be deleted. If `era` is set, only
   * the replicas of that era may.
   */
  | { readonly type: "retire"; readonly group: number; readonly era?: string | undefined }
  /** An empty entry, which gives callers a higher `since` (`stamps.ts`), or a request of an audit (`receipts.ts`). */
  | {
      readonly type: "tick";
      readonly isAudit?: boolean | undefined;
      readonly sought?: readonly LoggedStep[] | undefined;
    };
