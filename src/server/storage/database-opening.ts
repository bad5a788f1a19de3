/**
 * Opens the database of a locked folder, and creates or salvages it if allowed.
 *
 * The database is first checked through a read-only connection, because a writer would discard the part of the
 * write-ahead log that it cannot read. A new or salvaged database is built as `tabring.db.new`, and renamed to
 * `tabring.db.next` when it is complete. From then on, a start that follows a crash finishes installing it.
 */

import { constants, existsSync } from "node:fs";
import { copyFile, link, open, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { StorageError } from "../../base/errors.ts";
import type { StorageWrite } from "../../host/driver/ports.ts";
import { salvageRows } from "./database-salvage.ts";
import { Database, type Readable } from "./database.ts";
import type { WriteCheck } from "./lost-writes.ts";
import {
  DATABASE_FILE,
  GIT_SUBFOLDER,
  IDENTITY_FILE,
  copyPathOf,
  hasCode,
  messageOf,
  syncFolder,
} from "./private-files.ts";
import { writeMarker } from "./migrations/released-log/marker.ts";
import { type Watermark, readWatermark } from "./watermark.ts";

export const SALVAGE_ADVICE =
  "Restore the folder from a backup, or start the server once with --salvage (the option `salvage`): it keeps a " +
  "copy of the corrupt file, loads what is intact and fetches the rest from other nodes.";

const GIT_ADVICE =
  `If release 0.5.0 created the folder, the data is in its subfolder ${GIT_SUBFOLDER}, which many tools do not copy. ` +
  "Copy that subfolder too, if the original still exists. ";

/** Any of these files shows that the folder has had data. */
const TRACE_OF_DATA = /^tabring\.(identity|log(?!\.new)|db(-wal|\.end|\.damaged))/;
/** A start checks this many steps' worth of buckets, about 0.1 s. The running server checks the rest. */
const START_STEPS = 16;

/** What opening has found out about the folder. */
export interface Found {
  /** The name of the file that the data comes from. */
  readonly file: string;
  readonly isNew: boolean;
  /** A description of the problem that can follow the file name in a message, such as "is truncated". */
  fault: string;
  /** Whether acknowledged writes may be missing, and whether they may have included table data. */
  hasLost: boolean;
  hadTables: boolean;
}

/** Hooks through which the user of a database takes part in opening it. */
export interface DatabaseOwner {
  /** If set, a corrupt or missing database is salvaged instead of refused. */
  readonly salvage?: WriteCheck | undefined;
  /**
   * Called with the data before any file is changed, and may reject it by throwing. The returned writes become durable
   * atomically with the creation or repair of the database.
   */
  readonly prepare?: (disk: Readable, found: Found) => Promise<readonly StorageWrite[]>;
}

export async function openDatabase(
  folder: string,
  owner: DatabaseOwner,
  notice: (text: string) => void,
): Promise<Database> {
  const path = join(folder, DATABASE_FILE);
  await installDatabase(folder);
  const watermark = await readWatermark(folder);
  const isNew = !existsSync(path) && !(await readdir(folder)).some((name) => TRACE_OF_DATA.test(name));
  const hadTables = watermark?.hasTables !== false;
  const found: Found = { file: DATABASE_FILE, isNew, fault: "", hasLost: false, hadTables };
  let writes: readonly StorageWrite[] = [];
  if (isNew) await buildDatabase(folder, owner, found, () => Promise.resolve());
  else {
    const isThorough = owner.salvage !== undefined || watermark?.isSuspect === true;
    const { database, fault, lacksOneCommit } = await inspect(path, watermark, isThorough);
    if (database !== undefined)
      writes = await Promise.resolve(owner.prepare?.(database, found) ?? []).finally(() => database.close());
    else if (owner.salvage === undefined && !lacksOneCommit) {
      const hasOnlyMarker = watermark === undefined && !existsSync(path) && !existsSync(join(folder, IDENTITY_FILE));
      throw new StorageError(
        `${path} ${fault}. Nothing was changed. ${hasOnlyMarker ? GIT_ADVICE : ""}${SALVAGE_ADVICE}`,
      );
    } else notice(await salvage(folder, owner, { ...found, fault }, watermark));
  }
  await installDatabase(folder);
  await rm(`${path}.new`, { force: true });
  const database = await Database.open(path, "write");
  try {
    if (writes.length > 0) await database.commit(writes);
    return database;
  } catch (error) {
    await database.close();
    throw error;
  }
}

/** Opens the database for reading and checks it. The result has either the open database or a fault. */
export async function inspect(
  path: string,
  watermark: Watermark | undefined,
  isThorough: boolean,
): Promise<{ database?: Database; fault: string; lacksOneCommit?: boolean }> {
  if (!existsSync(path)) return { fault: "is missing, but this folder previously had data" };
  let database: Database | undefined;
  try {
    database = await Database.open(path, "read");
    const missing = (watermark?.number ?? 0) - database.number;
    if (missing > 0) {
      await database.close();
      const fault = `lacks the last ${missing} of the ${watermark!.number} commits that were written`;
      return { fault, lacksOneCommit: missing === 1 };
    }
    // Tables and the node's state are always checked, because no other node could repair the harm of a wrong vote.
    for (let steps = 0; isThorough || steps < START_STEPS;) {
      const store = await database.verifyStep();
      if (store === undefined) {
        await database.verifyPages();
        break;
      }
      if (store !== "meta") steps++;
    }
    return { database, fault: "" };
  } catch (error) {
    await database?.close();
    if (hasCode(error, "CORRUPT")) return { fault: `is corrupt: ${messageOf(error)}` };
    if (!hasCode(error, "FORMAT")) throw error;
    throw new StorageError(`${path} ${messageOf(error)}. Nothing was changed. Use the version that wrote it.`);
  }
}

/** Builds the database that will replace the folder's, and resolves with the notice for the operator. */
async function salvage(folder: string, owner: DatabaseOwner, found: Found, watermark?: Watermark): Promise<string> {
  const path = join(folder, DATABASE_FILE);
  const copy = await copyPathOf(path, "damaged");
  const kept = ["", "-wal"].filter((suffix) => existsSync(path + suffix));
  let records = 0;
  const fill = async (draft: Database) => {
    const number = await salvageRows(path, draft, owner.salvage ?? (() => "unsound"));
    found.hasLost = number === undefined || number < (watermark?.number ?? 0);
    records = draft.totalsOf("records").rows;
  };
  await buildDatabase(folder, owner, found, fill, async () => {
    for (const suffix of kept) await keepAs(path + suffix, copy + suffix);
    await syncFolder(folder);
  });
  return salvageNotice(path, found, records, kept.length === 0 ? undefined : copy);
}

export function salvageNotice(path: string, found: Found, records: number, copy: string | undefined): string {
  const outcome = found.hasLost
    ? `Acknowledged writes may be missing here. ${records} records were loaded, and the rest is fetched from other ` +
      "nodes that have it."
    : "The corruption was corrected, and nothing was lost.";
  return `${path} ${found.fault}. ${outcome}${copy === undefined ? "" : ` The corrupt file is kept as ${copy}.`}`;
}

/** Creates `tabring.db.next` with the rows from `fill` and the owner's writes. A failure leaves no file. */
export async function buildDatabase(
  folder: string,
  owner: DatabaseOwner,
  found: Found,
  fill: (draft: Database) => Promise<void>,
  beforeRename?: () => Promise<void>,
): Promise<void> {
  const path = join(folder, DATABASE_FILE);
  try {
    // The numbers continue, so that the watermark is valid for the old database and the new one.
    const draft = await Database.open(`${path}.new`, "draft", (await readWatermark(folder))?.number);
    try {
      await fill(draft);
      await draft.commit((await owner.prepare?.(draft, found)) ?? []);
    } finally {
      await draft.close();
    }
    await flush(`${path}.new`);
    await beforeRename?.();
    await rename(`${path}.new`, `${path}.next`);
  } finally {
    await rm(`${path}.new`, { force: true });
  }
  await syncFolder(folder);
}

/** Replaces the database with `tabring.db.next`, if that exists. */
export async function installDatabase(folder: string): Promise<void> {
  const path = join(folder, DATABASE_FILE);
  if (!existsSync(`${path}.next`)) return;
  await writeMarker(folder);
  // SQLite would apply the old write-ahead log to the new file.
  for (const suffix of ["-wal", "-shm"]) await rm(path + suffix, { force: true });
  await syncFolder(folder);
  await rename(`${path}.next`, path);
  await syncFolder(folder);
}

/** Prefers a hard link, which needs no space, and copies the file if the file system does not support links. */
export async function keepAs(path: string, copy: string): Promise<void> {
  try {
    await link(path, copy);
  } catch {
    await copyFile(path, copy, constants.COPYFILE_EXCL);
    await flush(copy);
  }
}

async function flush(path: string): Promise<void> {
  const file = await open(path, "r+");
  await file.datasync().finally(() => file.close());
}
