/** Values that change by themselves, and lists of keys. */

/**
 * Something that changes. It fits `for await`, Svelte's `$`, React's `useSyncExternalStore` and RxJS's `from`.
 *
 * ```ts
 * const stop = store.unspread.subscribe((writes) => console.log(writes));
 * stop();
 * ```
 */
export interface Live<Value> extends AsyncIterable<Value> {
  /** The last that is known; undefined, or an empty list, before anything is. It changes only while subscribed. */
  readonly current: Value;
  /**
   * - loading: nothing is known yet.
   * - live: changes arrive.
   * - offline: too few nodes answer, so that changes may be missing.
   */
  readonly state: "loading" | "live" | "offline";
  /** Calls the listener at once with what is known, and then with each change, until you call the returned function. */
  readonly subscribe: (listener: (value: Value) => void) => () => void;
}

/** The value of one key, kept up to date; undefined while it has none. */
export interface LiveValue<Value> extends Live<Value | undefined> {
  /** When `current` expires, in milliseconds since 1970. Listeners are also called when only the deadline changes. */
  readonly expiresAt: number | undefined;
}

/** One key of a bucket, in a list. */
export interface Entry<Value> {
  readonly key: string;
  readonly value: Value;
  /** When it was written, by the clock of its writer, in milliseconds since 1970. */
  readonly at: number;
  /** Concurrent writes have left other values beside it; `get` returns them all. */
  readonly conflict: boolean;
  /** When the value expires, in milliseconds since 1970; absent if it never does. */
  readonly expiresAt?: number;
  /** Present if the entry comes from this device's cache or outbox, and the nodes that answer have not confirmed it. */
  readonly local?: true;
}

/**
 * The entries that `list` has found. `list` always sets both properties. They are optional and not enumerable, so that
 * a plain array of entries, such as a filtered copy, can take the place of a listing.
 */
export interface Listing<Value> extends ReadonlyArray<Entry<Value>> {
  /**
   * False if too few nodes answered, so that keys may be missing or old. Only a bucket with `offline: "keep"` returns
   * such a list; others reject with an `IncompleteListError`.
   */
  readonly complete?: boolean;
  /** The nodes that were needed and did not answer, as far as they are known. Empty if the list is complete. */
  readonly unreached?: readonly string[];
}

export interface ListOptions {
  /** Only keys that begin with this text. */
  readonly prefix?: string;
  /** Only keys that follow this one in the order of the list: the last key of the page before. */
  readonly after?: string;
  /** Lists the keys in descending order of their code units. By default the order is ascending. */
  readonly reverse?: boolean;
  /** At most this many, from 1 to 10,000. By default there is no limit. */
  readonly limit?: number;
}
