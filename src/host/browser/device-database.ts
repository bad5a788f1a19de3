/**
 * Stores a cluster's offline cache and outbox in the IndexedDB database `tabring/<cluster>/device`, which all tabs of
 * the browser share. It needs no Web Lock, so it also works on pages served over plain HTTP. Each guest has its
 * own database, `tabring/<cluster>/device/<person>`.
 *
 * Open tabs of 0.6.0 save their unsent writes here too. An upgrade would take the database from them, so its version
 * and the format of its outbox are those of that release.
 *
 * A page can lose IndexedDB for good, as in Safari after its network process has ended. The database counts as lost
 * while it does not answer, or a new connection rejects even an empty write. It is then checked every few seconds.
 */

import { type IDBPDatabase, unwrap } from "idb";
import {
  BLOB,
  type DeviceDisk,
  type DeviceEntry,
  type DeviceListener,
  type Handover,
  LostDatabaseError,
  UNLISTED,
} from "../driver/device-disk.ts";
import { TRANSACTION_MS, deleteDatabase, inTime, isBlocked, openInTime, retried } from "./database-calls.ts";
import { blobNames, forgetBlobs, readBlob, writeBlob } from "./device-blobs.ts";
import { pageClock } from "./page-clock.ts";
import { tabHandover } from "./tab-handover.ts";

const STORE = "values";
/** The time that a slow disk may take for each entry, on top of TRANSACTION_MS. */
const ENTRY_MS = 250;
const CHECK_MS = 3_000;
/** How long a call waits for a lost database to work again. */
const WHILE_LOST_MS = 500;

type Work<Result> = (database: IDBPDatabase) => Promise<Result>;

const messageOf = (error: Error): string => (error instanceof LostDatabaseError ? error.message : String(error));
export const deviceName = (cluster: string, person?: string): string =>
  `tabring/${cluster}/device${person ? `/${person}` : ""}`;

export class DeviceDatabase implements DeviceDisk {
  readonly handover: Handover;
  readonly #name: string;
  #listener: DeviceListener | undefined;
  #channel: BroadcastChannel | undefined;
  #opening: Promise<IDBPDatabase> | undefined;
  #database: IDBPDatabase | undefined;
  #isClosed = false;
  #hasOpened = false;
  /** Whether a read has succeeded. Until then, the store does not know its cache and its outbox. */
  #hasRead = false;
  #entriesInFlight = 0;
  /** The error that has shown the database to be lost. */
  #loss: string | undefined;
  #checking: Promise<void> | undefined;
  #cancelCheck: (() => void) | undefined;

