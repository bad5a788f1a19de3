/** Types for the calls of a bucket that read, write or delete many keys. */

import type { Context, GetOptions, PutOptions } from "./requests.ts";

/** One write of `putMany`: a pair as in a Map, or an object such as an entry of a list. */
export type BulkEntry<Value> =
  | readonly [key: string, value: Value]
  | { readonly key: string; readonly value: Value; readonly context?: Context | undefined };

/**
 * Options for `putMany` and `deleteMany`, which apply to every key. An explicit `timeoutMs` limits the whole call.
 * Without it, each key has the default time limit, counted from its turn.
 */
export type BulkOptions = Omit<PutOptions, "context" | "operation"> & Omit<GetOptions, keyof PutOptions>;

/** Options for `clear`. */
export interface ClearOptions extends Omit<BulkOptions, "expiresMs" | "policy"> {
  /** Deletes only the keys that start with this prefix. */
  readonly prefix?: string;
  /**
   * What happens if too few nodes reply to list every key.
   * - "refuse" (default): reject with an `IncompleteListError`, and delete nothing.
   * - "tell": delete the keys that are known, and set `complete` to false. This needs `offline: "keep"`.
   */
  readonly incomplete?: "refuse" | "tell";
}

/** The result of `clear`. */
export interface ClearResult {
  /** The keys that were deleted, in ascending order. */
  readonly deleted: readonly string[];
  /** False if the bucket may have other keys, which no reachable node knew. */
  readonly complete: boolean;
  /** False if a delete has not reached its quorum yet; see `BucketPutResult.reached`. */
  readonly reached: boolean;
}
