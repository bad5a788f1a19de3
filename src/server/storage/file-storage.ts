/**
 * Storage for a node in Node.js: a SQLite database in a folder. Nothing is kept in memory per key.
 *
 * Commits are grouped. Each group is one transaction, which is flushed (for strict and relaxed commits alike) and then
 * acknowledged. `open` locks the folder and checks the database (`database-opening.ts`). In the background, the storage
 * purges replaced values from the files, and checks all rows.
 *
 * A write that finds the disk full or read-only, or the database locked, is rolled back, and the next write proceeds
 * normally. After any other failed write, or a corrupt row, every call is refused until the folder is reopened. For
 * limits, see the constants below and `data-limit.ts`.
 */

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { StorageError } from "../../base/errors.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";
import { NoRoomError } from "../../host/driver/no-room.ts";
import { META_KEY } from "../../host/driver/node-disk.ts";
import type { Durability, ScanPage, ScanRange, Storage, StorageRead } from "../../host/driver/ports.ts";
import type { RecordFilter, StorageWrite, StoreName } from "../../host/driver/ports.ts";
import { BUCKET_STORES, type Change, DataLimit, bytesOf, isAccessList, judgeCommits } from "./data-limit.ts";
import { type DatabaseOwner, SALVAGE_ADVICE, openDatabase } from "./database-opening.ts";
import { type Database, hasTables } from "./database.ts";
import { lockFolder } from "./folder-lock.ts";
import { DATABASE_FILE, causeOf, hasCode, isDiskFull, messageOf, restrictFiles, syncFolder } from "./private-files.ts";
import { migrateFolder } from "./migrations/released-log/migration.ts";
import { STORES } from "./row-key.ts";
import { WatermarkFile, readWatermark } from "./watermark.ts";

const WAITING_BYTES_MAX = 64 * 1_048_576;
const WAITING_COMMITS_MAX = 65_536;
const GROUP_BYTES_MAX = 16 * 1_048_576;
const PURGE_MS = 5_000;
/** A wipe reads every page of keys, so a larger database is wiped less often. */
const WIPE_MS_PER_MIB = 5_000;
const WIPE_MS_MAX = 3_600_000;
/** The check of all rows begins once the clients have reconnected, and is repeated daily. */
export const VERIFY_FIRST_MS = 30_000;
const VERIFY_AGAIN_MS = 86_400_000;
const VERIFY_PAUSE_MS = 20;
/** A write by another connection brings the check forward, but at most this often, because some tools never stop. */
const VERIFY_SHARED_MS = 3_600_000;
/** A load balancer sends no writes to a failing server, so the storage finds out by itself when it can write again. */
const PROBE_MS = 5_000;
/** Peers keep offering data that a full server lacks, so the "full" notice is repeated at most this often. */
const FULL_NOTICE_MS = 600_000;

export interface FileStorageOptions extends DatabaseOwner {
  /** Created if it does not exist. Only one server at a time can use it. */
  readonly folder: string;
  /** See `data-limit.ts`. */
  readonly dataBytesMax?: number | undefined;
  /** Called when `open` repairs something, and when writes or compactions start to fail. */
  readonly onNotice?: (text: string) => void;
  /** Called once, in a task of its own, when the storage has begun to refuse every call. */
  readonly onFailure?: (error: StorageError) => void;
}

interface WaitingCommit {
  readonly writes: readonly StorageWrite[];
  readonly bytes: number;
  readonly resolve: () => void;
  readonly reject: (error: StorageError) => void;
}

export class FileStorage implements Storage {
  readonly takesViews = true;
  readonly #options: FileStorageOptions;
  readonly #path: string;
  readonly #limit: DataLimit;
  readonly #notice: (text: string) => void;
  #state: "new" | "opening" | "open" | "broken" | "closed" = "new";
  #refusal = new StorageError("The storage is not open yet. Nothing was written. Wait for open().");
  #unlock: (() => Promise<void>) | undefined;
  #database: Database | undefined;
  #watermark: WatermarkFile | undefined;
  #hasTables = false;
  #isSuspect = false;
  /** Why the last group was not written. `onNotice` has then been called already. */
  #failure: StorageError | undefined;
  /** The node serves nothing until it has stored its new incarnation, so that commit may use the reserve. */
  #isStarting = true;
  #reportedFullAt = -Infinity;
  #waiting: WaitingCommit[] = [];
  #waitingBytes = 0;
  #writing: Promise<void> | undefined;
  #purging: Promise<boolean> | undefined;
  #purgeFails = false;
  #wipedAt = 0;
  #purgeTimer: NodeJS.Timeout | undefined;
  #verifyTimer: NodeJS.Timeout | undefined;
  #verifiedSharedAt = -Infinity;
  #probeTimer: NodeJS.Timeout | undefined;
  #closing: Promise<void> | undefined;
  readonly counts = { commits: 0, flushes: 0 };

