/** Types for listing the buckets that hold data. */

/** Options for {@link Store.listBuckets}. */
export interface ListBucketsOptions {
  /**
   * Includes the buckets whose names start with "$", such as `$yjs`, in which Tabring keeps its own data. A guest never
   * gets them. Defaults to false.
   */
  readonly reserved?: boolean;
  /**
   * What happens when too few nodes reply.
   * - "fail" (default): the call rejects.
   * - "keep": the call returns the buckets known to the reachable nodes and to this device's cache, with `complete` set
   *   to false. It still rejects if no node replies and there is no cache.
   */
  readonly offline?: "fail" | "keep";
  /** The time limit of the whole call, which then rejects with a `TimedOutError`. There is none by default. */
  readonly timeoutMs?: number;
  /** Cancels the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** A bucket that holds data. */
export interface ListedBucket {
  readonly name: string;
}

/** The result of {@link Store.listBuckets}. The additional properties are not enumerable. */
export interface BucketListing extends ReadonlyArray<ListedBucket> {
  /**
   * False if buckets may be missing, or may have been emptied since. Only possible with `offline: "keep"`, and for a
   * guest whose role has a wildcard.
   */
  readonly complete: boolean;
  /** The required nodes that did not reply, as far as they are known. */
  readonly unreached: readonly string[];
}
