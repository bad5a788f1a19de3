/** Types for exporting and restoring archives, and for rewinding a bucket to an earlier time. */

import type { ClusterParameters } from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ArchivePart } from "../../host/wire/archive.ts";

/** Options for {@link Store.export}. */
export interface ExportOptions {
  /** Exports only the keys of this bucket. Defaults to all keys. */
  readonly bucket?: string;
  /** Whether to export the tables, all as of one moment. Defaults to true, or to false if `bucket` is given. */
  readonly tables?: boolean;
  /** Whether to export the roles and revocations. Defaults to true, or to false if `bucket` is given. */
  readonly roles?: boolean;
  /**
   * The archive includes every write that at least `w` nodes acknowledged. Defaults to the cluster's w. With 1, every
   * member must reply. With more, the export does not wait for dormant members, and omits writes that only they have.
   */
  readonly w?: number;
  /**
   * What to do when too few members reply for a partition, or when the tables or roles cannot be read.
   * - "refuse": throw an `IncompleteGatheringError`. Passing it also refuses while `status.awaited` names a member.
   * - "tell": export what the other members have, and mark the partition as incomplete in the manifest, or set
   *   its `lacksTables` or `lacksRoles`.
   *
   * The default is "refuse". Without a keeping server, and unless `w` is given, a member or a page with a cache instead
   * exports the buckets as with "tell", so check {@link ArchiveVerdict.complete}.
   *
   * A key that is too large to be read whole stops nothing. "refuse" then throws after the archive's last chunk, with
   * the key in the error's `partialKeys`.
   */
  readonly incomplete?: "refuse" | "tell";
  /**
   * How long each partition and each page of the tables waits without progress, in milliseconds. Defaults to 30,000.
   * The tables get at least 5,000, so that they can elect a leader. Without a keeping server, an export that accepts
   * gaps does not wait for closed members by default.
   */
  readonly partTimeoutMs?: number;
  /** Aborts the export. */
  readonly signal?: AbortSignal;
  /** Called with the progress of the export. */
  readonly onProgress?: (progress: {
    readonly partitions: number;
    readonly of: number;
    readonly records: number;
    readonly bytes: number;
    /** The dormant members, which are not read. Writes that only they have are missing from the archive. */
    readonly dormant: readonly NodeId[];
    /** The keys so far of which the archive may have only a part. See {@link ArchiveManifestInfo.partialKeys}. */
    readonly partialKeys?: readonly string[];
  }) => void;
}

/** Whether an archive has everything. An export sets both properties after its last chunk, and a manifest always. */
export interface ArchiveVerdict {
  /** False if the archive may lack data: that of the members in `unreached`, tables, roles, or a part of a key. */
  readonly complete?: boolean;
  /** The members that could not be read, and may have had more. */
  readonly unreached?: readonly NodeId[];
}

/** An archive to read. If it is a function, it is called once per pass, and a restore makes two or three. */
export type ArchiveSource = Blob | Uint8Array | (() => AsyncIterable<Uint8Array>);

