/**
 * A node's disk in the browser. Each identity has one IndexedDB database that holds the identity, records, hints and
 * membership, so that they can only be lost together. Access it through a `Journal`, which knows the latest writes.
 *
 * States: new, open, then one of three final states: closed; displaced (another tab is upgrading or deleting the
 * database); wiped (the browser deleted the data). If the browser drops the connection, calls queue in order while the
 * database is reopened. Closing flushes.
 *
 * Limits: 1,024 concurrent calls. Opening times out after 10 s, a transaction after 30 s.
 */

import { openDB, unwrap, type DBSchema, type IDBPDatabase } from "idb";
import { StorageError } from "../../base/errors.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";
import { closedError } from "../driver/group-commit.ts";
import { DiskFullError } from "../driver/journal.ts";
import { STORE_NAMES } from "../driver/memory-storage.ts";
import {
  type BodySpan,
  type Durability,
  type NumberedRow,
  type PageWrite,
  type RowStorage,
  type ScanPage,
  type ScanRange,
  type StorageRead,
  type StorageWrite,
  type StoreName,
} from "../driver/ports.ts";
import { asError } from "../driver/request-errors.ts";
import { inTime, retried } from "./database-calls.ts";
import { IndexedRecords } from "./indexed-records.ts";
import { KeyFilter } from "./key-filter.ts";
import { type IndexedDatabase, KeyIndex, writeEntry } from "./key-index.ts";
import { ROW_STORES, SCHEMA_VERSION, type StoredCryptoKey, upgradeSchema } from "./node-database-upgrade.ts";
import { deadline, pageClock } from "./page-clock.ts";

/**
 * Journal entries (rows) are split into pieces, stored under `number * PIECES_MAX + piece`. Chromium moves a value of
 * 64 KiB or more into its own file, which is slow and can be lost independently of the database.
 */
const PIECE_BYTES = 64_000;
const PIECES_MAX = 65_536;
/**
 * The key of an empty entry that always sorts first in each store. In Chromium's LevelDB, a delete or scan reads on
 * until the first entry of the next store. Without a sentinel there, it has to skip every recently deleted entry.
 */
const SENTINEL = -1;
/**
 * Looking for a fence makes a small write over half as long again, so one look counts for this long. A tab that raises
 * a fence waits that out.
 */
const FENCE_LEASE_MS = 500;
const OPEN_TIMEOUT_MS = 10_000;
const TRANSACTION_TIMEOUT_MS = 30_000;
const CALLS_MAX = 1_024;
/** Entries in the first page of a scan, before the size of the values is known, and in the largest page. */
const SCAN_PAGE_FIRST = 8;
const SCAN_PAGE_MAX = 256;

/** The object stores of a node's database. The stores of the `Storage` port hold bytes under out-of-line keys. */
interface NodeSchema extends DBSchema, Record<StoreName, { key: string; value: Uint8Array }> {
  /**
   * Not accessible through the `Storage` port. `storeId` is a random id assigned when the database is created, `key`
   * (in hexadecimal) is the source of the node id, `keyIndex` is the progress of the key index, and `flush` is a dummy
   * value for flushes that have nothing else to write. For `node`, see `node-database-upgrade.ts`.
   */
  identity: { key: "storeId" | "key" | "keyIndex" | "flush" | "node"; value: string | StoredCryptoKey | null };
  journal: { key: number; value: Uint8Array };
  bodies: { key: number; value: Uint8Array };
  pages: { key: string; value: Uint8Array };
}
export type NodeDatabase = IDBPDatabase<NodeSchema>;

interface OpenNodeDatabaseOptions {
  /**
   * Called when another connection wants to upgrade or delete (`deleted`) the database. This connection has already
   * been closed, so that it does not block the other tab.
   */
  readonly onVersionChange?: (deleted: boolean) => void;
  readonly onTerminated?: () => void;
  /** If the database is missing, rejects with a {@link MissingDatabaseError} instead of creating it. */
  readonly mustExist?: boolean;
  /** Opens the database with the schema that it has. An upgrade would close it for the tab that holds its slot. */
  readonly keepsSchema?: boolean;
  readonly timeoutMs?: number | undefined;
}

export class MissingDatabaseError extends StorageError {
  override readonly name: string = "MissingDatabaseError";
  constructor(databaseName: string) {
    super(
      `The browser's database ${databaseName} no longer exists. ` +
        "This node's data and identity are lost; copies on other nodes are not affected. " +
        "Reload the page to start as a new node.",
    );
  }
}

