/**
 * Copies a data folder, also while its server is running. Copying the files one by one is not safe then: the log and
 * its watermark would be from different moments, and the copy would count as corrupt. A snapshot replays the log
 * through one file handle, so it has exactly the commits up to some moment after the call began, as after a crash.
 *
 * The source is only read. The snapshot needs as much memory as the server does for its data.
 */

import { type FileHandle, mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { StorageError } from "../../src/base/errors.ts";
import { holds, memberOf } from "../../src/core/membership/membership.ts";
import { IDENTITY_KEY, nodeOf, parseIdentity, writeIdentityFile } from "../node/seed-identity.ts";
import { readLock } from "./lock-file.ts";
import type { LogContents } from "./log-contents.ts";
import { LogReader } from "./log-format.ts";
import { replayLog } from "./log-replay.ts";
import { LogRewrite } from "./log-rewrite.ts";
import { type Watermark, WatermarkFile, readWatermark } from "./log-watermark.ts";
import { nodeStateOf } from "./lost-writes.ts";
import {
  IDENTITY_FILE,
  LOCK_FILE,
  LOG_FILE,
  causeOf,
  hasCode,
  syncFolder,
  unlessMissing,
  writePrivate,
} from "./private-files.ts";

/** An attempt fails only if a compaction ends between two system calls. */
const ATTEMPTS_MAX = 10;
/** A server refuses a folder that has this file but no log, so an interrupted snapshot cannot start a new cluster. */
const DRAFT_FILE = `${LOG_FILE}.next`;
const WATERMARK_FILE = `${LOG_FILE}.end`;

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
    const snapshot = await copy(from, to, options);
    // The contents of the source have been released by now, so that the data is in memory only once.
    const keys = await readLog(to).then(({ stores }) => stores.records.size, String);
    if (keys === snapshot.keys) return snapshot;
    await discard(to);
    throw refusal(`The snapshot in ${to} could not be read back as it was written`, "Check that disk");
  } catch (error) {
    if (error instanceof StorageError) throw error;
    throw refusal(`${from} could not be copied to ${to}: ${causeOf(error)}`, "Fix the cause, and try again");
  }
}

async function copy(from: string, to: string, { isPartialOk = false, signal }: SnapshotOptions): Promise<Snapshot> {
  const contents = await readLog(from).catch((error: unknown) => {
    if (hasCode(error, "ENOTDIR")) throw refusal(`${from} is not a folder`, "Set --data to a server's data folder");
    if (!hasCode(error, "EACCES", "EPERM")) throw error;
    throw refusal(`This account may not read ${from}`, "Run the command as the server's user");
  });
  signal?.throwIfAborted();
  const identity = parseIdentity(contents.stores.meta.get(IDENTITY_KEY));
  if (identity === undefined) throw refusal(`The log in ${from} has no identity`, "Start its server to see why");
  const view = nodeStateOf(contents)?.view;
  const own = view && memberOf(view, nodeOf(identity));
  const isComplete = view !== undefined && own !== undefined && view.claims.every((_, p) => holds(own, p));
  if (!isComplete && !isPartialOk)
    throw refusal(
      `The server of ${from} does not hold all data of the buckets`,
      "Run it with --keep until it has all data, or pass --partial to save what it has",
    );
  await mkdir(to, { recursive: true, mode: 0o700 });
  const log = await LogRewrite.create(join(to, DRAFT_FILE), contents);
  const { hasTables } = contents;
  try {
    await log.copy();
    await log.finish();
    signal?.throwIfAborted();
    await writeIdentityFile(to, identity);
    // By this lock, a server that is started on the snapshot notices that the original is still running.
    const lock = await readLock(join(from, LOCK_FILE));
    if (lock !== undefined) await writePrivate(join(to, LOCK_FILE), Buffer.from(lock.text));
    const watermark = await WatermarkFile.open(join(to, WATERMARK_FILE));
    await watermark.set({ lastStart: log.lastStart, end: log.end, hasTables }).finally(() => watermark.close());
    await log.file.close();
    await rename(log.path, join(to, LOG_FILE));
    await syncFolder(to);
  } catch (error) {
    await log.discard();
    await discard(to);
    throw error;
  }
  return { cluster: identity.cluster, keys: contents.stores.records.size, hasTables, isComplete, bytes: log.end };
}

async function readLog(folder: string): Promise<LogContents> {
  const path = join(folder, LOG_FILE);
  const { file, watermark } = await openWithWatermark(folder);
  try {
    // The size is read after the watermark, so it cannot be below it. A write in progress counts as a torn tail.
    const replay = await replayLog(path, new LogReader(file, (await file.stat()).size), watermark, undefined);
    if (replay.fault === "") return replay.contents;
    throw refusal(`${path} ${replay.fault}`, "Keep your earlier backups, and use one of them or --salvage");
  } finally {
    await file.close();
  }
}

/** A compaction replaces the log, so the watermark describes the open file only if that file is still in place. */
async function openWithWatermark(folder: string): Promise<{ file: FileHandle; watermark: Watermark | undefined }> {
  const path = join(folder, LOG_FILE);
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
    const file = await unlessMissing(open(path, "r"));
    if (file === undefined) throw refusal(`${folder} has no ${LOG_FILE}`, "Set --data to a server's data folder");
    let isKept = false;
    try {
      const watermark = await readWatermark(join(folder, WATERMARK_FILE));
      isKept = (await file.stat({ bigint: true })).ino === (await stat(path, { bigint: true })).ino;
      if (isKept) return { file, watermark };
    } finally {
      if (!isKept) await file.close();
    }
  }
  throw refusal(`${path} keeps being replaced`, "Try again");
}

async function discard(folder: string): Promise<void> {
  for (const name of [LOG_FILE, WATERMARK_FILE, IDENTITY_FILE, LOCK_FILE])
    await rm(join(folder, name), { force: true });
}

function refusal(fault: string, advice: string): StorageError {
  return new StorageError(`${fault}. No snapshot was saved, and the source is unchanged. ${advice}.`);
}