/** The manifest of an archive. Times come from the wall clock of the exporting node. */
export interface ArchiveManifestInfo extends ArchiveVerdict {
  /** The version of the archive format: 2 if the archive has tables, and otherwise 1. */
  readonly format: number;
  readonly protocol: number;
  /** The archive's unique id: 32 hexadecimal digits. */
  readonly id: string;
  /** The id of the exported cluster. */
  readonly cluster: string;
  /** The parameters of the exported cluster. */
  readonly parameters: ClusterParameters;
  /** The node that exported the archive. */
  readonly exporter: NodeId;
  /** When the export started, in milliseconds since 1970. */
  readonly beganAt: number;
  /** When the export finished, in milliseconds since 1970. */
  readonly endedAt: number;
  /** The archive contains only keys that start with this prefix, in any Unicode spelling. */
  readonly prefix: string;
  readonly chunks: number;
  readonly bytes: number;
  /** The number of records. A key can have several records, which a restore merges. */
  readonly records: number;
  /** One part for each partition. With `lacksTables`, one more part names the voters that were missing. */
  readonly parts: readonly ArchivePart[];
  /** The tables in the archive, sorted by name. */
  readonly tables: readonly ArchivedTableInfo[];
  /** True if the export should have included the tables, but could not read them. */
  readonly lacksTables: boolean;
  /** The names of the roles in the archive, sorted. An archive may have none. */
  readonly roles?: readonly string[];
  /** The id of the cluster whose persons the archive's users have, if the exported cluster had taken them over. */
  readonly personsFrom?: string;
  /** True if the export could not read the roles and revocations, and with them `personsFrom`. */
  readonly lacksRoles?: boolean;
  /** The keys with over 128 MiB of siblings on one node. The archive may have only some of their siblings. */
  readonly partialKeys?: readonly string[];
}

/** One table in an archive. */
export interface ArchivedTableInfo {
  readonly name: string;
  /** True for a table that was created through the DynamoDB API. */
  readonly typed: boolean;
  /** The number of items. */
  readonly items: number;
}

/** Options for {@link Store.restore}. */
export interface RestoreOptions {
  /** Restores only the keys of this bucket. Defaults to all keys. */
  readonly bucket?: string;
  /** Restores only the table of this name, and no buckets. It cannot be combined with `bucket` or `tables`. */
  readonly table?: string;
  /** Whether to restore the archive's tables. Defaults to true, or to false if `bucket` is given. */
  readonly tables?: boolean;
  /** Whether to restore the roles and revocations. Defaults to true, or to false if `bucket` or `table` is given. */
  readonly roles?: boolean;
  /**
   * Whether to restore the settings of `setBucket`. Defaults to true; with `table` or `into`, none are restored. Only
   * a member can change settings, so a light client rejects with an `InvalidArgumentError` if the cluster lacks any.
   */
  readonly settings?: boolean;
  /**
   * How guests are kept out if the whole archive of another cluster is restored, and has roles. By default,
   * `server.store` refuses guests until `admitGuests`, and any other store of a cluster with a server rejects with an
   * `InvalidArgumentError`. Pass a function that keeps them out, which runs before the first write, or false if users
   * cannot reach the cluster yet.
   */
  readonly holdGuests?: (() => Promise<void>) | false;
  /** Restores `bucket` or `table` under this name instead. */
  readonly into?: string;
  /**
   * What to do when a key already has a value.
   * - "keep" (default): leave the key unchanged.
   * - "beside": add the archived versions that the key has not seen, as siblings.
   * - "replace": replace the current versions with the archived versions.
   *
   * Values written by an earlier restore of the same archive do not count as existing values. Items of tables, roles
   * and settings have no siblings, so for them "beside" means "keep". "replace" resets a changed Yjs document as a
   * whole, and its open providers emit `deleted`.
   */
  readonly existing?: "keep" | "beside" | "replace";
  /**
   * What to do when the archive has a value for a key that was deleted, or whose later value has expired.
   * - "restore" (default): restore the archived value.
   * - "keep": leave the key deleted. This relies on the key's tombstone, which `reapAfterMs` eventually removes.
   *   Tables have no tombstones, so this adds items only to tables that are empty or absent when the restore starts.
   */
  readonly deleted?: "restore" | "keep";
  /**
   * What to do with the data of users who have been erased since the export.
   * - "skip" (default): leave out what `eraseUser` deletes without `owns` and `keep`.
   * - "restore": treat it like any other data. The users stay locked out.
   */
  readonly erased?: "skip" | "restore";
  /**
   * Whose persons the users are afterwards, if the archive has persons of another cluster. By default the cluster takes
   * over the archive's, so that users with a login keep their data. If it already has data of its own persons, the
   * restore rejects with an `InvalidArgumentError` before it writes, unless you choose:
   * - "archive": users cannot reach what they have stored in this cluster under `{self}`, and lose its groups.
   * - "cluster": users cannot reach what the archive has under `{self}`, but get its groups.
   *
   * `eraseUser` deletes a user's data under both persons, whatever you choose.
   */
  readonly persons?: "archive" | "cluster";
  /** Told before any data is written who will not be able to reach their data. Defaults to `console.warn`. */
  readonly onNotice?: (text: string) => void;
  /** The number of nodes that must store each write. See {@link PutOptions.w}. */
  readonly w?: number;
  /** Aborts the restore. */
  readonly signal?: AbortSignal;
  /** Called with the progress of the restore. `items` and `ofItems` count the items of tables, which come last. */
  readonly onProgress?: (
    progress: RestoreCounts & { readonly of: number; readonly items: number; readonly ofItems: number },
  ) => void;
}

