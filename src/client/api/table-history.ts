/** Types for restoring a table to a past moment. See `docs/history.md`. */

/** The options of `store.restoreTable`. */
export interface RestoreTableOptions {
  /** The moment, by the leader's clock; a number counts milliseconds since 1970. Writes at that time are included. */
  readonly at: number | Date;
  /** Creates the table without `expires`, so that it also has the items that have expired since `at`. */
  readonly keepExpired?: boolean | undefined;
  /** How long the server may stay silent. The restore itself can take longer. */
  readonly timeoutMs?: number | undefined;
  /** Stops waiting. The server continues; drop the new table to cancel the restore. */
  readonly signal?: AbortSignal | undefined;
}

/** The result of `store.restoreTable`. */
export interface TableRestored {
  /** How many items were restored. */
  readonly items: number;
  /** How many were left out because they have expired since `at`. */
  readonly expired: number;
}

/** A span of time in which every moment can be restored. */
export interface HistorySpan {
  /** The first moment, in milliseconds since 1970. */
  readonly from: number;
  /** The last moment. */
  readonly to: number;
}
