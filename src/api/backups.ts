/** Types for exporting and restoring archives, and for rewinding a bucket to an earlier time. */

import type { ClusterParameters } from "../core/protocol/config.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import type { ArchivePart } from "../wire/archive.ts";

/** Options for {@link Store.export}. */
export interface ExportOptions {
  /** Exports only the keys of this bucket. Defaults to all keys. */
  readonly bucket?: string;
  /**
   * The archive includes every write that at least `w` nodes acknowledged. Defaults to the cluster's w. With 1, every
   * member must reply. With more, the export does not wait for dormant members, and omits writes that only they have.
   */
  readonly w?: number;
  /**
   * What to do when too few members reply for a partition.
   * - "refuse" (default): throw an `IncompleteGatheringError`.
   * - "tell": export what the other members have, and mark the partition as incomplete in the manifest.
   */
  readonly incomplete?: "refuse" | "tell";
  /** The time limit for each partition, in milliseconds. Defaults to 30,000. */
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
  }) => void;
}

/** An archive to read. If it is a function, it is called once per pass, and a restore makes two passes. */
export type ArchiveSource = Blob | Uint8Array | (() => AsyncIterable<Uint8Array>);

/** The manifest of an archive. Times come from the wall clock of the exporting node. */
export interface ArchiveManifestInfo {
  /** The version of the archive format. */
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
  /** The archive contains only keys that start with this prefix. */
  readonly prefix: string;
  readonly chunks: number;
  readonly bytes: number;
  /** The number of records. A key can have several records, which a restore merges. */
  readonly records: number;
  readonly parts: readonly ArchivePart[];
}

/** Options for {@link Store.restore}. */
export interface RestoreOptions {
  /** Restores only the keys of this bucket. Defaults to all keys. */
  readonly bucket?: string;
  /** Restores the keys of `bucket` into this bucket instead. */
  readonly into?: string;
  /**
   * What to do when a key already has a value.
   * - "keep" (default): leave the key unchanged.
   * - "beside": add the archived versions that the key has not seen, as siblings.
   * - "replace": replace the current versions with the archived versions.
   *
   * Values written by an earlier restore of the same archive do not count as existing values.
   */
  readonly existing?: "keep" | "beside" | "replace";
  /**
   * What to do when the archive has a value for a key that was deleted, or whose later value has expired.
   * - "restore" (default): restore the archived value.
   * - "keep": leave the key deleted. This relies on the key's tombstone, which `reapAfterMs` eventually removes.
   */
  readonly deleted?: "restore" | "keep";
  /** The number of nodes that must store each write. See {@link PutOptions.w}. */
  readonly w?: number;
  /** Aborts the restore. */
  readonly signal?: AbortSignal;
  /** Called with the progress of the restore. */
  readonly onProgress?: (progress: RestoreCounts & { readonly of: number }) => void;
}

/**
 * Why a restore skipped a key that differs from the archive.
 * - "changed": the key has a different value. Use `existing: "replace"` to overwrite it.
 * - "deleted": the key was deleted, and the `deleted` option is "keep".
 * - "expired": the archived value has expired.
 */
export type SkipReason = "changed" | "deleted" | "expired";

/** A key that a restore left unchanged although it differs from the archive. */
export interface SkippedKey {
  /** The full key, including its bucket name, after `into` is applied. */
  readonly key: string;
  readonly reason: SkipReason;
}

/** The progress of a restore. */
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
  /** The number of skipped keys for each reason. */
  readonly keptBecause: Readonly<Record<SkipReason, number>>;
  /** The number of versions written. */
  readonly versions: number;
}

/** The result of {@link Store.restore}. */
export interface RestoreReport extends RestoreCounts {
  /** The skipped keys with their reasons, limited to the first 10,000. */
  readonly skipped: readonly SkippedKey[];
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
   * The earliest time that the bucket can be rewound to, in milliseconds since 1970. 0 means that the history covers
   * the bucket's whole lifetime.
   */
  readonly coveredFrom: number;
}

/** The result of {@link Store.rewind}. */
export interface RewindReport extends RewindPreview {
  /** The number of keys that were written. */
  readonly written: number;
}

/** Options for {@link Store.rewind} and {@link Store.previewRewind}. */
export interface RewindOptions {
  /** The rewind considers every write that at least `w` nodes acknowledged. Defaults to the cluster's w. */
  readonly w?: number;
  /** The time limit for each partition, in milliseconds. Defaults to 30,000. */
  readonly partTimeoutMs?: number;
  /** Aborts the call. */
  readonly signal?: AbortSignal;
  /** Called with the progress of the call. */
  readonly onProgress?: (progress: { readonly keys: number; readonly written: number }) => void;
}
