/**
 * The code that runs in the worker thread of a `Database`: one SQLite connection and all SQL.
 *
 * The thread is started from the source text of `serveDatabase`, so that it needs no file of its own and starts in the
 * same way from TypeScript, from the package and from a bundle. The function must therefore use nothing else of this
 * module, and import nothing but types.
 *
 * SQLite does not notice a flipped bit in a row, and a damaged index or page can hide rows. So each row has a checksum
 * of its key and value, and each transaction updates the `Totals` that all rows must add up to.
 *
 * Other connections may do anything that leaves those rows as they are, such as a checkpoint or a VACUUM.
 */

import type * as Fs from "node:fs";
import type * as Threads from "node:worker_threads";
import type * as Zlib from "node:zlib";
import type * as Sqlite from "@photostructure/sqlite";

/** A key begins with the digit of its store (`row-key.ts`). A null value removes the row. */
export type RowWrite = readonly [key: string, value: Uint8Array | null];
export type Row = readonly [key: string, value: Uint8Array];

/** Of one store. `sum` adds up the checksums of its rows, modulo 2^32. */
export interface Totals {
  rows: number;
  bytes: number;
  sum: number;
}

/** Stored as JSON in the row with the empty key. */
export interface DatabaseState {
  /** Counts the commits. */
  number: number;
  readonly totals: readonly Totals[];
}

/** A draft is not crash-safe, and becomes a database by being closed and flushed. */
export type Mode = "read" | "write" | "draft";

export interface ThreadOptions {
  readonly binding: string;
  readonly path: string;
  /** The path as a `file:` URL, with parameters. */
  readonly location: string;
  readonly mode: Mode;
  readonly firstNumber: number;
}

export interface Failure {
  readonly message: string;
  /** SQLite's extended result code, and the number of the system's error behind it. */
  readonly errcode?: number | undefined;
  readonly systemErrno?: number | undefined;
  readonly code?: string | undefined;
}

interface Purged {
  /** "busy": another connection is in the way. */
  readonly outcome: "done" | "more" | "busy";
  readonly fileBytes: number;
}

export interface Calls {
  open(): DatabaseState;
  read(keys: readonly string[]): (Uint8Array | undefined)[];
  scan(after: string, before: string, countMax: number, bytesMax: number): { rows: Row[]; done: boolean };
  list(from: string, before: string, reverse: boolean, countMax: number): string[];
  /** Like `list`, but returns whole rows, without their values if those are above a kilobyte. */
  listSmall(...range: Parameters<Calls["list"]>): [key: string, value: Uint8Array | undefined][];
  commit(writes: readonly RowWrite[]): { state: DatabaseState; fileBytes: number };
  /** Checks the next rows. Returns the digit of the store that it has reached, or undefined after the last row. */
  verify(countMax: number, bytesMax: number): number | undefined;
  /** Checks SQLite's own structures. It reads the whole file, and cannot be interrupted. */
  verifyPages(): void;
  /** Whether another connection has written to the database since the last such call. */
  wasShared(): boolean;
  /** Gives free pages back to the file system, and empties the write-ahead log. */
  purge(pagesMax: number): Purged;
  /**
   * Zeroes the unused middle of the b-tree pages in one stretch of the file. When SQLite rebuilds a page, it leaves old
   * copies of rows there, which `secure_delete` does not know of. "done": the stretch is beyond the end of the file.
   */
  wipe(stretch: number): "done" | "more" | "busy";
  close(): void;
}

