/** Archives of a cluster's data, and rewinding a bucket to an earlier moment. */

import type { ClusterParameters } from "../core/protocol/config.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import type { ArchivePart } from "../wire/archive.ts";

export interface ExportOptions {
  /** Exports only the keys of this bucket; all keys by default. */
  readonly bucket?: string;
  /**
   * The archive contains every write that at least w nodes acknowledged; the cluster's w by default. With 1, every
   * member has to answer. Otherwise dormant members are not waited for, and writes that only they have are missing.
   */
  readonly w?: number;
  /**
   * What to do when too few members answer for a partition. "refuse", the default, throws an
   * `IncompleteGatheringError`. "tell" exports what the others have and marks the partition in the manifest.
   */
  readonly incomplete?: "refuse" | "tell";
  /** Time limit for each partition in milliseconds; 30,000 by default. */
  readonly partTimeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: {
    readonly partitions: number;
    readonly of: number;
    readonly records: number;
    readonly bytes: number;
    /** The dormant members, which are not read. The archive lacks the writes that only they have. */
    readonly dormant: readonly NodeId[];
  }) => void;
}

/** An archive to read. A function is called once for each pass: a restore reads the archive twice. */
export type ArchiveSource = Blob | Uint8Array | (() => AsyncIterable<Uint8Array>);

/** The description inside an archive. Times are wall clock times of the node that exported it. */
export interface ArchiveManifestInfo {
  readonly format: number;
  readonly protocol: number;
  /** The archive's own id: 32 hexadecimal digits. */
  readonly id: string;
  readonly cluster: string;
  readonly parameters: ClusterParameters;
  /** The node that exported the archive. */
  readonly exporter: NodeId;
  readonly beganAt: number;
  readonly endedAt: number;
  /** The archive contains only keys that begin with this text. */
  readonly prefix: string;
  readonly chunks: number;
  readonly bytes: number;
  /** Number of entries. A key can have several, which a restore merges. */
  readonly records: number;
  readonly parts: readonly ArchivePart[];
}

export interface RestoreOptions {
  /** Restores only the keys of this bucket; all keys by default. */
  readonly bucket?: string;
  /** Restores the keys of `bucket` into this bucket instead. */
  readonly into?: string;
  /**
   * What to do when a key already has a value.
   * - keep (the default): leave the key as it is.
   * - beside: add the archived versions that the key has not seen, as siblings.
   * - replace: replace the present versions by the archived ones.
   *
   * Values that an earlier restore of the same archive has written do not count as present.
   */
  readonly existing?: "keep" | "beside" | "replace";
  /**
   * What to do when the archive has a value for a key that has been deleted, or whose later value has expired.
   * - restore (the default): bring the archived value back.
   * - keep: leave the key deleted. That needs its tombstone, which `reapAfterMs` removes in time.
   */
  readonly deleted?: "restore" | "keep";
  /** Number of nodes that must store each write; see `PutOptions.w`. */
  readonly w?: number;
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: RestoreCounts & { readonly of: number }) => void;
}

/**
 * Why a restore has left a key as it is, although the archive has something else.
 * - changed: the key has another value. `existing: "replace"` restores it.
 * - deleted: the key has been deleted, and the option `deleted` is "keep".
 * - expired: the deadline of the archived value has passed.
 */
export type SkipReason = "changed" | "deleted" | "expired";

export interface SkippedKey {
  /** With the name of its bucket, after `into` is applied. */
  readonly key: string;
  readonly reason: SkipReason;
}

export interface RestoreCounts {
  /** Keys handled so far: the sum of `written`, `unchanged` and `kept`. */
  readonly keys: number;
  /** Keys for which something was written. */
  readonly written: number;
  /** Those of the written keys that had been deleted. */
  readonly broughtBack: number;
  /** Keys that already had what the archive has. */
  readonly unchanged: number;
  /** Keys that differ from the archive and were left as they are. */
  readonly kept: number;
  /** The kept keys, counted by reason. */
  readonly keptBecause: Readonly<Record<SkipReason, number>>;
  /** Versions written. */
  readonly versions: number;
}

export interface RestoreReport extends RestoreCounts {
  /** The kept keys with their reasons; the first 10,000 if there are more. */
  readonly skipped: readonly SkippedKey[];
  readonly archive: ArchiveManifestInfo;
}

export interface RewindPreview {
  /** Keys of the bucket that have a value, or had one: the sum of the next four. */
  readonly keys: number;
  /** Keys that would get an earlier value. */
  readonly changed: number;
  /** Keys that had no value at that moment and would be deleted. */
  readonly deleted: number;
  /** Deleted keys that would get their value back. */
  readonly broughtBack: number;
  /** Keys that would stay as they are. */
  readonly unchanged: number;
  /**
   * Keys whose value of that moment has expired, so that it does not come back; absent if there are none. They are
   * among `deleted` or `unchanged`.
   */
  readonly expired?: number;
  /**
   * The earliest moment that the bucket can be rewound to, in milliseconds since 1970. 0: as far back as the bucket
   * exists.
   */
  readonly coveredFrom: number;
}

export interface RewindReport extends RewindPreview {
  /** Keys that were written. */
  readonly written: number;
}

export interface RewindOptions {
  /** Takes into account every write that at least w nodes acknowledged; the cluster's w by default. */
  readonly w?: number;
  /** Time limit for each partition in milliseconds; 30,000 by default. */
  readonly partTimeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: { readonly keys: number; readonly written: number }) => void;
}
