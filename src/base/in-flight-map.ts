/**
 * A map for short-lived values, such as requests in flight. It iterates like a `Map`, and its owner limits its size.
 *
 * V8 replaces a map's hash table after a few deletions. The discarded tables of a long-lived map are in the old
 * generation, and keep their values alive until the next full collection. Most finished requests would therefore be
 * promoted, and cause more of those pauses. Here, the tables refer only to cells that a deletion empties.
 */
export class InFlightMap<Key, Value extends object> {
  readonly #cells = new Map<Key, { value: Value | undefined }>();

  get size(): number {
    return this.#cells.size;
  }

  has(key: Key): boolean {
    return this.#cells.has(key);
  }

  get(key: Key): Value | undefined {
    return this.#cells.get(key)?.value;
  }

  set(key: Key, value: Value): void {
    const cell = this.#cells.get(key);
    if (cell === undefined) this.#cells.set(key, { value });
    else cell.value = value;
  }

  delete(key: Key): boolean {
    const cell = this.#cells.get(key);
    if (cell !== undefined) cell.value = undefined;
    return this.#cells.delete(key);
  }

  clear(): void {
    this.#cells.clear();
  }

  keys(): Iterable<Key> {
    return this.#cells.keys();
  }

  *values(): Generator<Value> {
    for (const { value } of this.#cells.values()) yield value!;
  }

  *[Symbol.iterator](): Generator<[Key, Value]> {
    for (const [key, { value }] of this.#cells) yield [key, value!];
  }
}
