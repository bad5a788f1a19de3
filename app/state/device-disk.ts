/**
 * The shop's local storage, separate from the node's and also available to light clients: the carts and shelves as last
 * shown, and which cart to open. All tabs in a browser share it.
 *
 * No method rejects. If storage is blocked or full, reads return nothing and `write` returns false.
 */

import { openDB, type IDBPDatabase } from "idb";

const STORE = "values";

export class DeviceDisk {
  readonly cluster: string;
  /** Stays open, so that a write begins in the same task as the click that caused it. */
  #database: Promise<IDBPDatabase> | undefined;

  constructor(cluster: string) {
    this.cluster = cluster;
  }

  read<Value>(name: string): Promise<Value | undefined> {
    return this.#with((database) => database.get(STORE, [this.cluster, name]) as Promise<Value | undefined>, undefined);
  }

  readAll<Value>(prefix: string): Promise<Value[]> {
    return this.#with((database) => database.getAll(STORE, this.#range(prefix)) as Promise<Value[]>, []);
  }

  /** Writes all values atomically. An undefined value deletes its entry. */
  write(values: Readonly<Record<string, unknown>>): Promise<boolean> {
    return this.#with(async (database) => {
      const transaction = database.transaction(STORE, "readwrite");
      const { store } = transaction;
      const requests = Object.entries(values).map(([name, value]) =>
        value === undefined ? store.delete([this.cluster, name]) : store.put(value, [this.cluster, name]),
      );
      // Commit explicitly. Auto-commit would wait for this page, which may be closing.
      transaction.commit();
      await Promise.all([...requests, transaction.done]);
      return true;
    }, false);
  }

  /** Stores the value unless one exists, and returns the stored value. Racing tabs all get the same result. */
  async create<Value>(name: string, value: Value): Promise<Value> {
    const known = await this.read<Value>(name);
    if (known !== undefined) return known;
    await this.#with((database) => database.add(STORE, value, [this.cluster, name]), undefined);
    return (await this.read<Value>(name)) ?? value;
  }

  /** Deletes all data for this cluster and closes the database. */
  async forget(): Promise<void> {
    await this.#with((database) => database.delete(STORE, this.#range("")), undefined);
    this.close();
  }

  /** Writes that have begun are completed. The next call opens the database again. */
  close(): void {
    this.#database?.then((database) => database.close()).catch(() => undefined);
    this.#database = undefined;
  }

  #range(prefix: string): IDBKeyRange {
    return IDBKeyRange.bound([this.cluster, prefix], [this.cluster, `${prefix}\uffff`]);
  }

  async #with<T>(work: (database: IDBPDatabase) => Promise<T>, otherwise: T): Promise<T> {
    // Try twice, because a phone may have closed the connection while it was locked.
    for (let attempt = 0; attempt < 2; attempt++)
      try {
        this.#database ??= openDB("tabring-device", 1, {
          upgrade: (fresh) => fresh.createObjectStore(STORE),
          blocking: () => this.close(),
        });
        return await work(await this.#database);
      } catch {
        this.close();
      }
    return otherwise;
  }
}