/** A later release has upgraded the database, so this page is outdated. */
export class NewerDatabaseError extends StorageError {
  override readonly name: string = "NewerDatabaseError";
  constructor(what: string) {
    super(
      `The database was created by a newer version of this page (${what}). It was left unchanged. ` +
        "Reload the page to get that version.",
    );
  }
}

/** A database has the name of a node's, but was never one, so it has none of the cluster's data. */
export function foreignDatabase(databaseName: string): StorageError {
  const error = new StorageError(
    `The database ${databaseName} was not created by Tabring. It was left unchanged. ` +
      "Clear this site's data, or choose another cluster id.",
  );
  return Object.assign(error, { isForeign: true });
}

export const isForeign = (error: unknown): boolean => error instanceof StorageError && "isForeign" in error;

/**
 * Opens a node's database, and creates or upgrades its stores. Rejects with a `StorageError`, which is a
 * `NewerDatabaseError` if a later release has upgraded the database. Never waits indefinitely for another tab.
 */
export async function openNodeDatabase(
  databaseName: string,
  options: OpenNodeDatabaseOptions = {},
): Promise<{ database: NodeDatabase; storeId: string }> {
  const version = options.keepsSchema === true ? undefined : SCHEMA_VERSION;
  let missing = false;
  let stopTimer = (): void => {};
  let opening: Promise<NodeDatabase> | undefined;
  try {
    const database = await new Promise<NodeDatabase>((resolve, reject) => {
      opening = openDB<NodeSchema>(databaseName, version, {
        upgrade(_database, oldVersion, _newVersion, transaction) {
          // The open request reports an abort.
          transaction.done.catch(() => {});
          if (oldVersion === 0 && options.mustExist === true) {
            missing = true;
            transaction.abort();
            return;
          }
          upgradeSchema(unwrap(transaction), oldVersion);
        },
        blocked() {
          reject(
            new StorageError(
              `Another tab has an older version of the database ${databaseName} open. Nothing was changed. ` +
                "Close or reload the other tabs of this site, then reload this one.",
            ),
          );
        },
        blocking(_current, blockedVersion, event) {
          (event.target as IDBDatabase).close();
          options.onVersionChange?.(blockedVersion === null);
        },
        terminated() {
          options.onTerminated?.();
        },
      });
      opening.then(resolve, reject);
      // An open request queued behind a blocked deletion gets no `blocked` event, so it needs a timeout.
      stopTimer = deadline(pageClock, options.timeoutMs ?? OPEN_TIMEOUT_MS, () => {
        reject(
          new StorageError(
            `The database ${databaseName} could not be opened in time: another tab is deleting or blocking it. ` +
              "Nothing was changed. Close the other tabs of this site, then reload this one.",
          ),
        );
      });
    });
    if (database.version > SCHEMA_VERSION) throw new NewerDatabaseError(`opening the database ${databaseName}`);
    const storeId = database.objectStoreNames.contains("identity") && (await database.get("identity", "storeId"));
    if (typeof storeId !== "string") throw foreignDatabase(databaseName);
    return { database, storeId };
  } catch (error) {
    // The database may still open later, and must be closed then.
    void opening?.then(
      (late) => late.close(),
      () => {},
    );
    throw missing
      ? new MissingDatabaseError(databaseName)
      : storageErrorOf(error, `opening the database ${databaseName}`);
  } finally {
    stopTimer();
  }
}

export function storageErrorOf(error: unknown, what: string): StorageError {
  if (error instanceof StorageError) return error;
  const { name, message } = asError(error);
  if (name === "QuotaExceededError")
    return new DiskFullError(
      `This site's storage quota was exceeded while ${what}. ` +
        "It is not known whether the write was stored; earlier acknowledged writes are safe, and reads still work. " +
        "Free disk space, clear this site's other data, or grant it persistent storage.",
    );
  if (name === "VersionError") return new NewerDatabaseError(what);
  const failure = new StorageError(
    `The browser's database failed while ${what} (${name}: ${message}). ` +
      "It is not known whether a write was stored; earlier acknowledged writes are safe. " +
      "If this continues, reload the page.",
  );
  return Object.assign(failure, { cause: error });
}

/**
 * Resolves when the transaction completes. A read-only transaction may pass its `last` request to resolve when that
 * request succeeds, since requests succeed in order. Rejects with the reason if the transaction aborts.
 */