/**
 * Why a restore skipped a key that differs from the archive.
 * - "changed": the key has a different value. Use `existing: "replace"` to overwrite it.
 * - "deleted": the key was deleted, and the `deleted` option is "keep".
 * - "expired": the archived value has expired.
 */
export type SkipReason = "changed" | "deleted" | "expired";

/**
 * Why a restore could not write a key.
 * - "too-long": with `into`, the key would exceed 1,024 bytes.
 * - "too-large": the key would have too many siblings or bytes, or the archive may have only a part of it. Some of
 *   its versions may have been written.
 */
export type UnfitReason = "too-long" | "too-large";

/** What a restore did with one role. */
export interface RoleRestoreReport {
  readonly name: string;
  /** "kept" means that the cluster has another definition. Use `existing: "replace"` to overwrite it. */
  readonly outcome: "written" | "unchanged" | "kept";
}

/** What a restore did with the settings of one bucket. */
export interface SettingsRestoreReport {
  readonly name: string;
  /** "kept" means that the cluster has other settings. In a member, `existing: "replace"` overwrites them. */
  readonly outcome: "written" | "unchanged" | "kept";
}

/** A key that a restore left unchanged although it differs from the archive. */
export interface SkippedKey {
  /** The full key, including its bucket name, after `into` is applied. */
  readonly key: string;
  readonly reason: SkipReason;
}

/** A key that a restore could not write. */
export interface UnfitKey {
  /** The full key, including its bucket name, after `into` is applied. */
  readonly key: string;
  readonly reason: UnfitReason;
}

/** An item that a restore did not write although its table differs from the archive. */
export interface SkippedItem {
  /** The item's key attributes; for a typed table, in DynamoDB's JSON. */
  readonly key: Readonly<Record<string, unknown>>;
  readonly reason: SkipReason;
}

/** What a restore did with one table. `name` has `into` applied. `items` is `written + unchanged + kept`. */
export interface TableRestoreReport extends ArchivedTableInfo {
  /**
   * - "created": the table did not exist, and has the archived settings.
   * - "unchanged": the table already had the archived settings.
   * - "kept": the table has the archived keys, and keeps its other indexes, declared key types, TTL, tags or capacity.
   */
  readonly settings: "created" | "unchanged" | "kept";
  /** The number of items that were written. */
  readonly written: number;
  /** The number of items that already matched the archive. */
  readonly unchanged: number;
  /** The number of items that differ from the archive but were skipped. */
  readonly kept: number;
  /** The number of skipped items for each reason. `erased` is absent if no item belongs to an erased user. */
  readonly keptBecause: Readonly<Record<SkipReason, number> & { erased?: number }>;
  /** The skipped items with their reasons, limited to the first 10,000 of all tables. Erased users' are not named. */
  readonly skipped: readonly SkippedItem[];
}

