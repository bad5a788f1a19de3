/** The result of {@link Store.setAside}. */

/**
 * A value that a member brought back after a long absence, and that the cluster did not have. Either it never reached
 * a server, or it was deleted and the delete has been forgotten. It is kept until somebody restores or discards it.
 */
export interface SetAsideValue {
  /** Identifies this entry on every node. */
  readonly id: string;
  /** The full key, as `bucket/key`. */
  readonly key: string;
  /** When the value was written, in milliseconds since 1970. */
  readonly at: number;
  /**
   * Reads the value's bytes, as {@link Store.get} returns them. Resolves with undefined if the value has expired, or
   * has been restored or discarded.
   *
   * ```ts
   * for (const entry of await store.setAside()) console.log(entry.key, new TextDecoder().decode(await entry.read()));
   * ```
   */
  read(): Promise<Uint8Array | undefined>;
  /**
   * Writes the value to its key again, and removes the entry. If the key has a value by now, the two become siblings,
   * which its bucket resolves as usual. It is safe to call again after a failure.
   *
   * ```ts
   * for (const entry of await store.setAside()) if (entry.key.startsWith("notes/")) await entry.restore();
   * ```
   */
  restore(): Promise<void>;
  /**
   * Deletes the entry and its value.
   *
   * ```ts
   * for (const entry of await store.setAside()) await entry.discard();
   * ```
   */
  discard(): Promise<void>;
}