  constructor(cluster: string, person?: string) {
    this.#name = deviceName(cluster, person);
    this.handover = tabHandover(this.#name, STORE, (work) => this.#attempt(work, 1));
  }

  open(listener: DeviceListener): void {
    this.#isClosed = this.#hasOpened = this.#hasRead = false;
    this.#loss = undefined;
    this.#listener = listener;
    this.#channel = new BroadcastChannel(this.#name);
    this.#channel.onmessage = ({ data }: MessageEvent<readonly DeviceEntry[]>) => listener.changed(data);
  }

  read(prefix: string, isNamesOnly = false): Promise<DeviceEntry[]> {
    if (prefix.endsWith(BLOB)) return readBlob(this.#name, prefix).then((blob) => (blob ? [[prefix, blob]] : []));
    const end = `${prefix}\uffff\uffff`;
    const listing = this.#use(async (database) => {
      const transaction = database.transaction(STORE);
      const range = IDBKeyRange.bound(prefix, end);
      const naming = transaction.store.getAllKeys(range) as Promise<string[]>;
      const reading = isNamesOnly ? undefined : transaction.store.getAll(range);
      // At a reload, Chromium aborts a read that is not committed, and the page's last writes, which wait behind it.
      transaction.commit();
      const [names, values] = await Promise.all([naming, reading, transaction.done]);
      this.#hasRead = true;
      return names.map((name, at): DeviceEntry => [name, values ? values[at] : null]);
    });
    if (!isNamesOnly || !prefix.startsWith(UNLISTED)) return listing;
    return Promise.all([listing, blobNames(this.#name)]).then(([entries, blobs]) => [
      ...entries,
      ...blobs.flatMap((name): DeviceEntry[] => (name >= prefix && name <= end ? [[name, null]] : [])),
    ]);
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
      // A failed request aborts the transaction, so an import need not pay for a promise and two listeners per entry.
      const store = unwrap(transaction.store);
      for (const [name, value] of entries)
        if (value === undefined) store.delete(name);
        else store.put(value, name);
      // Without an explicit commit, the browser waits for the page to handle each result, which a closing page never
      // does.
      transaction.commit();
      await transaction.done;
    }, entries.length);
  }

  announce(entries: readonly DeviceEntry[]): void {
    this.#channel?.postMessage(entries);
  }

  close(): void {
    this.#isClosed = true;
    this.#channel?.close();
    this.#channel = undefined;
    this.#cancelCheck?.();
    this.#disconnect();
  }

  /** If the database is open, starts `work` in the same task. A page that is unloading depends on this. */
  async #use<Result>(work: Work<Result>, entries = 0): Promise<Result> {
    // Online calls use the disk too, so a database that hangs must not hold each of them up.
    if (this.#loss !== undefined) await inTime(this.#check(), WHILE_LOST_MS).catch(() => undefined);
    if (this.#loss !== undefined) throw new LostDatabaseError(this.#loss);
    const first = this.#attempt(work, entries);
    const opening = this.#opening;
    const isFirstRead = entries === 0 && !this.#hasRead;
    try {
      return await first.catch((error: unknown) => {
        if (this.#isClosed || error instanceof LostDatabaseError) throw error;
        // A phone may have closed the connection while it was locked. Another call may have replaced it already.
        if (this.#opening === opening) this.#disconnect();
        // Only reads are repeated further, because writes have to keep their order.
        return isFirstRead ? retried(() => this.#attempt(work, 0)) : this.#attempt(work, entries);
      });
    } catch (error) {
      // The loss makes the store say why it looks empty, and read again once the database works.
      const isUnread = isFirstRead && !isBlocked(error) && (error as Error).name !== "QuotaExceededError";
      if (error instanceof LostDatabaseError || isUnread) this.#setLoss(messageOf(error as Error));
      else if (!this.#isClosed) await this.#check();
      throw error instanceof LostDatabaseError || this.#loss === undefined ? error : new LostDatabaseError(this.#loss);
    }
  }

  async #attempt<Result>(work: Work<Result>, entries: number): Promise<Result> {
    const working = work(this.#database ?? (await this.#connect()));
    // A transaction reports no progress, so only the amount of work can tell a slow disk from a stuck one.
    const withinMs = TRANSACTION_MS + (this.#entriesInFlight += entries) * ENTRY_MS;
    return inTime(working, withinMs, entries > 0).finally(() => (this.#entriesInFlight -= entries));
  }

  /** Finds out whether the database is lost, with a write that even a full disk accepts. Never rejects. */
  #check(): Promise<void> {
    return (this.#checking ??= this.#attempt((database) => database.delete(STORE, ""), 0)
      .then(
        () => this.#setLoss(undefined),
        (error: unknown) => {
          const { name } = error as Error;
          // A browser that blocks storage has never opened the database, and a reload would not change that.
          const isBroken =
            this.#hasOpened || name === "UnknownError" || name === "VersionError" || error instanceof LostDatabaseError;
          this.#setLoss(isBroken && name !== "QuotaExceededError" ? messageOf(error as Error) : undefined);
        },
      )
      .finally(() => (this.#checking = undefined)));
  }

  #setLoss(loss: string | undefined): void {
    if (this.#isClosed) return;
    const hasChanged = (loss === undefined) !== (this.#loss === undefined);
    this.#loss = loss;
    if (loss !== undefined) this.#checkLater();
    if (hasChanged) this.#listener?.lost?.(loss !== undefined);
  }

  /** Gives up the connection, and tries a new one even if the page makes no call. */
  #checkLater(): void {
    this.#disconnect();
    this.#cancelCheck?.();
    this.#cancelCheck = pageClock.after(CHECK_MS, () => void this.#check());
  }

  async #connect(): Promise<IDBPDatabase> {
    if (this.#isClosed) throw new Error("the database is closed");
    const opening: Promise<IDBPDatabase> = (this.#opening ??= openInTime(this.#name, {
      upgrade: (fresh, _from, _to, transaction) => {
        if (!this.#hasOpened) return void fresh.createObjectStore(STORE);
        // The site's data was cleared. A later visit would not find new entries, because the guest's key is gone too.
        transaction.done.catch(() => undefined);
        transaction.abort();
        this.#onDeleted();
      },
      // After an upgrade by a newer page, reopening fails, and the database counts as lost.
      blocking: (_, newVersion) => {
        if (newVersion === null) return this.#onDeleted();
        this.#checkLater();
        this.#listener?.outdated?.();
      },
      terminated: () => this.#opening === opening && this.#checkLater(),
    }));
    const database = await opening.catch((error: unknown) => {
      if (this.#opening === opening) this.#opening = undefined;
      if ((error as Error).name === "VersionError") this.#listener?.outdated?.();
      throw error;
    });
    this.#hasOpened = true;
    if (this.#opening === opening) this.#database = database;
    return database;
  }

  #onDeleted(): void {
    this.#loss = "the database was deleted";
    this.close();
    this.#listener?.forgotten();
  }

  #disconnect(): void {
    this.#database?.close();
    this.#opening?.then((database) => database.close()).catch(() => undefined);
    this.#opening = this.#database = undefined;
  }
}

/** Deletes the cache and the outbox. */
export async function forgetDevice(cluster: string, person?: string): Promise<void> {
  await deleteDatabase(deviceName(cluster, person));
  await forgetBlobs(deviceName(cluster, person));
}
