/**
 * A small key-value map that persists between visits in its own IndexedDB database. It holds page conveniences only,
 * never cluster data. If storage is blocked or full, nothing is saved and no error is thrown.
 *
 * Each call opens and closes the database, so that no tab blocks another.
 */

import { openDB, type IDBPDatabase } from "idb";

export class KeptMap<Value> {
  readonly #database: string;
  readonly #store: string;

  constructor(database: string, store: string) {
    this.#database = database;
    this.#store = store;
  }

  /** All values, sorted by name. */
  all(): Promise<readonly (readonly [name: string, value: Value])[]> {
    const store = this.#store;
    return this.#with(async (database) => {
      const [names, values] = await Promise.all([database.getAllKeys(store), database.getAll(store)]);
      return names.map((name, i) => [name as string, values[i] as Value] as const);
    }, []);
  }

  async keep(name: string, value: Value): Promise<void> {
    await this.#with((database) => database.put(this.#store, value, name), undefined);
  }

  async forget(name: string): Promise<void> {
    await this.#with((database) => database.delete(this.#store, name), undefined);
  }

  async #with<T>(work: (database: IDBPDatabase) => Promise<T>, otherwise: T): Promise<T> {
    try {
      const database = await openDB(this.#database, 1, { upgrade: (fresh) => fresh.createObjectStore(this.#store) });
      return await work(database).finally(() => database.close());
    } catch {
      return otherwise; // storage is blocked or full
    }
  }
}