/** The progress of a restore through the keys of buckets. */
export interface RestoreCounts {
  /** The number of keys processed so far: the sum of `written`, `unchanged` and `kept`. */
  readonly keys: number;
  /** The number of keys that were written. */
  readonly written: number;
  /** The number of written keys that had been deleted. */
  readonly broughtBack: number;
  /** The number of keys that already matched the archive. */
  readonly unchanged: number;
  /** The number of keys that differ from the archive but were skipped. */
  readonly kept: number;
  /**
   * The number of skipped keys for each reason. `erased` counts the keys of users who have been erased since the
   * export. It is absent if no key has that reason, and so is an {@link UnfitReason}.
   */
  readonly keptBecause: Readonly<Record<SkipReason, number> & Partial<Record<UnfitReason | "erased", number>>>;
  /** The number of versions written. */
  readonly versions: number;
}

/** The result of {@link Store.restore}. */
export interface RestoreReport extends RestoreCounts {
  /** The skipped keys with their reasons, limited to the first 10,000. Erased users' keys are not named. */
  readonly skipped: readonly SkippedKey[];
  /** The first 10,000 keys that could not be written. They count as `kept`. Absent if there are none. */
  readonly unfit?: readonly UnfitKey[];
  /** The restored tables. Their items are not part of the other counts. */
  readonly tables: readonly TableRestoreReport[];
  /** The restored roles. Revocations are added to those of the cluster. */
  readonly roles?: readonly RoleRestoreReport[];
  /** The restored settings of buckets. Absent if there are none. */
  readonly settings?: readonly SettingsRestoreReport[];
  /**
   * The id of the cluster whose persons the users have, if this restore or an earlier one has taken them over.
   * `issueGrant` needs it. Absent if the restored data has no persons.
   */
  readonly personsFrom?: string;
  /** The manifest of the restored archive. */
  readonly archive: ArchiveManifestInfo;
}

/** The result of {@link Store.previewRewind}. */
export interface RewindPreview {
  /** The number of keys that have or had a value: the sum of `changed`, `deleted`, `broughtBack` and `unchanged`. */
  readonly keys: number;
  /** The number of keys that would be reset to an earlier value. */
  readonly changed: number;
  /** The number of keys that had no value at that time and would be deleted. */
  readonly deleted: number;
  /** The number of deleted keys that would be restored. */
  readonly broughtBack: number;
  /** The number of keys that would not change. */
  readonly unchanged: number;
  /**
   * The number of keys whose earlier value has since expired and would not be restored. These keys are also counted in
   * `deleted` or `unchanged`. Absent if there are none.
   */
  readonly expired?: number;
  /**
   * The number of keys that would be left as they are, because their user has been erased since. These keys are also
   * counted in `unchanged`. Absent if there are none.
   */
  readonly erased?: number;
  /**
   * The earliest time that the bucket can be rewound to, in milliseconds since 1970. 0 means that the history covers
   * the bucket's whole lifetime.
   */
  readonly coveredFrom: number;
  /**
   * The ids of the members whose history could not be read, such as one of two servers. Writes that only they have
   * stored are neither restored nor undone. Absent if there are none.
   */
  readonly unread?: readonly string[];
}

/** The result of {@link Store.rewind}. */
export interface RewindReport extends RewindPreview {
  /** The number of keys that were written. */
  readonly written: number;
}

/** Options for {@link Store.rewind} and {@link Store.previewRewind}. */
export interface RewindOptions {
  /** What to do with the data of users who have been erased since that time. See {@link RestoreOptions.erased}. */
  readonly erased?: "skip" | "restore";
  /** The rewind considers every write that at least `w` nodes acknowledged. Defaults to the cluster's w. */
  readonly w?: number;
  /** How long each partition waits without progress, in milliseconds. Defaults to 30,000. */
  readonly partTimeoutMs?: number;
  /** Aborts the call. */
  readonly signal?: AbortSignal;
  /** Called with the progress of the call. */
  readonly onProgress?: (progress: { readonly keys: number; readonly written: number }) => void;
}
