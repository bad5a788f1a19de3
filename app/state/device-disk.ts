/**
 * The shop's local storage, separate from the node's and also available to light clients: the carts as last shown,
 * and which cart to open. All tabs in a browser share it, except while they are cut.
 *
 * No method rejects. If storage is blocked or full, reads return nothing and `write` returns false.
 */

import { openDB, type IDBPDatabase } from "idb";
import type { DeviceEntry } from "../../src/host/driver/device-disk.ts";
import { SideStorage } from "./side-storage.ts";
import { tabCutOf } from "./tab-cut.ts";

const STORE = "values";

export class DeviceDisk {
  readonly cluster: string;
  /** Stays open, so that a write begins in the same task as the click that caused it. */
  #database: Promise<IDBPDatabase> | undefined;
  #side: SideStorage | undefined;

  constructor(cluster: string) {
    this.cluster = cluster;
    // A new tab may join a group before its first read, and needs its copy of the entries from that moment.
    this.#storage();
  }

  async read<Value>(name: string): Promise<Value | undefined> {
    return (
      await this.#storage()
        .read(name)
        .catch(() => [])
    ).find(([found]) => found === name)?.[1] as Value | undefined;
  }

  async readAll<Value>(prefix: string): Promise<Value[]> {
    return (
      await this.#storage()
        .read(prefix)
        .catch(() => [])
    ).map(([, value]) => value as Value);
  }

  /** Writes all values atomically. An undefined value deletes its entry. */
  write(values: Readonly<Record<string, unknown>>): Promise<boolean> {
    return this.#storage()
      .write(Object.entries(values), false)
      .then(
        () => true,
        () => false,
      );
  }

  /** Stores the value unless one exists, and returns the stored value. All tabs get the same result, even if cut. */
  async create<Value>(name: string, value: Value): Promise<Value> {
    const key = [this.cluster, name];
    // If another tab wins the race, `add` fails and the second attempt reads that tab's value.
    return this.#with(async (database) => {
      const known = (await database.get(STORE, key)) as Value | undefined;
      if (known === undefined) await database.add(STORE, value, key);
      return known ?? value;
    }).catch(() => value);
  }

  /** Deletes all data for this cluster and closes the database. */
  async forget(): Promise<void> {
    // This waits for entries that are being adopted, which would otherwise come back.
    await this.read("own-cart");
    this.#side?.close();
    tabCutOf(this.cluster).healAll();
    // An array sorts after every string.
    const all = IDBKeyRange.bound([this.cluster], [this.cluster, []]);
    await this.#with((database) => database.delete(STORE, all)).catch(() => undefined);
    this.close();
  }

  /** Writes that have begun are completed. The next call opens the database again. */
  close(): void {
    this.#side?.close();
    this.#side = undefined;
    this.#disconnect();
  }

  #storage(): SideStorage {
    return (this.#side ??= new SideStorage(
      { read: (prefix) => this.#read(prefix), write: (entries) => this.#write(entries) },
      tabCutOf(this.cluster),
    ));
  }

  #read(prefix: string): Promise<DeviceEntry[]> {
    return this.#with(async (database) => {
      const range = IDBKeyRange.bound([this.cluster, prefix], [this.cluster, `${prefix}\uffff`]);
      const { store, done } = database.transaction(STORE);
      const [keys, values] = await Promise.all([store.getAllKeys(range), store.getAll(range), done]);
      return keys.map((key, at): DeviceEntry => [(key as string[])[1]!, values[at]]);
    });
  }

  #write(entries: readonly DeviceEntry[]): Promise<void> {
    return this.#with(async (database) => {
      const transaction = database.transaction(STORE, "readwrite");
      const { store } = transaction;
      const requests = entries.map(([name, value]) =>
        value === undefined ? store.delete([this.cluster, name]) : store.put(value, [this.cluster, name]),
      );
      // Commit explicitly. Auto-commit would wait for this page, which may be closing.
      transaction.commit();
      await Promise.all([...requests, transaction.done]);
    });
  }

  #disconnect(): void {
    this.#database?.then((database) => database.close()).catch(() => undefined);
    this.#database = undefined;
  }

  async #with<T>(work: (database: IDBPDatabase) => Promise<T>): Promise<T> {
    // Try twice, because a phone may have closed the connection while it was locked.
    for (let attempt = 1; ; attempt++)
      try {
        this.#database ??= openDB("tabring-device", 1, {
          upgrade: (fresh) => fresh.createObjectStore(STORE),
          blocking: () => this.#disconnect(),
        });
        return await work(await this.#database);
      } catch (error) {
        this.#disconnect();
        if (attempt === 2) throw error;
      }
  }
}
