/** Maps with a maximum size. Both iterate from the oldest entry to the newest, and evict the oldest when full. */

const SETS_PER_ITERATOR = 256;

/** Replacing the value of a key does not change the entry's age. */
export class BoundedMap<Key, Value> extends Map<Key, Value> {
  readonly #sizeMax: number;
  /** Reused, because a new iterator has to skip the slots of all evicted entries. */
  #oldest: Iterator<Key> | undefined;
  #sets = 0;

  constructor(sizeMax: number) {
    super();
    this.#sizeMax = sizeMax;
  }

  override set(key: Key, value: Value): this {
    super.set(key, value);
    // An iterator that is not advanced keeps all of the map's former hash tables in memory.
    if (++this.#sets % SETS_PER_ITERATOR === 0) this.#oldest = undefined;
    if (this.size > this.#sizeMax) this.delete((this.#oldest ??= this.keys()).next().value as Key);
    return this;
  }
}

/** Replacing the value of a key makes the entry the newest. Reading it does not. */
export class LatestMap<Key, Value> extends BoundedMap<Key, Value> {
  override set(key: Key, value: Value): this {
    this.delete(key);
    return super.set(key, value);
  }
}
