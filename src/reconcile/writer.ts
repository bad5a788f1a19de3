/**
 * Writer ids for replicated counters and sets. Such a value numbers each writer's actions as (id, 1), (id, 2) and so
 * on, and having seen action n implies having seen all earlier ones. A writer must therefore not continue under its id
 * if the value lacks some of its actions. That happens after a put with an unknown outcome, after reading an older
 * version, and after a reload. The writer then generates a new id, as the store's own actors do.
 *
 * Limit: a value remembers every id that has ever written to it. A page creates only a few ids.
 */

/** One writer of one value (or one cart), for the lifetime of the page. */
export class Writer {
  readonly #generateId: () => string;
  #id: string;
  #written = 0;

  /** @param generateId Generates a globally unique id. */
  constructor(generateId: () => string) {
    this.#generateId = generateId;
    this.#id = generateId();
  }

  /** Returns the id to write with. `seenOf(id)` is the number of that id's actions that the value has seen. */
  idOver(seenOf: (id: string) => number): string {
    if (seenOf(this.#id) !== this.#written) {
      this.#id = this.#generateId();
      this.#written = 0;
    }
    return this.#id;
  }

  /** Must be called after each write, with the number of actions under the current id. */
  wrote(upTo: number): void {
    this.#written = upTo;
  }
}
