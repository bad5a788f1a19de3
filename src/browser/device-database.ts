/**
 * Stores a cluster's offline cache and outbox in the IndexedDB database `tabring/<cluster>/device`, which all tabs of
 * the browser share. It needs no Web Lock, so it also works on pages served over plain HTTP. Each guest has its
 * own database, `tabring/<cluster>/device/<person>`.
 */

import { type IDBPDatabase, deleteDB, openDB } from "idb";
import { BLOB, type DeviceDisk, type DeviceEntry, type DeviceListener } from "../driver/device-disk.ts";
import { forgetBlobs, readBlob, writeBlob } from "./device-blobs.ts";

/** For lazy chunks, which must not import a package that the page has loaded at startup. */
export { openDB };

const STORE = "values";

const nameOf = (cluster: string, person?: string): string => `tabring/${cluster}/device${person ? `/${person}` : ""}`;

export class DeviceDatabase implements DeviceDisk {
  readonly #name: string;
  #listener: DeviceListener | undefined;
  #channel: BroadcastChannel | undefined;
  #opening: Promise<IDBPDatabase> | undefined;
  #database: IDBPDatabase | undefined;
  #isClosed = false;

  constructor(cluster: string, person?: string) {
    this.#name = nameOf(cluster, person);
  }

  open(listener: DeviceListener): void {
    this.#listener = listener;
    this.#channel = new BroadcastChannel(this.#name);
    this.#channel.onmessage = ({ data }: MessageEvent<readonly DeviceEntry[]>) => listener.changed(data);
  }

  read(prefix: string): Promise<DeviceEntry[]> {
    if (prefix.endsWith(BLOB)) return readBlob(this.#name, prefix).then((blob) => (blob ? [[prefix, blob]] : []));
    return this.#use(async (database) => {
      const { store } = database.transaction(STORE);
      const range = IDBKeyRange.bound(prefix, `${prefix}\uffff\uffff`);
      const [names, values] = await Promise.all([store.getAllKeys(range), store.getAll(range), store.transaction.done]);
      return names.map((name, at): DeviceEntry => [name as string, values[at]]);
    });
  }

  write(entries: readonly DeviceEntry[], isStrict: boolean): Promise<void> {
    const isBlob = ([name]: DeviceEntry): boolean => name.endsWith(BLOB);
    if (this.#isClosed || !entries.some(isBlob)) return this.#transact(entries, isStrict);
    const blobs = entries.filter(isBlob).map(([name, blob]) => writeBlob(this.#name, name, blob as Blob | undefined));
    const others = entries.filter((entry) => !isBlob(entry));
    return Promise.all([this.#transact(others, isStrict), ...blobs]).then(() => undefined);
  }

  #transact(entries: readonly DeviceEntry[], isStrict: boolean): Promise<void> {
    return this.#use(async (database) => {
      const transaction = database.transaction(STORE, "readwrite", { durability: isStrict ? "strict" : "relaxed" });
      const { store } = transaction;
      const requests = entries.map(([name, value]) =>
        value === undefined ? store.delete(name) : store.put(value, name),
      );
      // Without an explicit commit, the browser waits for the page to handle each result, which a closing page never
      // does.
      transaction.commit();
      await Promise.all([transaction.done, ...requests]);
    });
  }

  announce(entries: readonly DeviceEntry[]): void {
    this.#channel?.postMessage(entries);
  }

  close(): void {
    this.#isClosed = true;
    this.#channel?.close();
    this.#channel = undefined;
    this.#disconnect();
  }

  /** If the database is open, starts `work` in the same task. A page that is unloading depends on this. */
  async #use<Result>(work: (database: IDBPDatabase) => Promise<Result>): Promise<Result> {
    try {
      return await work(this.#database ?? (await this.#connect()));
    } catch (error) {
      if (this.#isClosed) throw error;
      // A phone may have closed the connection while it was locked.
      this.#disconnect();
      return work(await this.#connect());
    }
  }

  async #connect(): Promise<IDBPDatabase> {
    if (this.#isClosed) throw new Error("the database is closed");
    const opening = (this.#opening ??= openDB(this.#name, 1, {
      upgrade: (fresh) => void fresh.createObjectStore(STORE),
      blocking: (_, newVersion) => {
        this.close();
        if (newVersion === null) this.#listener?.forgotten();
      },
    }));
    const database = await opening;
    if (this.#opening === opening) this.#database = database;
    return database;
  }

  #disconnect(): void {
    this.#database?.close();
    this.#opening?.then((database) => database.close()).catch(() => undefined);
    this.#opening = this.#database = undefined;
  }
}

/** Deletes the cache and the outbox. Open tabs close their connections; a frozen tab only delays the deletion. */
export async function forgetDevice(cluster: string, person?: string): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    deleteDB(nameOf(cluster, person), { blocked: () => resolve() }).then(resolve, reject);
  });
  await forgetBlobs(nameOf(cluster, person));
}
