/** Maps with a maximum size. Both iterate from the oldest entry to the newest, and evict the oldest when full. */

/** Replacing the value of a key does not change the entry's age. */
export class BoundedMap<Key, Value> extends Map<Key, Value> {
  readonly #sizeMax: number;

  constructor(sizeMax: number) {
    super();
    this.#sizeMax = sizeMax;
  }

  override set(key: Key, value: Value): this {
    super.set(key, value);
    if (this.size > this.#sizeMax) this.delete(this.keys().next().value!);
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
