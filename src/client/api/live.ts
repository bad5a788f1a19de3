/** Types for live values, which update automatically, and for lists of keys. */

import type { Person } from "../../core/dynamo/protocol/person.ts";

/**
 * An observable value. It works with `for await`, Svelte's `$`, React's `useSyncExternalStore` and RxJS's `from`.
 *
 * ```ts
 * const stop = store.unspread.subscribe((writes) => console.log(writes));
 * stop();
 * ```
 */
export interface Live<Value> extends AsyncIterable<Value> {
  /** The latest known value: undefined, or an empty array, until it has loaded. It updates only while subscribed. */
  readonly current: Value;
  /**
   * Whether the value is up to date.
   * - "loading": no value is known yet.
   * - "live": changes are being received.
   * - "offline": too few nodes are reachable, only this device's tabs are, `status.awaited` names a member, or `error`
   *   prevents updates, so changes may be missing.
   *
   * When a light client or guest connects to another member, or to one that has restarted, that member's result
   * replaces what the page had, so writes that a restored server has lost disappear. A member's page instead gives
   * those writes back, and until a reload can keep showing a write whose only copy was lost with another disk.
   */
  readonly state: "loading" | "live" | "offline";
  /**
   * Why the value cannot be shown, for example an `AccessError`, a `SealError` or an error from the codec. Listeners
   * are called when it changes, and it clears by itself once its cause is gone. With an `AccessError`, `current` is
   * empty, `state` is "offline", and a `for await` loop throws.
   */
  readonly error?: Error | undefined;
  /** Calls the listener immediately with the current value, then on each change. Returns a function to unsubscribe. */
  readonly subscribe: (listener: (value: Value) => void) => () => void;
}

/** The live value of one key. It is undefined while the key has no value. */
export interface LiveValue<Value> extends Live<Value | undefined> {
  /** When `current` expires, in milliseconds since 1970. Listeners are also called when only this time changes. */
  readonly expiresAt: number | undefined;
  /**
   * The guest who wrote `current`; see {@link Entry.author}. Listeners are also called when only the author changes.
   */
  readonly author?: Person | undefined;
  /**
   * The values of all siblings, as `get` returns them. Concurrent writes have left a conflict if there are several, or
   * if there is one while `current` is undefined. Once you have read this, the store's next put replaces them all.
   * Listeners are also called when only a conflict changes. `Bucket.live` always sets this property.
   */
  readonly values?: readonly Value[];
}

/** A live list of a bucket's entries. */
export interface LiveList<Value> extends Live<readonly Entry<Value>[]> {
  /** The keys that are omitted from `current` because their values cannot be read. */
  readonly unreadable: readonly UnreadableEntry[];
}

/** A key whose value cannot be unsealed, decoded, validated or merged. */
export interface UnreadableEntry {
  readonly key: string;
  /** What reading the value threw. */
  readonly error: Error;
}

/** A key and its value, as returned in a bucket's list. */
export interface Entry<Value> {
  readonly key: string;
  readonly value: Value;
  /** When the value was written according to the writer's clock, in milliseconds since 1970. */
  readonly at: number;
  /**
   * The guest who wrote the value. Absent if a store with the secret wrote it, and if the value was merged from the
   * siblings of different writers.
   */
  readonly author?: Person;
  /** True if concurrent writes have left siblings. */
  readonly conflict: boolean;
  /** The values of all siblings, as `get` returns them. Present only with `conflict`, and not enumerable. */
  readonly values?: readonly Value[];
  /**
   * True if the value has outlived a concurrent delete, so that somebody believes the key to be gone. The key's next
   * put or update ends that, even if it changes nothing.
   */
  readonly revived?: true;
  /** When the value expires, in milliseconds since 1970. Absent if it never expires. */
  readonly expiresAt?: number;
  /**
   * True if the entry comes from this device's cache or outbox and the reachable nodes have not confirmed it. In a live
   * list, also while this tab is storing a value that it has just received.
   */
  readonly local?: true;
}

/**
 * The entries returned by {@link Bucket.list}, which always sets the additional properties. They are optional and not
 * enumerable so that a plain array of entries, such as a filtered copy, can be used in place of a listing.
 */
export interface Listing<Value> extends ReadonlyArray<Entry<Value>> {
  /**
   * False if too few nodes replied or `status.awaited` names a member, so keys may be missing or stale. A bucket
   * without `offline: "keep"` rejects with an `IncompleteListError` instead if it lacks its quorum of nodes.
   */
  readonly complete?: boolean;
  /** The required nodes that did not reply, as far as known, and the awaited ones. Empty if the list is complete. */
  readonly unreached?: readonly string[];
  /** The keys that are omitted because their values cannot be read; see `BucketOptions.unreadable`. */
  readonly unreadable?: readonly UnreadableEntry[];
}

/** Options for {@link Bucket.list} and for live lists. */
export interface ListOptions {
  /** Includes only keys that start with this prefix. */
  readonly prefix?: string;
  /** Includes only keys that come after this key in list order. To paginate, pass the previous page's last key. */
  readonly after?: string;
  /** Sorts the keys in descending order of their UTF-16 code units. The default order is ascending. */
  readonly reverse?: boolean;
  /**
   * The maximum number of entries, from 1 to 10,000. By default there is no limit.
   *
   * Each member reads about this many records, plus the deleted keys between them, and the page holds up to 2.5 times
   * as many.
   */
  readonly limit?: number;
}