function completed(transaction: IDBTransaction, last?: IDBRequest): Promise<unknown> {
  return new Promise((resolve, reject) => {
    if (last === undefined) transaction.oncomplete = resolve;
    else last.onsuccess = resolve;
    transaction.onabort = () =>
      reject(transaction.error ?? new DOMException("The transaction was aborted.", "AbortError"));
  });
}

async function resultsOf<Results extends unknown[]>(
  transaction: IDBTransaction,
  requests: readonly IDBRequest[],
): Promise<Results> {
  await completed(transaction, requests.at(-1));
  return requests.map((request): unknown => request.result) as Results;
}

/** Resolves once all writes of the storages with these fences fail. It lifts all other fences. */
export async function raiseFences(databaseName: string, fences: readonly number[]): Promise<void> {
  const { database } = await openNodeDatabase(databaseName, { mustExist: true, keepsSchema: true });
  try {
    const stores = [...database.objectStoreNames];
    const transaction = unwrap(database).transaction(stores, "readwrite");
    for (const store of stores.map((name) => transaction.objectStore(name))) {
      store.delete(IDBKeyRange.upperBound(SENTINEL, true));
      for (const fence of fences) store.put(0, fence);
    }
    transaction.commit();
    await inTime(completed(transaction), OPEN_TIMEOUT_MS);
    await new Promise<void>((resolve) => pageClock.after(FENCE_LEASE_MS, resolve));
  } catch (error) {
    throw storageErrorOf(error, `taking over the database ${databaseName} from a frozen tab`);
  } finally {
    database.close();
  }
}

/** Returns a key that sorts before all entries and the sentinel, so that no scan meets it. */
export function newFence(): number {
  return SENTINEL - 1 - crypto.getRandomValues(new Uint32Array(1))[0]!;
}

function storesOf(items: readonly StorageRead[]): StoreName[] {
  return STORE_NAMES.filter((name) => items.some(({ store }) => store === name));
}

export function rowRange(first: number, last: number): IDBKeyRange {
  return IDBKeyRange.bound(first * PIECES_MAX, (last + 1) * PIECES_MAX - 1);
}

export function rowsOf(keys: readonly number[], pieces: readonly Uint8Array[]): NumberedRow[] {
  const numbers = keys.map((key) => Math.floor(key / PIECES_MAX));
  const rows: NumberedRow[] = [];
  let start = 0;
  for (const [i, number] of numbers.entries())
    if (number !== numbers[i + 1]) rows.push([number, joined(pieces.slice(start, (start = i + 1)))]);
  return rows;
}

/** The pieces that a span overlaps, with each piece's offset relative to the start of the span. */
function piecesOf({ number, at, length }: BodySpan): { key: number; from: number }[] {
  const pieces = [];
  for (let piece = Math.floor(at / PIECE_BYTES); piece * PIECE_BYTES < at + length; piece++)
    pieces.push({ key: number * PIECES_MAX + piece, from: piece * PIECE_BYTES - at });
  return pieces;
}

function joined(pieces: readonly Uint8Array[]): Uint8Array {
  if (pieces.length === 1) return pieces[0]!;
  const row = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const piece of pieces) {
    row.set(piece, at);
    at += piece.length;
  }
  return row;
}

/** Errors after which the connection may be dead or the database gone. */
function isConnectionTrouble(error: unknown): boolean {
  return error instanceof DOMException && ["AbortError", "InvalidStateError", "UnknownError"].includes(error.name);
}

/** Copies `value` if it is a view of a larger buffer, because IndexedDB stores the whole underlying buffer. */
function withOwnBuffer(value: Uint8Array): Uint8Array {
  return value.buffer instanceof ArrayBuffer && value.buffer.byteLength === value.byteLength
    ? value
    : new Uint8Array(value);
}

/** Why the storage closed: another tab is upgrading or deleting the database. */
export type ClosedReason = "upgraded" | "deleted";

export interface IndexedDbStorageOptions {
  readonly databaseName: string;
  /**
   * The store id that `claimIdentity` read. The storage refuses a database with any other id. Defaults to the id found
   * on first open.
   */
  readonly storeId?: string;
  /** Called when another tab upgrades or deletes the database. All further calls are rejected. */
  readonly onClosed?: (reason: ClosedReason) => void;
  /** Called when the browser has deleted the data, including this identity. All further calls are rejected. */
  readonly onWiped?: () => void;
  readonly openTimeoutMs?: number;
  readonly transactionTimeoutMs?: number;
  /** Makes every write fail once another tab has taken over the slot; see `slot-takeover.ts`. */
  readonly fence?: number | undefined;
  /** For a database whose slot another tab holds: neither creates nor upgrades it, and rejects every write. */
  readonly isReadOnly?: boolean;
}

