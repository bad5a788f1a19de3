/** Types for `exportJson` and `importJson`. */

import type { BucketOptions } from "./buckets.ts";
import type { SchemaOptions } from "./schemas.ts";

/** By bucket name, the options that you pass to `store.bucket`. Only buckets with `seal` or `schema` need an entry. */
export type JsonBuckets = Readonly<
  Record<string, Pick<BucketOptions<unknown>, "seal" | "sealedAs" | "keys"> & Partial<SchemaOptions<unknown>>>
>;

/** The options of `exportJson`. An unknown option causes an error. */
export interface ExportJsonOptions {
  /** A sealed bucket needs its `seal`, and is exported as plaintext. */
  readonly buckets?: JsonBuckets | undefined;
  /** Exports only the buckets with these names. Other data, such as tables, then does not count as missing. */
  readonly only?: readonly string[] | undefined;
  /**
   * What happens if the file would lack something, or may do so.
   * - "refuse" (default): reject with an `IncompleteExportError`.
   * - "accept": export what is available, and list the gaps in the file under `missing`.
   */
  readonly incomplete?: "refuse" | "accept" | undefined;
  /** Cancels the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of `importJson`. An unknown option causes an error. */
export interface ImportJsonOptions {
  /** Values are upgraded and validated by their bucket's `schema`, and sealed with its `seal`. */
  readonly buckets?: JsonBuckets | undefined;
  /**
   * What happens to a key of the file that the cluster has too, or has deleted. Other keys are never changed.
   * - "keep" (default): it stays as it is, as with `Bucket.create`.
   * - "replace": it gets the file's value.
   */
  readonly existing?: "keep" | "replace" | undefined;
  /** Starts no further write, and rejects the call. */
  readonly signal?: AbortSignal | undefined;
}

/** The result of `importJson`. Keys have the form `bucket/key`. */
export interface JsonImport {
  /** The number of keys that were written. `store.unspread` tells when another device has them. */
  readonly written: number;
  /** The number of keys that already had the file's value. */
  readonly unchanged: number;
  /** The number of keys that were skipped because their expiry time has passed. */
  readonly expired: number;
  /** The keys that have another value or were deleted, and were left so because `existing` is "keep". */
  readonly kept: readonly string[];
  /** The keys whose hidden values are in the file, but could not be stored as conflicts. */
  readonly conflictsLeft: readonly string[];
  /** What the file says that its export lacked. */
  readonly missing: readonly string[];
}
