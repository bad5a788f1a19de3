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

/** One key of a bucket, in a list. */
export interface Entry<Value> {
  readonly key: string;
  readonly value: Value;
  /** When it was written, by the clock of its writer, in milliseconds since 1970. */
  readonly at: number;
  /** Concurrent writes have left other values beside it; `get` returns them all. */
  readonly conflict: boolean;
}

export interface ListOptions {
  /** Only keys that begin with this text. */
  readonly prefix?: string;
  /** Only keys after this one, in the order of their code units: the last key of the page before. */
  readonly after?: string;
  /** At most this many; 10,000 by default, which is also the most. */
  readonly limit?: number;
}