export function serveDatabase(load: NodeJS.Require): void {
  const threads = load("node:worker_threads") as typeof Threads;
  const { closeSync, openSync, readSync, statSync, writeSync } = load("node:fs") as typeof Fs;
  const { crc32 } = load("node:zlib") as typeof Zlib;
  const { binding, path, location, mode, firstNumber } = threads.workerData as ThreadOptions;
  const { DatabaseSync } = load(binding) as typeof Sqlite;

  const FORMAT = 1;
  const BUSY_MS = 5_000;
  const [SQLITE_BUSY, SQLITE_FULL] = [5, 13];
  const PAGE_BYTES = 4_096;
  /** A page of the pointer map, and the pages that it describes in five bytes each. */
  const STRETCH_PAGES = 1 + Math.floor(PAGE_BYTES / 5);
  // The values are in a table with row ids, because a search of a WITHOUT ROWID table reads the large values it passes.
  // The index `names` has the records (store 2) by key, without the eight digits of their position on the ring.
  const SCHEMA = `PRAGMA page_size = ${PAGE_BYTES}; PRAGMA auto_vacuum = INCREMENTAL;
    PRAGMA user_version = ${FORMAT}; PRAGMA application_id = ${FORMAT};
    CREATE TABLE entries (sum INTEGER NOT NULL, key TEXT NOT NULL UNIQUE, value BLOB NOT NULL);
    CREATE INDEX names ON entries (substr(key, 10)) WHERE substr(key, 1, 1) = '2'`;
  const NAME = "substr(key, 10)";
  const NAMES = "entries INDEXED BY names WHERE substr(key, 1, 1) = '2'";
  // The index is named, so that the outdated statistics of somebody's ANALYZE cannot lead to a sort of all rows.
  const RANGE = "FROM entries AS entry INDEXED BY sqlite_autoindex_entries_1 WHERE key > ? AND key < ? ORDER BY key";
  type Stored = [sum: number, key: string, value: Uint8Array];

  let db: InstanceType<typeof DatabaseSync>;
  let state: DatabaseState;
  /** The check in progress: the last key that it has read, and the totals of the rows up to that key. */
  let check: { after: string; totals: readonly Totals[] } | undefined;
  /** The files and the write-ahead log's position after the last change by this connection. */
  let own: ReturnType<typeof files> & { position: string };
  /** SQLite's count of the changes by other connections, as of the last `checkState` and the last `wasShared`. */
  const dataVersions: { checked?: unknown; reported?: unknown } = {};
  /** For `pageAt`. It stays open, because closing any descriptor of a file drops the process's locks on it. */
  let descriptor: number | undefined;
  const statements = new Map<string, Sqlite.StatementSyncInstance>();

  function sql(text: string): Sqlite.StatementSyncInstance {
    let statement = statements.get(text);
    if (statement === undefined) {
      statements.set(text, (statement = db.prepare(text)));
      statement.setReturnArrays(true);
    }
    return statement;
  }
  const pragma = (text: string): unknown => (sql(`PRAGMA ${text}`).get() as unknown[])[0];
  const failure = (code: "CORRUPT" | "FOREIGN" | "FORMAT", message: string) => Object.assign(Error(message), { code });
  const isBusy = (error: unknown) => (((error as Failure).errcode ?? 0) & 0xff) === SQLITE_BUSY;
  const noTotals = (): Totals[] => Array.from({ length: 5 }, () => ({ rows: 0, bytes: 0, sum: 0 }));
  // Node's `crc32` forgets the initial value if the buffer is empty.
  const sumOf = (key: string, value: Uint8Array) => (value.length === 0 ? crc32(key) : crc32(value, crc32(key)));

  function verified([sum, key, value]: Stored): Uint8Array {
    if (typeof key === "string" && value instanceof Uint8Array && sumOf(key, value) === sum) return value;
    throw failure("CORRUPT", "a row does not match its checksum");
  }

  function get(key: string): Uint8Array | undefined {
    const row = sql("SELECT sum, key, value FROM entries WHERE key = ?").get(key) as Stored | undefined;
    return row && verified([row[0], key, row[2]]);
  }

  function named(columns: string, ...[from, before, reverse, countMax]: Parameters<Calls["list"]>): unknown[] {
    checkState();
    const order = `ORDER BY ${NAME} ${reverse ? "DESC" : "ASC"} LIMIT ?`;
    const select = sql(`SELECT ${columns} FROM ${NAMES} AND ${NAME} >= ? AND ${NAME} < ? ${order}`);
    return select.all(from, before, Math.min(countMax, 2 ** 31 - 1));
  }

  function count(totals: readonly Totals[], key: string, sign: 1 | -1, sum: number, length: number): void {
    const total = totals[Number(key[0])]!;
    total.rows += sign;
    total.bytes += sign * (2 * (key.length - 1) + length);
    total.sum = (total.sum + sign * sum) >>> 0;
  }

  function storedState(): DatabaseState {
    const bytes = get("");
    if (bytes === undefined) throw failure("CORRUPT", "the row with its totals is missing");
    return JSON.parse(Buffer.from(bytes).toString()) as DatabaseState;
  }

  /** Writes one row, and updates each of these totals. */
  function write([key, value]: RowWrite, totals: readonly (readonly Totals[])[]): void {
    const old = sql("SELECT rowid, sum, length(value) FROM entries WHERE key = ?").get(key) as number[] | undefined;
    if (old !== undefined) for (const each of totals) count(each, key, -1, old[1]!, old[2]!);
    if (value === null) return void (old && sql("DELETE FROM entries WHERE rowid = ?").run(old[0]));
    const sum = sumOf(key, value);
    for (const each of totals) count(each, key, 1, sum, value.length);
    if (old === undefined) sql("INSERT INTO entries VALUES (?, ?, ?)").run(sum, key, value);
    else sql("UPDATE entries SET sum = ?, value = ? WHERE rowid = ?").run(sum, value, old[0]);
  }

  function files() {
    const [main, wal] = [path, `${path}-wal`].map((name) => statSync(name, { throwIfNoEntry: false }));
    return { inodes: `${main?.ino} ${wal?.ino}`, bytes: main?.size ?? 0, at: main?.mtimeMs, walBytes: wal?.size ?? 0 };
  }

  /** Changes with every commit and checkpoint of any connection. */
  const position = () => JSON.stringify([pragma("data_version"), sql("PRAGMA wal_checkpoint(NOOP)").get()]);

  /** Notices a second server, which the folder's lock misses in another container, and the shell's `.restore`. */
  function checkState(always = false): void {
    if (mode !== "write") return;
    const version = pragma("data_version");
    if (version === dataVersions.checked && !always) return;
    if (JSON.stringify(storedState()) !== JSON.stringify(state))
      throw failure("FOREIGN", "was written by another program");
    dataVersions.checked = version;
  }

  /** Notices changes that bypassed SQLite, which would keep writing to a file that was deleted or overwritten. */
  function checkFiles(): void {
    const now = files();
    const replaced = () => failure("FOREIGN", "was deleted, replaced or written by another program");
    if (now.inodes !== own.inodes) throw replaced();
    if (now.bytes === own.bytes && now.at === own.at && now.walBytes >= own.walBytes) return;
    try {
      // Another connection's checkpoint explains the change. If it is still running, it holds the checkpoint lock.
      if (position() !== own.position || pragma("wal_checkpoint(PASSIVE)") !== 0) return;
      if (now.bytes !== own.bytes && now.bytes % 512 !== 0) throw replaced();
      // That checkpoint may also have been interrupted, or the file merely touched, so the rows decide.
      db.exec("PRAGMA shrink_memory");
      check = undefined;
      calls.verify(Infinity, Infinity);
    } catch (error) {
      throw isBusy(error) || (error as Failure).errcode === SQLITE_FULL ? error : replaced();
    }
  }

  /** Runs a change, and returns the size of the files. It waits for no lock, because that would hold up every read. */
  function change(run: () => void): number {
    checkFiles();
    db.exec("PRAGMA busy_timeout = 0");
    try {
      run();
    } finally {
      if (db.isTransaction) db.exec("ROLLBACK");
      db.exec(`PRAGMA busy_timeout = ${BUSY_MS}`);
      own = { position: position(), ...files(), inodes: own.inodes };
    }
    return own.bytes + own.walBytes;
  }

  /** Like `change`, for work that can be put off while another connection is writing. */
  function tidy(run: () => Purged["outcome"]): Purged {
    let outcome: Purged["outcome"] = "busy";
    try {
      change(() => (outcome = run()));
    } catch (error) {
      if (!isBusy(error)) throw error;
    }
    return { outcome, fileBytes: own.bytes + own.walBytes };
  }

  function pageAt(number: number): Buffer | undefined {
    const page = Buffer.allocUnsafe(PAGE_BYTES);
    descriptor ??= openSync(path, mode === "read" ? "r" : "r+");
    return readSync(descriptor, page, 0, PAGE_BYTES, (number - 1) * PAGE_BYTES) === PAGE_BYTES ? page : undefined;
  }

  /** See https://sqlite.org/fileformat.html#b_tree_pages. Returns whether the page had anything to wipe. */
  function wipePage(number: number): boolean {
    const page = pageAt(number);
    const headerBytes = { 2: 12, 5: 12, 10: 8, 13: 8 }[page?.[0] ?? 0];
    if (page === undefined || headerBytes === undefined) return false;
    const start = headerBytes + 2 * page.readUInt16BE(3);
    let end = Math.min(page.readUInt16BE(5), PAGE_BYTES);
    // The header may be corrupt, so stay clear of every cell.
    for (let at = headerBytes; at < start && start < end; at += 2) end = Math.min(end, page.readUInt16BE(at));
    const zeros = Buffer.alloc(Math.max(0, end - start));
    if (page.subarray(start, end).equals(zeros)) return false;
    writeSync(descriptor!, zeros, 0, zeros.length, (number - 1) * PAGE_BYTES + start);
    return true;
  }

  const calls: Calls = {
    open() {
      db = new DatabaseSync(location, { readOnly: mode === "read", timeout: BUSY_MS });
      db.exec("PRAGMA cache_size = -16384; PRAGMA cell_size_check = ON; PRAGMA secure_delete = ON");
      // A large statement would otherwise spill values into the system's temporary folder, which may be read-only.
      db.exec("PRAGMA temp_store = MEMORY");
      if (mode === "draft") {
        db.exec(`PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF; ${SCHEMA}`);
        state = { number: firstNumber, totals: noTotals() };
      } else {
        // A reader sees one moment for as long as it is open.
        if (mode === "read") db.exec("BEGIN");
        else db.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA fullfsync = ON");
        // The header has no checksum, so the format is stored twice.
        const format = pragma("user_version") as number;
        if (format > FORMAT && format === pragma("application_id"))
          throw failure("FORMAT", `has the format ${format}, which this version cannot read`);
        // With a higher write version, SQLite would read the file, and take the disk for read-only.
        if (mode === "read" && ![1, 2].includes(pageAt(1)?.[18] ?? 0))
          throw failure("CORRUPT", "its header is invalid");
        state = storedState();
      }
      if (mode !== "read") own = { position: position(), ...files() };
      calls.wasShared();
      return state;
    },

    read(keys) {
      if (db.isTransaction) return keys.map(get);
      // Outside a transaction, SQLite locks and unlocks the file for each statement.
      sql("BEGIN").run();
      try {
        checkState();
        return keys.map(get);
      } finally {
        if (db.isTransaction) sql("ROLLBACK").run();
      }
    },

    scan(after, before, countMax, bytesMax) {
      checkState();
      const rows: Row[] = [];
      let bytes = 0;
      for (const row of sql(`SELECT sum, key, value ${RANGE}`).iterate(after, before) as Iterable<Stored>) {
        bytes += verified(row).length;
        if (rows.length > 0 && (rows.length >= countMax || bytes > bytesMax)) return { rows, done: false };
        if (row[1] <= (rows.at(-1)?.[0] ?? after)) throw failure("CORRUPT", "its keys are out of order");
        rows.push([row[1], row[2]]);
      }
      return { rows, done: true };
    },

    list: (...range) => (named(NAME, ...range) as [string][]).map(([key]) => key),

    listSmall: (...range) =>
      (
        named("sum, key, iif(length(value) <= 1024, value, NULL)", ...range) as [number, string, Uint8Array | null][]
      ).map(([sum, key, value]) => [key, value === null ? undefined : verified([sum, key, value])]),

    commit(writes) {
      const copy = (totals: readonly Totals[]) => totals.map((total) => ({ ...total }));
      const next = { number: state.number + 1, totals: copy(state.totals) };
      const checked = check && { ...check, totals: copy(check.totals) };
      const fileBytes = change(() => {
        sql("BEGIN IMMEDIATE").run();
        checkState(true);
        for (const each of writes)
          write(each, checked && each[0] <= checked.after ? [next.totals, checked.totals] : [next.totals]);
        write(["", Buffer.from(JSON.stringify(next))], []);
        sql("COMMIT").run();
      });
      [state, check] = [next, checked];
      return { state, fileBytes };
    },

    verify(countMax, bytesMax) {
      checkState();
      check ??= { after: "", totals: noTotals() };
      const isListed = `substr(key, 1, 1) <> '2' OR
        EXISTS (SELECT 1 FROM ${NAMES} AND substr(key, 10) = substr(entry.key, 10))`;
      const rows = sql(`SELECT sum, key, value, ${isListed} ${RANGE}`).iterate(check.after, "9");
      for (const [sum, key, value, listed] of rows as Iterable<[...Stored, number]>) {
        bytesMax -= verified([sum, key, value]).length;
        if (listed !== 1 || key <= check.after) throw failure("CORRUPT", "an index does not match the rows");
        count(check.totals, key, 1, sum, value.length);
        check.after = key;
        if (--countMax <= 0 || bytesMax <= 0) break;
      }
      const reached = countMax > 0 && bytesMax > 0 ? undefined : Number(check.after[0]);
      if (JSON.stringify(check.totals.slice(0, reached)) !== JSON.stringify(state.totals.slice(0, reached)))
        throw failure("CORRUPT", "rows are missing or out of date");
      if (reached === undefined) check = undefined;
      return reached;
    },

    verifyPages() {
      const verdict = String(pragma("integrity_check(1)"));
      if (verdict !== "ok") throw failure("CORRUPT", verdict.split("\n").at(-1)!);
    },

    wasShared() {
      const before = dataVersions.reported;
      dataVersions.reported = pragma("data_version");
      return dataVersions.reported !== before;
    },

    purge(pagesMax) {
      return tidy(() => {
        if (pagesMax === 0 || pragma("freelist_count") === 0 || pragma("auto_vacuum") === 0)
          return pragma("wal_checkpoint(TRUNCATE)") === 0 ? "done" : "busy";
        db.exec(`PRAGMA incremental_vacuum(${pagesMax})`);
        return "more";
      });
    },

    wipe(stretch) {
      if (calls.purge(0).outcome === "busy") return "busy";
      let hasWiped = false;
      const { outcome } = tidy(() => {
        // The file is up to date only while the write-ahead log is empty, and the write lock keeps it empty.
        sql("BEGIN IMMEDIATE").run();
        if (files().walBytes > 0) return "busy";
        // A VACUUM can change these settings, and with them the layout of the file.
        if (pragma("auto_vacuum") === 0 || pragma("page_size") !== PAGE_BYTES) return "done";
        const first = 2 + stretch * STRETCH_PAGES;
        const map = pageAt(first);
        if (map === undefined) return "done";
        // The types 1 and 5 are the root and the other pages of a b-tree.
        for (let i = 1; i < STRETCH_PAGES; i++)
          if ([1, 5].includes(map[5 * (i - 1)]!) && wipePage(first + i)) hasWiped = true;
        return "more";
      });
      // SQLite would write its cached copies back.
      if (hasWiped) db.exec("PRAGMA shrink_memory");
      return outcome;
    },

    close() {
      if (mode === "draft") db.exec("PRAGMA journal_mode = WAL");
      db.close();
      if (descriptor !== undefined) closeSync(descriptor);
    },
  };

  threads.parentPort!.on("message", ([name, ...parameters]: [keyof Calls, ...unknown[]]) => {
    try {
      threads.parentPort!.postMessage([(calls[name] as (...given: unknown[]) => unknown)(...parameters)]);
    } catch (error) {
      const { message, errcode, systemErrno, code } = error as Failure;
      threads.parentPort!.postMessage([undefined, { message, errcode, systemErrno, code }]);
    }
  });
}
