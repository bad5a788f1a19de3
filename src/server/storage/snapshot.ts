/**
 * Copies a data folder, also while its server is running. Copying the files one by one is not safe then, because they
 * would be from different moments. A snapshot reads all rows in one transaction, so it has exactly the commits up to
 * some moment after the call began, as after a crash. The server does not wait for it.
 */

import { existsSync } from "node:fs";
import { mkdir, readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { StorageError } from "../../base/errors.ts";
import { type Member, holds, isKeeper, memberOf } from "../../core/dynamo/membership/membership.ts";
import { type Ring, ringOf } from "../../core/dynamo/ring/ring.ts";
import { IDENTITY_KEY, identityWrite, nodeOf, parseIdentity, writeIdentityFile } from "../node/seed-identity.ts";
import { buildDatabase, inspect, installDatabase } from "./database-opening.ts";
import { Database, hasTables, pagesOf } from "./database.ts";
import { holdGuests } from "./guest-hold.ts";
import { inClear } from "./migrations/encrypted-identity.ts";
import { readLock } from "./lock-file.ts";
import { nodeStateOf } from "./lost-writes.ts";
import {
  DATABASE_FILE,
  LOCK_FILE,
  LOG_FILE,
  causeOf,
  hasCode,
  messageOf,
  unlessMissing,
  writePrivate,
} from "./private-files.ts";
import { copyLog } from "./migrations/released-log/copy-log.ts";
import { writeMarker } from "./migrations/released-log/marker.ts";
import { isReleasedFolder } from "./migrations/released-log/migration.ts";
import { STORES } from "./row-key.ts";
import { copyOptions } from "./stored-options.ts";
import { WatermarkFile, readWatermark } from "./watermark.ts";

export interface Snapshot {
  readonly cluster: string;
  /** The number of bucket keys, including deleted ones. */
  readonly keys: number;
  readonly hasTables: boolean;
  /** Whether the server held every partition of the buckets. */
  readonly isComplete: boolean;
  readonly bytes: number;
}

export interface SnapshotOptions {
  /** Accepts a server that does not hold all bucket data. */
  readonly isPartialOk?: boolean;
  /** Checked between the steps. An aborted snapshot leaves no file. */
  readonly signal?: AbortSignal;
}

/**
 * Writes a data folder to `to`, which must be missing or empty, and verifies it.
 *
 * @throws StorageError
 */
export async function saveSnapshot(from: string, to: string, options: SnapshotOptions = {}): Promise<Snapshot> {
  try {
    if (((await unlessMissing(readdir(to))) ?? []).length > 0)
      throw refusal(`${to} is not empty`, "Choose a new folder, or move this one away");
    const source = await openSource(from);
    if (source === undefined) return await copyReleased(from, to, options);
    return await copy(source, from, to, options).finally(() => source.close());
  } catch (error) {
    if (error instanceof StorageError) throw error;
    if (hasCode(error, "CORRUPT")) throw corrupt(from, `is corrupt: ${messageOf(error)}`);
    throw refusal(`${from} could not be copied to ${to}: ${causeOf(error)}`, "Fix the cause, and try again");
  }
}

/** Resolves with undefined for a folder of an earlier release. */
async function openSource(folder: string): Promise<Database | undefined> {
  const path = join(folder, DATABASE_FILE);
  try {
    if (await isReleasedFolder(folder)) return undefined;
    // The watermark is read first, so the database cannot be behind it.
    const watermark = await readWatermark(folder);
    if (!existsSync(path)) throw refusal(`${folder} has no ${DATABASE_FILE}`, "Set --data to a server's data folder");
    const { database, fault } = await inspect(path, watermark, false);
    if (database === undefined) throw corrupt(folder, fault);
    return database;
  } catch (error) {
    if (hasCode(error, "ENOTDIR")) throw refusal(`${folder} is not a folder`, "Set --data to a server's data folder");
    if (!hasCode(error, "EACCES", "EPERM")) throw error;
    throw refusal(`This account may not read ${folder}`, "Run the command as the server's user");
  }
}

/** The source is not migrated, because its server may be running. Its log is replayed into a temporary database. */
async function copyReleased(from: string, to: string, options: SnapshotOptions): Promise<Snapshot> {
  const path = join(to, `${DATABASE_FILE}.source`);
  await mkdir(to, { recursive: true, mode: 0o700 });
  let source: Database | undefined;
  try {
    await writeMarker(to);
    source = await Database.open(path, "draft");
    const { fault } = await copyLog(from, source, { signal: options.signal });
    if (fault !== "") throw corrupt(from, fault, LOG_FILE);
    return await copy(source, from, to, options);
  } catch (error) {
    await rm(join(to, LOG_FILE), { force: true });
    throw error;
  } finally {
    // The file is not needed any more, and `copy` may have removed it.
    await source?.close().catch(() => {});
    await rm(path, { force: true });
  }
}

function holdsItsShare(ring: Ring, own: Member): boolean {
  return ring.isSharded && isKeeper(own) && ring.view.claims.every((_, p) => holds(own, p) || !ring.owns(own.node, p));
}

async function copy(source: Database, from: string, to: string, options: SnapshotOptions): Promise<Snapshot> {
  const { isPartialOk = false, signal } = options;
  signal?.throwIfAborted();
  const [identityRow] = await source.read([{ store: "meta", key: IDENTITY_KEY }]);
  const identity = parseIdentity(await inClear(identityRow, from));
  if (identity === undefined)
    throw refusal(`The database in ${from} has no readable identity`, "Start its server to see why");
  const view = (await nodeStateOf(source))?.view;
  const own = view && memberOf(view, nodeOf(identity));
  const isComplete = view !== undefined && own !== undefined && view.claims.every((_, p) => holds(own, p));
  // If more than N servers share the keys, no snapshot can have more than a share. The caller reports it as partial.
  const hasShare = view !== undefined && own !== undefined && holdsItsShare(ringOf(view), own);
  if (!isComplete && !hasShare && !isPartialOk)
    throw refusal(
      `The server of ${from} does not hold all data of the buckets`,
      "Run it with --keep until it has all data, or pass --partial to save what it has",
    );
  await mkdir(to, { recursive: true, mode: 0o700 });
  const path = join(to, DATABASE_FILE);
  const found = { file: DATABASE_FILE, isNew: false, fault: "", hasLost: false, hadTables: await hasTables(source) };
  try {
    // Every release refuses a folder that has only the marker, so an interrupted snapshot starts no new cluster.
    await writeMarker(to);
    await holdGuests(to);
    await buildDatabase(to, {}, found, async (draft) => {
      await copyRows(source, draft, from, signal);
      await draft.commit([identityWrite(identity)]);
    });
    await writeIdentityFile(to, identity);
    await copyOptions(source, to);
    // By this lock, a server that is started on the snapshot notices that the original is still running.
    const lock = await readLock(join(from, LOCK_FILE));
    if (lock !== undefined) await writePrivate(join(to, LOCK_FILE), Buffer.from(lock.text));
    await installDatabase(to);
    const { database } = await inspect(path, undefined, true);
    if (database === undefined)
      throw refusal(`The snapshot in ${to} could not be read back as it was written`, "Check that disk");
    await database.close();
    const watermark = await WatermarkFile.open(to);
    const mark = { number: database.number, hasTables: found.hadTables, isSuspect: false };
    await watermark.set(mark).finally(() => watermark.close());
  } catch (error) {
    // The folder was empty.
    for (const name of await readdir(to)) if (name.startsWith("tabring.")) await rm(join(to, name), { force: true });
    throw error;
  }
  const keys = source.totalsOf("records").rows;
  return { cluster: identity.cluster, keys, hasTables: found.hadTables, isComplete, bytes: (await stat(path)).size };
}

async function copyRows(source: Database, draft: Database, from: string, signal?: AbortSignal): Promise<void> {
  for (const store of STORES) {
    for await (const page of pagesOf(source, store)) {
      signal?.throwIfAborted();
      await draft.commit(page.map(([key, value]) => ({ store, key, value })));
    }
    if (!isDeepStrictEqual(draft.totalsOf(store), source.totalsOf(store))) throw corrupt(from, "lacks rows");
  }
}

function corrupt(folder: string, fault: string, file = DATABASE_FILE): StorageError {
  const advice = "Keep your earlier backups, and use one of them or --salvage";
  return refusal(`${join(folder, file)} ${fault}`, advice);
}

function refusal(fault: string, advice: string): StorageError {
  return new StorageError(`${fault}. No snapshot was saved, and the source is unchanged. ${advice}.`);
}