  constructor(options: FileStorageOptions) {
    this.#options = options;
    this.#path = join(options.folder, DATABASE_FILE);
    this.#limit = new DataLimit(options.dataBytesMax);
    this.#notice = options.onNotice ?? (() => {});
  }

  /** The sizes of the files, of the keys and values in them, and of the part that the data limit covers. */
  get sizes(): Readonly<Record<"fileBytes" | "liveBytes" | "bucketBytes" | "bucketBytesMax", number>> {
    return {
      fileBytes: this.#database?.fileBytes ?? 0,
      liveBytes: this.#bytesIn(STORES),
      bucketBytes: this.#bytesIn(BUCKET_STORES),
      bucketBytesMax: this.#limit.bytesMax,
    };
  }

  /** Why new data is refused; undefined if it is accepted. */
  get trouble(): "failing" | "full" | undefined {
    if (this.#state === "broken" || this.#failure !== undefined) return "failing";
    return this.#limit.isFull(this.#bytesIn(BUCKET_STORES)) ? "full" : undefined;
  }

  async open(): Promise<void> {
    if (this.#state === "open") return;
    if (this.#state !== "new") throw this.#refusal;
    this.#state = "opening";
    const { folder } = this.#options;
    try {
      // The folder holds the cluster's secret.
      await mkdir(folder, { recursive: true, mode: 0o700 });
      this.#unlock = await lockFolder(folder);
      await restrictFiles(folder, this.#notice);
      await migrateFolder(folder, this.#options, this.#notice);
      const before = await readWatermark(folder);
      const open = () => openDatabase(folder, this.#options, this.#notice);
      this.#database = await open().catch(async (error: unknown) => {
        if (!isDiskFull(error) || before === undefined) throw error;
        // SQLite needs a few blocks for the index of its write-ahead log.
        this.#watermark = await WatermarkFile.open(folder);
        await this.#watermark.releaseReserve();
        return open();
      });
      this.#hasTables = before?.hasTables === true || (await hasTables(this.#database));
      this.#watermark ??= await WatermarkFile.open(folder);
      await this.#watermark.set({ number: this.#database.number, hasTables: this.#hasTables, isSuspect: false });
      await this.#fillReserve().catch(() => {});
      await syncFolder(folder);
      this.#state = "open";
    } catch (error) {
      await this.#release();
      this.#state = "new";
      throw openingErrorOf(error, folder);
    }
    if (this.trouble === "full") this.#reportFull();
    this.#verifyIn(VERIFY_FIRST_MS);
    // A server that restarts often might never reach the timer.
    void this.compact();
  }

  read(reads: readonly StorageRead[]): Promise<(Uint8Array | undefined)[]> {
    return this.#reading((database) => database.read(reads));
  }

  commit(writes: readonly StorageWrite[], _durability: Durability): Promise<void> {
    if (this.#state !== "open") return Promise.reject(this.#refusal);
    const bytes = bytesOf(writes);
    if (
      this.#waiting.length >= WAITING_COMMITS_MAX ||
      (this.#waitingBytes > 0 && this.#waitingBytes + bytes > WAITING_BYTES_MAX)
    )
      return Promise.reject(
        new StorageError(
          `The disk cannot keep up: ${this.#waiting.length} commits are queued. This commit was not written; ` +
            "acknowledged writes are safe. Write more slowly.",
        ),
      );
    const copies = writes.map(({ store, key, value }) => ({ store, key, value: value && new Uint8Array(value) }));
    return new Promise((resolve, reject) => {
      this.#waiting.push({ writes: copies, bytes, resolve, reject });
      this.#waitingBytes += bytes;
      this.#writing ??= this.#writeGroups();
    });
  }

  scan(store: StoreName, range: ScanRange): Promise<ScanPage> {
    return this.#reading((database) => database.scan(store, range));
  }

  listKeys(range: KeyRange, filter?: RecordFilter): Promise<readonly string[]> {
    return this.#reading((database) => (filter ? database.deletedRuns.list(range, filter) : database.listKeys(range)));
  }

  refusals(commits: readonly (readonly StorageWrite[])[]): Promise<readonly (StorageError | undefined)[]> | undefined {
    const failure = this.#failure;
    if (this.#state !== "open" || !(failure instanceof NoRoomError) || commits.length < 2)
      return this.#overLimit(commits);
    // A group may use the reserve only as a whole, so the other commits give way. Alone, they try the disk again.
    return this.#mayUseReserve(commits)
      .catch(() => [false])
      .then(async (allowed) =>
        allowed.includes(true)
          ? allowed.map((each) => (each ? undefined : failure))
          : ((await this.#overLimit(commits)) ?? []),
      );
  }

  #overLimit(commits: readonly (readonly StorageWrite[])[]): Promise<(StorageError | undefined)[]> | undefined {
    if (this.#state !== "open" || this.#limit.surelyFit(this.#bytesIn(BUCKET_STORES), commits)) return undefined;
    let growth = 0;
    const judge = (change: Change) => {
      const refusal = this.#limit.refusal(this.#bytesIn(BUCKET_STORES) + growth, change);
      if (refusal === undefined) growth += change.growth;
      else this.#reportFull();
      return refusal;
    };
    return this.#reading((database) => judgeCommits(database, commits, judge)).catch((error: unknown) =>
      commits.map(() => error as StorageError),
    );
  }

  /**
   * Removes the values that have been replaced so far from the files, and shrinks them. Never rejects: a failure is
   * reported, and the purge is tried again later.
   */
  async compact(): Promise<void> {
    await this.wipe();
  }

  /** Like `compact`, but resolves with whether it got to the end. */
  wipe(): Promise<boolean> {
    return this.#queuePurge(true);
  }

  close(): Promise<void> {
    this.#closing ??= (async () => {
      this.#state = "closed";
      this.#refusal = new StorageError(
        "The storage is closed. Nothing was written; acknowledged writes are safe. Open the folder again.",
      );
      clearTimeout(this.#purgeTimer);
      clearTimeout(this.#verifyTimer);
      clearTimeout(this.#probeTimer);
      await this.#writing;
      await this.#purging;
      await this.#release();
    })();
    return this.#closing;
  }

  async #release(): Promise<void> {
    await this.#database?.close().catch(() => {});
    await this.#watermark?.close().catch(() => {});
    this.#database = this.#watermark = undefined;
    await this.#unlock?.();
    this.#unlock = undefined;
  }

  #reportFull(): void {
    if (performance.now() - this.#reportedFullAt < FULL_NOTICE_MS) return;
    this.#reportedFullAt = performance.now();
    this.#notice(this.#limit.advice);
  }

  #reportLock(): void {
    if (this.#failure === undefined)
      this.#notice(
        `Another program has locked ${this.#path}. Writes are waiting, and their callers may time out; acknowledged ` +
          "writes are safe. End that program's transaction.",
      );
  }

  #bytesIn(stores: readonly StoreName[]): number {
    return stores.reduce((sum, store) => sum + (this.#database?.totalsOf(store).bytes ?? 0), 0);
  }

  #fillReserve(): Promise<void> {
    return this.#watermark!.fillReserve(this.#bytesIn(STORES));
  }

  async #reading<Result>(read: (database: Database) => Promise<Result>): Promise<Result> {
    if (this.#state !== "open") throw this.#refusal;
    try {
      return await read(this.#database!);
    } catch (error) {
      if (hasCode(error, "CORRUPT", "FOREIGN")) throw this.#break(error);
      throw new StorageError(`${this.#path} cannot be read: ${causeOf(error)}. Nothing was changed. Check the disk.`);
    }
  }

  /** Writes groups until the queue is empty. Never throws: a failure rejects the commits of the affected group. */
  async #writeGroups(): Promise<void> {
    // Yield once, so that other commits from the same event loop turn join the first group.
    await Promise.resolve();
    while (this.#waiting.length > 0) {
      const group = await this.#takeGroup();
      try {
        await this.#writeGroup(group.flatMap(({ writes }) => writes));
        this.counts.commits += group.length;
        for (const { resolve } of group) resolve();
      } catch (error) {
        const failure = this.#fail(error);
        for (const { reject } of group) reject(failure);
      }
    }
    this.#writing = undefined;
  }

  /** Takes the next commits, and rejects those that exceed the data limit. */
  async #takeGroup(): Promise<readonly WaitingCommit[]> {
    let count = 0;
    let bytes = 0;
    for (const commit of this.#waiting) {
      if (count > 0 && bytes + commit.bytes > GROUP_BYTES_MAX) break;
      count++;
      bytes += commit.bytes;
    }
    this.#waitingBytes -= bytes;
    const group = this.#waiting.splice(0, count);
    const refusals = (await this.refusals(group.map(({ writes }) => writes))) ?? [];
    for (const [i, refusal] of refusals.entries()) if (refusal !== undefined) group[i]!.reject(refusal);
    return group.filter((_, i) => refusals[i] === undefined);
  }

  async #writeGroup(writes: readonly StorageWrite[]): Promise<void> {
    if (this.#state === "broken") throw this.#refusal;
    if (writes.length === 0) return;
    const database = this.#database!;
    const isStart = this.#isStarting && writes.some(({ store, key }) => store === "meta" && key === META_KEY);
    let hasRoom = true;
    try {
      // New data must not take the space of the reserve.
      await this.#fillReserve();
      await database.commit(writes, () => this.#reportLock());
    } catch (error) {
      if (!isDiskFull(error) || !(isStart || (await this.#mayUseReserve([writes]))[0])) throw error;
      await this.#commitWithReserve(writes);
      hasRoom =
        !isStart &&
        (await this.#fillReserve().then(
          () => true,
          () => false,
        ));
    }
    if (isStart) this.#isStarting = false;
    this.counts.flushes++;
    this.#hasTables ||= writes.some(({ store, key }) => store === "meta" && key.startsWith("table/"));
    this.#mark();
    if (hasRoom && this.#failure !== undefined) {
      this.#failure = undefined;
      this.#notice(`${this.#path} can be written again.`);
    }
    this.#purgeLater();
  }

  /** Whether each of these commits only deletes or shrinks data of buckets, or may take access away. */
  async #mayUseReserve(commits: readonly (readonly StorageWrite[])[]): Promise<boolean[]> {
    const refused = await judgeCommits(this.#database!, commits, ({ growth, adds }, writes) => {
      const isAllowed = adds === "delete" || adds === "access" || (growth < 0 && adds === "nothing");
      // A reaction's mark accompanies a delete. Without its other rows, a server could not start to free space.
      const others = writes.filter(({ store, key }) => store !== "meta" || !key.startsWith("reaction/"));
      if (others.length === 0 && writes.length > 0) return undefined;
      return isAllowed && others.every((write) => write.store !== "meta" || isAccessList(write)) ? undefined : true;
    });
    return refused.map((isRefused) => isRefused === undefined);
  }

  /** Even a delete first needs room in the write-ahead log. The purge then returns that room, and what was freed. */
  async #commitWithReserve(writes: readonly StorageWrite[]): Promise<void> {
    const database = this.#database!;
    await this.#watermark!.releaseReserve();
    try {
      await database.checkpoint().catch((error: unknown) => {
        if (!isDiskFull(error)) throw error;
      });
      await database.commit(writes);
      await this.#queuePurge(false);
    } finally {
      await this.#fillReserve().catch(() => {});
    }
  }

  #mark(): void {
    const { number } = this.#database!;
    this.#watermark!.raise({ number, hasTables: this.#hasTables, isSuspect: this.#isSuspect });
  }

  /** Returns the error for a failed write, and reports the first of a series. */
  #fail(error: unknown): StorageError {
    if (error instanceof StorageError) return error;
    if (!isPassing(error)) return this.#break(error);
    const message =
      `${this.#path} cannot be written: ${causeOf(error)}. This write was not stored; acknowledged writes are safe, ` +
      "and reads still work. Writes resume automatically once the cause is fixed.";
    if (this.#failure === undefined) this.#notice(message);
    clearTimeout(this.#probeTimer);
    this.#probeTimer = setTimeout(() => this.#probe(), PROBE_MS).unref();
    return (this.#failure = isDiskFull(error) ? new NoRoomError("disk-full", message) : new StorageError(message));
  }

  /** Deletes a row that does not exist. The commit still needs the write lock, the reserve and a flush. */
  #probe(): void {
    if (this.#state === "open" && this.#failure !== undefined)
      this.commit([{ store: "meta", key: "probe", value: null }], "strict").catch(() => this.#probeTimer?.refresh());
  }

  /** Refuses every call from now on, until the folder is opened again. */
  #break(error: unknown): StorageError {
    let why =
      `The disk under ${this.#path} failed (${messageOf(error)}), so writing has stopped. Whether the last write was ` +
      "stored is unknown; acknowledged writes are safe. Check the disk, then start the server again.";
    if (hasCode(error, "FOREIGN"))
      why =
        `${this.#path} ${messageOf(error)} while this server had it open, so writing has stopped. Data on other ` +
        "nodes is safe. Make sure that no other server uses the folder, then start this one again.";
    if (hasCode(error, "CORRUPT")) {
      why =
        `${this.#path} is corrupt: ${messageOf(error)}. This server has stopped reading and writing it. Data on ` +
        `other nodes is safe. ${SALVAGE_ADVICE}`;
      this.#isSuspect = true;
      if (this.#watermark !== undefined) this.#mark();
    }
    const refusal = new StorageError(why);
    if (this.#state !== "open") return refusal;
    this.#state = "broken";
    this.#notice(why);
    setImmediate(() => this.#options.onFailure?.(refusal));
    return (this.#refusal = refusal);
  }

  #purgeLater(): void {
    if (this.#state !== "open" || this.#purgeTimer !== undefined) return;
    const wipeMs = Math.min(WIPE_MS_MAX, WIPE_MS_PER_MIB * Math.floor(this.#database!.fileBytes / 1_048_576));
    const purge = () => void this.#queuePurge(performance.now() - this.#wipedAt >= wipeMs);
    this.#purgeTimer = setTimeout(purge, PURGE_MS).unref();
  }

  #queuePurge(wipes: boolean): Promise<boolean> {
    clearTimeout(this.#purgeTimer);
    this.#purgeTimer = undefined;
    if (wipes) this.#wipedAt = performance.now();
    return (this.#purging = Promise.resolve(this.#purging).then(() => this.#purge(wipes)));
  }

  async #purge(wipes: boolean): Promise<boolean> {
    const isOpen = () => this.#state === "open";
    try {
      const isDone = isOpen() && (await this.#database!.purge(isOpen)) && wipes && (await this.#database!.wipe(isOpen));
      if (!isDone) this.#purgeLater();
      this.#purgeFails = false;
      const mayVerify = isOpen() && performance.now() - this.#verifiedSharedAt >= VERIFY_SHARED_MS;
      if (mayVerify && (await this.#database!.wasShared())) {
        this.#verifiedSharedAt = performance.now();
        this.#verifyIn(0);
      }
      return isDone;
    } catch (error) {
      if (!isPassing(error)) this.#break(error);
      else if (!this.#purgeFails)
        this.#notice(
          `Compacting ${this.#path} failed: ${causeOf(error)}. No data was lost, but deleted values stay in the ` +
            "files until a later attempt succeeds.",
        );
      this.#purgeFails = true;
      this.#purgeLater();
      return false;
    }
  }

  /** A read checks only the row that it finds. A row that a damaged page hides is missed by this check alone. */
  #verifyIn(delayMs: number): void {
    if (this.#state !== "open") return;
    const step = async () => {
      const store = await this.#reading((database) => database.verifyStep()).catch((error: unknown) => {
        if (this.#state === "open") this.#notice(messageOf(error));
      });
      this.#verifyIn(store === undefined ? VERIFY_AGAIN_MS : VERIFY_PAUSE_MS);
    };
    clearTimeout(this.#verifyTimer);
    this.#verifyTimer = setTimeout(() => void step(), delayMs).unref();
  }
}

/** SQLite has rolled the write back, and the cause may go away. */
const isPassing = (error: unknown): boolean =>
  isDiskFull(error) || hasCode(error, "EROFS", "EACCES", "EPERM", "LOCKED");

/** The default `onFailure` of a server. As with an `error` event that has no listener, Node exits with status 1. */
export function throwUncaught(error: StorageError): never {
  throw error;
}

export function openingErrorOf(error: unknown, folder: string): Error {
  if (error instanceof StorageError || error instanceof InvalidArgumentError) return error;
  return new StorageError(
    `The data folder ${folder} cannot be used: ${causeOf(error)}. No data was lost. Fix the cause, or ` +
      "choose another folder.",
  );
}
