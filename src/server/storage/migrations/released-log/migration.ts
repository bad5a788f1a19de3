/**
 * Migrates the data folder of an earlier release from its log to a database. The steps are:
 *
 *   build     the log is copied to a new database (`copy-log.ts`). Nothing reads that database yet, so after a
 *             failure or a crash the folder still belongs to the earlier release, and the migration starts over
 *   commit    one rename replaces the log with the marker (`marker.ts`), so earlier releases refuse the folder
 *   install   the database gets its name, and the other files of the log are removed. Any later start finishes this
 *
 * A torn tail is kept as `tabring.log.torn-TIME`, and a cut or salvaged log as `tabring.log.damaged-TIME`; `replay.ts`
 * defines these conditions.
 */

import { createReadStream, existsSync } from "node:fs";
import { rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { StorageError } from "../../../../base/errors.ts";
import {
  type DatabaseOwner,
  type Found,
  SALVAGE_ADVICE,
  buildDatabase,
  installDatabase,
  keepAs,
  salvageNotice,
} from "../../database-opening.ts";
import type { Database } from "../../database.ts";
import {
  DATABASE_FILE,
  LOG_FILE,
  causeOf,
  copyPathOf,
  isDiskFull,
  unlessMissing,
  writePrivate,
} from "../../private-files.ts";
import { copyLog } from "./copy-log.ts";
import { kindOfLog, writeMarker } from "./marker.ts";
import type { Replay } from "./replay.ts";

/** The watermark, and the unfinished outputs of a compaction and a repair, which may hold deleted values. */
const SIDE_FILES = [`${LOG_FILE}.end`, `${LOG_FILE}.next`, `${LOG_FILE}.new`] as const;

/** Whether the folder's data is in a log, or was before that log was lost. */
export async function isReleasedFolder(folder: string): Promise<boolean> {
  if (existsSync(join(folder, DATABASE_FILE))) return false;
  const kind = await kindOfLog(folder);
  if (kind !== "missing") return kind !== "marker";
  return SIDE_FILES.slice(0, 2).some((name) => existsSync(join(folder, name)));
}

/** Call this at each start, with the folder locked. In a folder that needs no migration, it maintains the marker. */
export async function migrateFolder(
  folder: string,
  owner: DatabaseOwner,
  notice: (text: string) => void,
): Promise<void> {
  const [log, database] = [join(folder, LOG_FILE), join(folder, DATABASE_FILE)];
  if (await isReleasedFolder(folder)) await migrate(folder, owner, notice);
  else if (existsSync(database)) {
    if ((await kindOfLog(folder)) === "log")
      throw new StorageError(
        `${folder} has data both in ${DATABASE_FILE} and in ${LOG_FILE}, the file of Tabring 0.3.0 and earlier. ` +
          `Nothing was changed. To continue with ${DATABASE_FILE}, move ${LOG_FILE} out of the folder. To restore a ` +
          "backup, copy it to an empty folder.",
      );
    // A server must also start on a full disk.
    await writeMarker(folder).catch((error: unknown) =>
      notice(`${log} could not be written: ${causeOf(error)}. Do not start an earlier release on this folder.`),
    );
  }
  for (const name of SIDE_FILES) await rm(join(folder, name), { force: true });
}

async function migrate(folder: string, owner: DatabaseOwner, notice: (text: string) => void): Promise<void> {
  const [log, database] = [join(folder, LOG_FILE), join(folder, DATABASE_FILE)];
  const before = await unlessMissing(stat(log));
  const megabytes = Math.ceil((before?.size ?? 0) / 1e6);
  const found = { file: LOG_FILE, isNew: false, fault: "", hasLost: false, hadTables: true };
  const reports: string[] = [];
  let replay: Replay | undefined;
  let records = 0;

  const fill = async (draft: Database): Promise<void> => {
    replay = await copyLog(folder, draft, owner);
    if (replay.condition === "corrupt" && owner.salvage === undefined)
      throw new StorageError(`${log} ${replay.fault}. Nothing was changed. ${SALVAGE_ADVICE}`);
    const { fault, hasLost, watermark } = replay;
    Object.assign(found, { fault, hasLost, hadTables: watermark?.hasTables !== false });
    records = draft.totalsOf("records").rows;
  };

  notice(`Migrating ${log} (${megabytes} MB) to SQLite. It is safe to interrupt this.`);
  try {
    // An earlier release may have written to the log since an interrupted migration built this file.
    await rm(`${database}.next`, { force: true });
    await buildDatabase(folder, owner, found, fill);
    // The lock does not catch a server in another container.
    const after = await unlessMissing(stat(log));
    if (after?.ino !== before?.ino || after?.size !== before?.size)
      throw new StorageError(`${log} is being written by another server. Nothing was changed. Stop that server first.`);
    if (found.fault !== "") reports.push(await keepDamaged(log, found, records));
    else if (replay?.condition === "torn") reports.push(await keepTornTail(log, replay.end));
    await installDatabase(folder);
  } catch (error) {
    // After the commit, the new file has the only copy of the data.
    if ((await kindOfLog(folder)) === "marker") throw error;
    await rm(`${database}.next`, { force: true });
    if (error instanceof StorageError) throw error;
    const advice = isDiskFull(error) ? `Free about ${2 * megabytes + 1} MB` : "Fix the cause";
    throw new StorageError(
      `${log} could not be migrated to SQLite: ${causeOf(error)}. Nothing was changed, and the earlier release can ` +
        `still use the folder. ${advice}, then start this version again.`,
    );
  }
  for (const report of reports) notice(report);
  notice(`Migrated ${records} records to ${database}. Tabring 0.3.0 and earlier can no longer use this folder.`);
}

async function keepDamaged(log: string, found: Found, records: number): Promise<string> {
  const copy = existsSync(log) ? await copyPathOf(log, "damaged") : undefined;
  if (copy !== undefined) await keepAs(log, copy);
  // If the log is corrupt, the output of an interrupted compaction may hold the only intact copy of some records.
  const next = `${log}.next`;
  if (existsSync(next)) await keepAs(next, await copyPathOf(next, "damaged"));
  return salvageNotice(log, found, records, copy);
}

async function keepTornTail(log: string, start: number): Promise<string> {
  const [copy, tail] = [await copyPathOf(log, "torn"), await buffer(createReadStream(log, { start }))];
  await writePrivate(copy, tail);
  return (
    `Moved ${tail.length} bytes of an interrupted write from the end of ${log} to ${copy}. ` +
    "That write was never acknowledged."
  );
}