interface Scope {
  readonly stores: readonly (StoreName | "identity" | "pages" | (typeof ROW_STORES)[number])[];
  readonly mode: "readonly" | "readwrite";
  readonly durability?: Durability;
}
/** The work of one transaction. It uses raw IndexedDB requests, because idb adds a proxy and a promise to each. */
type Body<Result> = (transaction: IDBTransaction) => Promise<Result>;

/** The number of background attempts to reopen the database when no call is waiting, and their interval. */
const REOPEN_TRIES_MAX = 20;
const REOPEN_AGAIN_MS = 250;

export class IndexedDbStorage implements RowStorage {
  readonly #options: IndexedDbStorageOptions;
  #storeId: string | undefined;
  #slicesPerSecond = (): number => Infinity;
  #state: "new" | "open" | "refusing" | "closed" = "new";
  /** The error that calls are rejected with while the storage is not open. */
  #refusal: StorageError = new StorageError("The storage is not open yet. Nothing was written. Wait for open().");
  #database: NodeDatabase | undefined;
  #reopening = false;
  #reopenTries = 0;
  #hasSentinels = false;
  #isFlushed = true;
  /** The start of the last write that has found no fence. */
  #unfencedAt = { now: -Infinity, wall: -Infinity };
  /** Calls that wait until the database is open again, in order. */
  readonly #waiting: { readonly go: (database: NodeDatabase) => void; readonly refuse: (error: unknown) => void }[] =
    [];
  /** Running transactions, each with its connection and the function that rejects its call. */
  readonly #started = new Map<IDBTransaction, [NodeDatabase, reject: (error: unknown) => void]>();
  readonly #inFlight = new Set<Promise<unknown>>();
  /** The filter stays accurate because this tab holds the database's lock, so no other tab writes records. */
  readonly #records = new KeyFilter((after, count) =>
    this.#perform("reading", { stores: ["records"], mode: "readonly" }, async (transaction) => {
      const request = transaction.objectStore("records").getAllKeys(IDBKeyRange.lowerBound(after, true), count);
      return (await resultsOf<[string[]]>(transaction, [request]))[0];
    }),
  );
  #index: KeyIndex | undefined;
  readonly #indexed = new IndexedRecords();

  constructor(options: IndexedDbStorageOptions) {
    this.#options = options;
    this.#storeId = options.storeId;
  }

  async open(slicesPerSecond = this.#slicesPerSecond): Promise<void> {
    // A tab reads from its storage before it has a node, which then opens the storage again.
    this.#slicesPerSecond = slicesPerSecond;
    if (this.#state === "open") return;
    if (this.#state === "new") await retried(() => this.#connect());
    // The storage may have been closed while it opened.
    if (this.#database === undefined) throw this.#refusal;
    this.#state = "open";
    this.#index = this.#keyIndex();
    try {
      await this.#index.open(() => this.#slicesPerSecond());
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  async listKeys(range: KeyRange): Promise<readonly string[] | undefined> {
    if (this.#state !== "open") throw this.#refusal;
    return this.#index?.list(range);
  }

  #keyIndex(): KeyIndex {
    const database: IndexedDatabase = {
      read: <Result>(store: Scope["stores"][number], ask: (source: IDBObjectStore) => IDBRequest) =>
        this.#perform("reading", { stores: [store], mode: "readonly" }, async (transaction) => {
          return (await resultsOf<[Result]>(transaction, [ask(transaction.objectStore(store))]))[0];
        }),
      write: (store, change) =>
        this.#perform("writing", { stores: [store], mode: "readwrite", durability: "relaxed" }, async (transaction) => {
          try {
            change(transaction.objectStore(store));
          } catch (error) {
            transaction.abort();
            throw error;
          }
          transaction.commit();
          await completed(transaction);
        }),
      lastKeys: (range, count) =>
        this.#perform("reading", { stores: ["meta"], mode: "readonly" }, async (transaction) => {
          const keys: IDBValidKey[] = [];
          const request = transaction.objectStore("meta").openKeyCursor(range, "prev");
          request.onsuccess = () => {
            if (request.result !== null && keys.push(request.result.key) < count) request.result.continue();
          };
          await completed(transaction);
          return keys;
        }),
    };
    return new KeyIndex(database);
  }

  async read(reads: readonly StorageRead[]): Promise<(Uint8Array | undefined)[]> {
    if (this.#state !== "open") throw this.#refusal;
    const needed = reads.filter(({ store, key }) => store !== "records" || !this.#records.lacks(key));
    if (needed.length === 0) return reads.map(() => undefined);
    const learn = this.#indexed.learner();
    const values = await this.#perform("reading", { stores: storesOf(needed), mode: "readonly" }, (transaction) =>
      resultsOf<(Uint8Array | undefined)[]>(
        transaction,
        needed.map(({ store, key }) => transaction.objectStore(store).get(key)),
      ),
    );
    for (const value of values) if (value === undefined) this.#records.onMiss();
    learn(needed.filter((_, i) => values[i] !== undefined));
    let next = 0;
    return reads.map((read) => (read === needed[next] ? values[next++] : undefined));
  }

  /** Every commit spans all stores of the port, so that the browser runs commits in the order of the calls. */
  commit(writes: readonly StorageWrite[], durability: Durability, pages?: readonly PageWrite[]): Promise<void> {
    return this.#write(pages ? [...STORE_NAMES, "pages"] : STORE_NAMES, writes, durability, undefined, pages);
  }

  listPages(): Promise<string[]> {
    return this.#perform("reading", { stores: ["pages"], mode: "readonly" }, async (transaction) => {
      const request = transaction.objectStore("pages").getAllKeys(IDBKeyRange.lowerBound(""));
      return (await resultsOf<[string[]]>(transaction, [request]))[0];
    });
  }

  readPages(name?: string): Promise<[string, Uint8Array][]> {
    return this.#perform("reading", { stores: ["pages"], mode: "readonly" }, async (transaction) => {
      const [source, range] = [transaction.objectStore("pages"), name ?? IDBKeyRange.lowerBound("")];
      const requests = [source.getAllKeys(range), source.getAll(range)];
      const [keys, pages] = await resultsOf<[string[], Uint8Array[]]>(transaction, requests);
      return keys.map((key, i): [string, Uint8Array] => [key, pages[i]!]);
    });
  }

  /** Spans only the stores that it writes, so that it neither waits for nor blocks reads and checkpoints. */
  append(writes: readonly StorageWrite[], durability: Durability, row?: NumberedRow): Promise<void> {
    const rowStores = row?.[2] === undefined ? (["journal"] as const) : ROW_STORES;
    const stores = storesOf(writes);
    return this.#write(
      [...rowStores, ...stores, ...(stores.includes("records") ? (["meta"] as const) : [])],
      writes,
      durability,
      row,
    );
  }

  readRows(first: number, last: number): Promise<NumberedRow[]> {
    return this.#perform("reading", { stores: ["journal"], mode: "readonly" }, async (transaction) => {
      const source = transaction.objectStore("journal");
      const range = rowRange(first, last);
      const [keys, pieces] = await resultsOf<[number[], Uint8Array[]]>(transaction, [
        source.getAllKeys(range),
        source.getAll(range),
      ]);
      return rowsOf(keys, pieces);
    });
  }

  readBodies(spans: readonly BodySpan[]): Promise<Uint8Array[]> {
    const keys = [...new Set(spans.flatMap((span) => piecesOf(span).map(({ key }) => key)))];
    return this.#perform("reading", { stores: ["bodies"], mode: "readonly" }, async (transaction) => {
      const requests = keys.map((key) => transaction.objectStore("bodies").get(key));
      const found = await resultsOf<(Uint8Array | undefined)[]>(transaction, requests);
      const pieces = new Map(keys.map((key, i) => [key, found[i]]));
      return spans.map((span) => {
        const value = new Uint8Array(span.length);
        for (const { key, from } of piecesOf(span))
          value.set(pieces.get(key)?.subarray(Math.max(0, -from), span.length - from) ?? [], Math.max(0, from));
        return value;
      });
    });
  }

  async removeRows(first: number, last: number): Promise<void> {
    const scope: Scope = { stores: ROW_STORES, mode: "readwrite", durability: "relaxed" };
    await this.#perform("writing", scope, (transaction) => {
      for (const store of ROW_STORES) transaction.objectStore(store).delete(rowRange(first, last));
      transaction.commit();
      return completed(transaction);
    });
    if (this.#hasSentinels) return;
    this.#hasSentinels = true;
    // Sentinels are only an optimization, so a failure on a full disk is ignored. They are not written during the
    // schema upgrade, where such a failure would keep the database from opening.
    const stores = [...STORE_NAMES, ...ROW_STORES, "pages" as const];
    await this.#perform("writing", { stores, mode: "readwrite" }, (transaction) => {
      for (const store of stores) transaction.objectStore(store).put(new Uint8Array(), SENTINEL);
      transaction.commit();
      return completed(transaction);
    }).catch(() => undefined);
  }

  #write(
    spanned: Scope["stores"],
    all: readonly StorageWrite[],
    durability: Durability,
    row?: NumberedRow,
    pages: readonly PageWrite[] = [],
  ): Promise<void> {
    for (const { store, key, value } of all) if (store === "records" && value !== null) this.#records.add(key);
    // Each record that enters a page deletes its row, which a new record has never had.
    const writes = all.filter(({ store, key }) => store !== "records" || !this.#records.lacks(key));
    const learn = this.#indexed.learner();
    const entries = this.#indexed.changedBy(writes);
    if (entries.some(({ value }) => value !== null)) this.#index?.onEntry();
    this.#isFlushed = durability === "strict";
    // Browsers do not flush for a transaction that changes nothing, and a removal may change nothing.
    const isBareFlush = durability === "strict" && row === undefined && writes.every(({ value }) => value === null);
    const stores = isBareFlush ? [...spanned, "identity" as const] : spanned;
    return this.#perform("writing", { stores, mode: "readwrite", durability }, async (transaction) => {
      try {
        if (isBareFlush) transaction.objectStore("identity").put(crypto.randomUUID(), "flush");
        for (const { store, key, value } of writes) {
          if (value === null) transaction.objectStore(store).delete(key);
          else transaction.objectStore(store).put(withOwnBuffer(value), key);
        }
        for (const [name, bytes] of pages)
          if (bytes === null) transaction.objectStore("pages").delete(name);
          else transaction.objectStore("pages").put(withOwnBuffer(bytes), name);
        for (const { key, value } of entries) writeEntry(transaction.objectStore("meta"), key, value !== null);
        const [number = 0, ...parts] = row ?? [];
        for (const [i, bytes] of parts.entries())
          for (let at = 0, key = number * PIECES_MAX; at < (bytes?.length ?? 0); at += PIECE_BYTES)
            transaction.objectStore(ROW_STORES[i]!).put(withOwnBuffer(bytes!.subarray(at, at + PIECE_BYTES)), key++);
        // Commits without waiting for the last request's event.
        transaction.commit();
      } catch (error) {
        transaction.abort();
        throw error;
      }
      await completed(transaction);
      learn(entries);
    });
  }

  async scan(store: StoreName, range: ScanRange): Promise<ScanPage> {
    // Small records are in pages, so most nodes have no rows, and an export or a copy scans every partition.
    // The filter of a read-only storage misses what the database's own tab writes.
    if (store !== "records" || this.#options.isReadOnly === true) return this.#scan(store, range);
    if (this.#state === "open" && this.#records.isEmpty) return { entries: [], done: true };
    const page = await this.#scan(store, range);
    if (page.entries.length === 0) this.#records.onMiss();
    return page;
  }

  #scan(store: StoreName, range: ScanRange): Promise<ScanPage> {
    return this.#perform("scanning", { stores: [store], mode: "readonly" }, async (transaction) => {
      const entries: [string, Uint8Array][] = [];
      if (range.after >= range.before) return { entries, done: true };
      const source = transaction.objectStore(store);
      const countMax = Math.max(1, range.countMax);
      let bytes = 0;
      let after = range.after;
      let page = Math.min(SCAN_PAGE_FIRST, countMax);
      for (;;) {
        const keyRange = IDBKeyRange.bound(after, range.before, true, true);
        // Fetch one extra key to learn whether more entries follow, without reading its value.
        const [keys, values] = await resultsOf<[string[], Uint8Array[]]>(transaction, [
          source.getAllKeys(keyRange, page + 1),
          source.getAll(keyRange, page),
        ]);
        for (const [i, value] of values.entries()) {
          if (entries.length > 0 && bytes + value.length > range.bytesMax) return { entries, done: false };
          entries.push([keys[i]!, value]);
          bytes += value.length;
        }
        if (keys.length === values.length) return { entries, done: true };
        if (entries.length >= countMax || bytes >= range.bytesMax) return { entries, done: false };
        after = keys[values.length - 1]!;
        // Size the next page to fill the remaining byte limit, assuming that the average value size stays the same.
        const fitting = Math.ceil((range.bytesMax - bytes) / Math.max(1, bytes / entries.length));
        page = Math.min(fitting, SCAN_PAGE_MAX, countMax - entries.length);
      }
    });
  }

  /**
   * Closes the storage when the browser is about to freeze the page. Writes are committed as soon as they start, so
   * they finish without the page. Reads are aborted: a pending read would block the next tab's writes, and the browser
   * would then discard this page.
   */
  abandon(): void {
    for (const [transaction] of this.#started)
      try {
        transaction.abort();
      } catch {
        // The transaction has already committed or ended.
      }
    void this.close();
  }

  async close(): Promise<void> {
    // The node may have a flush pending, and the timer that would trigger it has stopped.
    if (!this.#isFlushed) this.commit([], "strict").catch(() => undefined);
    this.#refuseFromNow("closed", closedError());
    await Promise.allSettled(this.#inFlight);
  }

  /**
   * Runs one call in one transaction and converts errors to `StorageError`. After a connection failure, a read is
   * retried once on a new connection. Writes are not retried, because a later write may already have been applied. Nor
   * are reads of journal payloads, which a later call may have removed.
   */
  #perform<Result>(what: string, scope: Scope, body: Body<Result>): Promise<Result> {
    if (this.#state !== "open") return Promise.reject(this.#refusal);
    if (this.#options.isReadOnly === true && scope.mode === "readwrite")
      return Promise.reject(new StorageError("This storage is open only for reading. Nothing was written."));
    if (this.#inFlight.size >= CALLS_MAX)
      return Promise.reject(
        new StorageError(
          `${CALLS_MAX} storage calls are already in flight. This call changed nothing. Retry when some have finished.`,
        ),
      );
    const outcome = this.#attempt(scope, body)
      .catch((error: unknown) => {
        const isOnce = scope.mode === "readwrite" || scope.stores.includes("bodies");
        if (isOnce || !isConnectionTrouble(error) || this.#state !== "open") throw error;
        return this.#attempt(scope, body);
      })
      .catch((error: unknown) => {
        // Chromium may count the rejected bytes against the quota, and reject even small writes, until some transaction
        // commits. A delete can always commit, so delete a key that does not exist. It is not awaited, so that results
        // keep their order.
        if (asError(error).name === "QuotaExceededError")
          this.#attempt({ stores: ["meta"], mode: "readwrite" }, (transaction) => {
            transaction.objectStore("meta").delete("no row");
            return completed(transaction);
          }).catch(() => undefined);
        throw storageErrorOf(error, what);
      });
    this.#inFlight.add(outcome);
    const settled = (): void => void this.#inFlight.delete(outcome);
    outcome.then(settled, settled);
    return outcome;
  }

  /**
   * Starts the transaction immediately, or queues the call if the connection is down. Creating a transaction on a dead
   * connection throws synchronously, so calls keep their order and a queued write is known not to have been applied.
   */
  #attempt<Result>({ stores, mode, durability }: Scope, body: Body<Result>): Promise<Result> {
    const start = (database: NodeDatabase): Promise<Result> => {
      const transaction = unwrap(database).transaction(stores, mode, durability === undefined ? {} : { durability });
      return new Promise<Result>((resolve, reject) => {
        this.#started.set(transaction, [database, reject]);
        const withinMs = this.#options.transactionTimeoutMs ?? TRANSACTION_TIMEOUT_MS;
        const stopTimer = deadline(pageClock, withinMs, () => this.#onConnectionLost(database));
        const settled = (): void => {
          stopTimer();
          this.#started.delete(transaction);
        };
        if (mode === "readwrite") this.#checkFence(transaction, stores[0]!);
        body(transaction)
          .finally(settled)
          .then(resolve, (error: unknown) => {
            if (isConnectionTrouble(error)) this.#dropConnection(database);
            reject(asError(error));
          });
      });
    };
    if (this.#database !== undefined) {
      try {
        return start(this.#database);
      } catch (error) {
        if (!isConnectionTrouble(error)) return Promise.reject(asError(error));
        this.#dropConnection(this.#database);
      }
    }
    return new Promise<Result>((resolve, reject) => {
      const go = (database: NodeDatabase): void => {
        try {
          start(database).then(resolve, reject);
        } catch (error) {
          reject(asError(error));
        }
      };
      this.#waiting.push({ go, refuse: reject });
      void this.#reopen();
    });
  }

  /** `add` aborts the transaction if the key exists. Unlike a read, it needs no reply before the commit. */
  #checkFence(transaction: IDBTransaction, name: string): void {
    const { fence } = this.#options;
    if (fence === undefined) return;
    // The monotonic clock may stop while a page is suspended, and the wall clock may be set back.
    const at = { now: pageClock.now(), wall: pageClock.wall() };
    if (Math.max(at.now - this.#unfencedAt.now, at.wall - this.#unfencedAt.wall) < FENCE_LEASE_MS) return;
    const store = transaction.objectStore(name);
    store.add(0, fence);
    store.delete(fence);
    transaction.addEventListener("complete", () => (this.#unfencedAt = at));
  }

  async #connect(): Promise<void> {
    const { databaseName, openTimeoutMs, isReadOnly = false } = this.#options;
    try {
      let mine: NodeDatabase | undefined = undefined;
      const { database, storeId } = await openNodeDatabase(databaseName, {
        mustExist: this.#storeId !== undefined || isReadOnly,
        keepsSchema: isReadOnly,
        onVersionChange: (deleted) => this.#displaced(deleted),
        onTerminated: () => this.#onConnectionLost(mine),
        timeoutMs: openTimeoutMs,
      });
      mine = database;
      // A different store id means that this node's data is gone. Under its old id the node would reuse dots, and
      // others would mistake its new writes for old ones (riak_kv issue 679). The host must start as a new node.
      const foreign = this.#storeId !== undefined && this.#storeId !== storeId;
      if (foreign || this.#ended) database.close();
      if (foreign) throw new MissingDatabaseError(databaseName);
      if (this.#ended) return;
      this.#storeId = storeId;
      this.#database = database;
    } catch (error) {
      if (error instanceof MissingDatabaseError && !this.#ended) {
        this.#refuseFromNow("refusing", error);
        this.#options.onWiped?.();
      }
      // The upgrade happened while this storage had no connection, so it got no `versionchange` event.
      if (error instanceof NewerDatabaseError && this.#state === "open") this.#displaced(false);
      throw error;
    }
  }

  /**
   * Reopens the database for all waiting calls. If that fails, they are rejected and the next call tries again.
   *
   * A few more attempts follow in the background: the first may have failed because a deletion was in progress, and a
   * wiped database must be detected even when there are no calls.
   */
  async #reopen(): Promise<void> {
    if (this.#reopening || this.#state !== "open" || this.#database !== undefined) return;
    this.#reopening = true;
    try {
      await this.#connect();
      // Start all waiting calls synchronously, so that no later call overtakes them.
      const database = this.#database;
      this.#reopenTries = 0;
      if (database !== undefined) for (const { go } of this.#waiting.splice(0)) go(database);
    } catch (error) {
      for (const { refuse } of this.#waiting.splice(0)) refuse(error);
      if (this.#reopenTries++ < REOPEN_TRIES_MAX) setTimeout(() => void this.#reopen(), REOPEN_AGAIN_MS);
    } finally {
      this.#reopening = false;
    }
  }

  /**
   * Handles a dead connection. When Chromium drops a connection, a transaction that was just starting may never
   * complete or abort. Every running call is therefore rejected here; whether its writes were applied is unknown.
   */
  #onConnectionLost(database: NodeDatabase | undefined): void {
    this.#dropConnection(database);
    for (const [transaction, [connection, reject]] of this.#started) {
      if (connection !== database) continue;
      this.#started.delete(transaction);
      reject(new DOMException("The connection to the database was lost.", "AbortError"));
    }
  }

  /** Closes a dead or suspect connection, and reopens immediately to check that the data still exists. */
  #dropConnection(database: NodeDatabase | undefined): void {
    if (database === undefined || this.#database !== database) return;
    database.close();
    this.#database = undefined;
    this.#indexed.forget();
    void this.#reopen();
  }

  get #ended(): boolean {
    return this.#state === "refusing" || this.#state === "closed";
  }

  #displaced(deleted: boolean): void {
    if (this.#ended) return;
    this.#refuseFromNow(
      "refusing",
      new StorageError(
        deleted
          ? "Another tab is deleting this node's database, so it was closed. The copies on other nodes are safe. " +
              "Reload the page to start as a new node."
          : "Another tab with a newer version of this page is upgrading the database, so it was closed. " +
              "Acknowledged writes are safe. Reload this page.",
      ),
    );
    this.#options.onClosed?.(deleted ? "deleted" : "upgraded");
  }

  #refuseFromNow(state: "refusing" | "closed", refusal: StorageError): void {
    if (this.#state === "closed") return;
    this.#state = state;
    this.#refusal = refusal;
    this.#index?.close();
    for (const { refuse } of this.#waiting.splice(0)) refuse(refusal);
    // Running transactions still complete.
    this.#database?.close();
    this.#database = undefined;
  }
}
