/**
 * One connection to a SQLite file. SQLite's calls block, so they run in a worker thread (`database-thread.ts`), in the
 * order in which they were made. Locks, limits and repairs are the caller's business.
 *
 * A failure has a `code` like an error of `node:fs`, or CORRUPT, FORMAT (a later release wrote the file), FOREIGN
 * (another program changed its rows) or LOCKED (another connection holds a lock).
 *
 * The binding is not `node:sqlite`, whose errors lack the system's error number. That number tells an exhausted quota,
 * after which the server goes on, from a failing disk.
 */

import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { constants } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { Worker } from "node:worker_threads";
import { StorageError } from "../../base/errors.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";
import type { ScanPage, ScanRange, Storage, StorageRead, StorageWrite, StoreName } from "../../host/driver/ports.ts";
import { type Calls, type DatabaseState, type Failure, type Mode, type ThreadOptions } from "./database-thread.ts";
import { serveDatabase } from "./database-thread.ts";
import { DeletedRuns, type Listed } from "./deleted-runs.ts";
import { createPrivate, hasCode, messageOf } from "./private-files.ts";
import { STORES, decodeKey, encodeKey, rowKeyOf } from "./row-key.ts";

const BINDING = "@photostructure/sqlite";
/** Requests wait for one step of a check or a purge, so a step takes a few milliseconds. */
const STEP = { rows: 512, bytes: 2 * 1_048_576, pages: 512 };
const PAGE = { countMax: 4_096, bytesMax: 8 * 1_048_576 };
/**
 * How long a commit waits for another connection's write lock, and how often it tries to take that lock. The wait is
 * reported sooner, because callers time out before it ends.
 */
const LOCK = { waitMs: 10_000, reportMs: 2_000, retryMs: 5 };

export type Readable = Pick<Storage, "read" | "scan">;

export class Database {
  readonly deletedRuns = new DeletedRuns((range) => this.listSmall(range));
  readonly #worker: Worker;
  readonly #waiting: { resolve(result: unknown): void; reject(error: Error): void }[] = [];
  #ended: Error | undefined;
  #state!: DatabaseState;
  /** The size of the database and its write-ahead log after the last commit or purge. */
  fileBytes = 0;

  /** A draft replaces the file at `path`, and numbers its commits from above `firstNumber`. */
  static async open(path: string, mode: Mode, firstNumber = 0): Promise<Database> {
    // SQLite would create the file readable by all. It gives its other files the mode of this one.
    if (mode === "draft") await (await createPrivate(path)).close();
    // Without a write-ahead log nobody has the file open. A reader then need not create one, or write to the folder.
    const isAtRest = mode === "read" && !existsSync(`${path}-wal`);
    const location = pathToFileURL(path).href + (isAtRest ? "?immutable=1" : "");
    const database = new Database({ binding: bindingPath(), path, location, mode, firstNumber });
    try {
      database.#state = await database.#call("open");
      return database;
    } catch (error) {
      await database.#worker.terminate();
      throw error;
    }
  }

  private constructor(workerData: ThreadOptions) {
    // The transform of tsx wraps functions in `__name`.
    const source = `const __name = (named) => named; (${serveDatabase.toString()})(require)`;
    const resourceLimits = { maxYoungGenerationSizeMb: 4 };
    this.#worker = new Worker(source, { eval: true, execArgv: [], workerData, resourceLimits });
    this.#worker.on("message", ([result, failure]: [unknown, Failure?]) => {
      const call = this.#waiting.shift();
      // An idle database does not keep the process alive, as an open file does not.
      if (this.#waiting.length === 0) this.#worker.unref();
      if (failure === undefined) call?.resolve(result);
      else call?.reject(Object.assign(new Error(failure.message), { code: codeOf(failure) }));
    });
    this.#worker.on("error", (error: Error) => this.#end(this.#state === undefined ? notLoaded(error) : error));
    this.#worker.on("exit", () => this.#end(new Error("the database is closed")));
  }

  /** The number of the last commit. */
  get number(): number {
    return this.#state.number;
  }

  totalsOf(store: StoreName): DatabaseState["totals"][number] {
    return this.#state.totals[STORES.indexOf(store)]!;
  }

  read(reads: readonly StorageRead[]): Promise<(Uint8Array | undefined)[]> {
    const keys = reads.map(({ store, key }) => rowKeyOf(store, key));
    return this.#call("read", keys);
  }

  async scan(store: StoreName, { after, before, countMax, bytesMax }: ScanRange): Promise<ScanPage> {
    const { rows, done } = await this.#call(
      "scan",
      rowKeyOf(store, after),
      rowKeyOf(store, before),
      countMax,
      bytesMax,
    );
    return { entries: rows.map(([key, value]) => [decodeKey(key.slice(1)), value] as const), done };
  }

  async listKeys({ from, before, reverse, countMax }: KeyRange): Promise<readonly string[]> {
    return (await this.#call("list", encodeKey(from), encodeKey(before), reverse, countMax)).map(decodeKey);
  }

  async listSmall({ from, before, reverse, countMax }: KeyRange): Promise<readonly Listed[]> {
    const rows = await this.#call("listSmall", encodeKey(from), encodeKey(before), reverse, countMax);
    return rows.map(([key, value]) => [decodeKey(key.slice(1)), value]);
  }

  /** One transaction, which is flushed unless this is a draft. Later calls overtake it while it waits for a lock. */
  async commit(writes: readonly StorageWrite[], onLongWait?: () => void): Promise<void> {
    const rows = writes.map(({ store, key, value }) => [rowKeyOf(store, key), value && unshared(value)] as const);
    let isReported = false;
    for (const since = performance.now(); ; await pause(LOCK.retryMs))
      try {
        ({ state: this.#state, fileBytes: this.fileBytes } = await this.#call("commit", rows));
        for (const { store, key, value } of writes)
          if (store === "records" && value !== null) this.deletedRuns.onWritten(key);
        return;
      } catch (error) {
        const waitedMs = performance.now() - since;
        if (!hasCode(error, "LOCKED") || waitedMs >= LOCK.waitMs) throw error;
        if (waitedMs >= LOCK.reportMs && !isReported) onLongWait?.();
        isReported = waitedMs >= LOCK.reportMs;
      }
  }

  wasShared(): Promise<boolean> {
    return this.#call("wasShared");
  }

  /** One step of a check of all rows. Resolves with the store that it has reached, or undefined at the end. */
  async verifyStep(): Promise<StoreName | undefined> {
    return STORES[(await this.#call("verify", STEP.rows, STEP.bytes)) ?? -1];
  }

  verifyPages(): Promise<void> {
    return this.#call("verifyPages");
  }

  /** Moves the write-ahead log into the database. Resolves with false if a reader is in the way. */
  async checkpoint(): Promise<boolean> {
    return (await this.#purge(0)) === "done";
  }

  /** Like `checkpoint`, but first shrinks the file, for as long as `goesOn` returns true. */
  async purge(goesOn: () => boolean): Promise<boolean> {
    while (goesOn()) {
      const outcome = await this.#purge(STEP.pages);
      if (outcome !== "more") return outcome === "done";
    }
    return this.checkpoint();
  }

  /** Removes the stray copies of rows that a purge leaves. Resolves with false if it did not get to the end. */
  async wipe(goesOn: () => boolean): Promise<boolean> {
    for (let stretch = 0; goesOn(); stretch++) {
      const outcome = await this.#call("wipe", stretch);
      if (outcome !== "more") return outcome === "done";
    }
    return false;
  }

  /** The binding releases the file only when its statements are freed, which the end of the thread ensures. */
  async close(): Promise<void> {
    try {
      if (this.#ended === undefined) await this.#call("close");
    } finally {
      this.#worker.ref();
      await this.#worker.terminate();
    }
  }

  async #purge(pagesMax: number): Promise<"done" | "more" | "busy"> {
    const { outcome, fileBytes } = await this.#call("purge", pagesMax);
    this.fileBytes = fileBytes;
    return outcome;
  }

  #call<Name extends keyof Calls>(...call: [Name, ...Parameters<Calls[Name]>]): Promise<ReturnType<Calls[Name]>> {
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    return new Promise((resolve, reject) => {
      this.#worker.postMessage(call);
      if (this.#waiting.push({ resolve, reject }) === 1) this.#worker.ref();
    });
  }

  #end(error: Error): void {
    this.#ended ??= error;
    for (const call of this.#waiting.splice(0)) call.reject(this.#ended);
  }
}

/** Reads the keys between `after` and `before` a page at a time, so that memory does not grow with the store. */
export async function* pagesOf(
  disk: Readable,
  store: StoreName,
  after = "",
  // No key is this long.
  before = "\uffff".repeat(2_049),
): AsyncGenerator<ScanPage["entries"]> {
  for (;;) {
    const { entries, done } = await disk.scan(store, { after, before, ...PAGE });
    yield entries;
    if (done) return;
    after = entries.at(-1)![0];
  }
}

export async function hasTables(disk: Readable): Promise<boolean> {
  return (await disk.scan("meta", { after: "table/", before: "table0", countMax: 1, bytesMax: 0 })).entries.length > 0;
}

/** A message would carry the whole buffer behind a view. */
function unshared(value: Uint8Array): Uint8Array {
  return value.length === value.buffer.byteLength ? value : new Uint8Array(value);
}

/** See https://sqlite.org/rescode.html. */
function codeOf({ message, errcode, systemErrno, code }: Failure): string | undefined {
  // The errors of the binding's iterators have only SQLite's text.
  if (errcode === undefined) return message.includes("disk image is malformed") ? "CORRUPT" : code;
  const { ENOSPC, EDQUOT, EROFS, EACCES } = constants.errno;
  const primary = errcode & 0xff;
  // ERROR (our SQL no longer fits the schema), CORRUPT, TOOBIG, NOTADB, and IOERR_SHORT_READ.
  if ([1, 11, 18, 26].includes(primary) || errcode === 522) return "CORRUPT";
  // IOERR_FSYNC. What a failed flush has stored is unknown, whatever its cause.
  if (errcode === 1_034) return "EIO";
  // FULL and IOERR_SHMSIZE.
  if (primary === 13 || errcode === 4_874) return "ENOSPC";
  // BUSY and PROTOCOL.
  if (primary === 5 || primary === 15) return "LOCKED";
  if (primary === 8) return "EROFS";
  if (systemErrno === undefined || (primary !== 10 && primary !== 14)) return "EIO";
  return { [ENOSPC]: "ENOSPC", [EDQUOT]: "EDQUOT", [EROFS]: "EROFS", [EACCES]: "EACCES" }[systemErrno] ?? "EIO";
}

function bindingPath(): string {
  try {
    return createRequire(import.meta.url).resolve(BINDING);
  } catch (error) {
    throw notLoaded(error);
  }
}

function notLoaded(error: unknown): StorageError {
  return new StorageError(
    `SQLite could not be loaded on ${process.platform}-${process.arch} (${messageOf(error).trim().split("\n")[0]}). ` +
      `No data was changed. Install tabring on this computer with its optional dependency ${BINDING}, which has ` +
      "binaries for Linux, macOS and Windows on x64 and arm64. If you bundle the server, mark tabring as external.",
  );
}
