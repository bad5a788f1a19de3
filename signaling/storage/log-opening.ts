/**
 * Opens the log of a locked folder and repairs it if allowed. The conditions are defined in `log-replay.ts`.
 *
 *   torn          the tail is copied to `tabring.log.torn-TIME`, and the log is truncated
 *   cut           the file is kept as `tabring.log.damaged-TIME` and replaced by a new log
 *   corrupt       the same as for cut, but only in a salvage; otherwise opening fails
 *
 * A repair takes effect atomically. If it is interrupted, it is repeated at the next start.
 */

import { constants } from "node:fs";
import { copyFile, link, open, readdir, rename, rm, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { StorageError } from "../../src/base/errors.ts";
import type { StorageWrite } from "../../src/driver/ports.ts";
import { LogReader } from "./log-format.ts";
import { type Replay, emptyReplay, replayLog } from "./log-replay.ts";
import { LogRewrite } from "./log-rewrite.ts";
import type { WriteCheck } from "./log-salvage.ts";
import { readWatermark } from "./log-watermark.ts";
import { LOG_FILE, copyPathOf, syncFolder, unlessMissing, writePrivate } from "./private-files.ts";

export const SALVAGE_ADVICE =
  "Nothing was changed. Restore the folder from a backup, or start the server once with --salvage (the option " +
  "`salvage`): it keeps a copy of the corrupt log, loads what is intact and fetches the rest from other nodes.";

/** Any of these files shows that the folder has had a log. */
const TRACE_OF_A_LOG = /^tabring\.(identity|log\.(end|next|damaged|torn))/;

/** Hooks through which the user of a log takes part in opening it. */
export interface LogOwner {
  /** If set, a corrupt or missing log is salvaged instead of refused. */
  readonly salvage?: WriteCheck | undefined;
  /**
   * Called with the replayed log before any file is changed, and may reject the log by throwing. The returned writes
   * become durable atomically with the creation or repair of the log.
   */
  readonly prepare?: (replay: Replay, isNew: boolean) => Promise<readonly StorageWrite[]>;
}

export interface OpenedLog extends Replay {
  readonly file: FileHandle;
}

export async function openLog(folder: string, owner: LogOwner, notice: (text: string) => void): Promise<OpenedLog> {
  const path = join(folder, LOG_FILE);
  const watermark = await readWatermark(`${path}.end`);
  const file = await unlessMissing(open(path, "r+"));
  try {
    const reader = file && new LogReader(file, (await file.stat()).size);
    const isNew = file === undefined && !(await readdir(folder)).some((name) => TRACE_OF_A_LOG.test(name));
    let replay = emptyReplay(watermark);
    if (reader !== undefined) replay = await replayLog(path, reader, watermark, owner.salvage);
    else if (!isNew)
      replay = {
        ...replay,
        condition: "corrupt",
        fault: "is missing, but this folder previously had a log",
        hasLost: true,
      };
    if (replay.condition === "corrupt" && owner.salvage === undefined)
      throw new StorageError(`${path} ${replay.fault}. ${SALVAGE_ADVICE}`);
    const writes = (await owner.prepare?.(replay, isNew)) ?? [];
    replay.contents.apply(writes);
    if (file !== undefined && reader !== undefined && replay.fault === "" && writes.length === 0) {
      if (replay.condition === "torn") await truncateTornTail(path, file, reader, replay.end, notice);
      // The previous process may have ended between its last write and the flush.
      await file.datasync();
      // These are left over from an interrupted rewrite, and hold nothing that the log lacks.
      for (const draft of [`${path}.next`, `${path}.new`]) await rm(draft, { force: true });
      return { ...replay, file };
    }
    await file?.close();
    return await replaceLog(folder, replay, file !== undefined, notice);
  } catch (error) {
    await file?.close().catch(() => {});
    throw error;
  }
}

async function truncateTornTail(
  path: string,
  file: FileHandle,
  reader: LogReader,
  end: number,
  notice: (text: string) => void,
): Promise<void> {
  const copy = await copyPathOf(path, "torn");
  await writePrivate(copy, await reader.bytes(end, reader.size - end));
  await file.truncate(end);
  notice(
    `Moved ${reader.size - end} bytes of an interrupted write from the end of ${path} to ${copy}. ` +
      "That write was never acknowledged.",
  );
}

async function replaceLog(
  folder: string,
  replay: Replay,
  exists: boolean,
  notice: (text: string) => void,
): Promise<OpenedLog> {
  const path = join(folder, LOG_FILE);
  const copy = exists ? await copyPathOf(path, "damaged") : undefined;
  const rewrite = await LogRewrite.create(`${path}.new`, replay.contents);
  try {
    await rewrite.copy();
    await rewrite.finish();
    if (copy !== undefined) await keepAs(path, copy);
    // If the log is corrupt, the output of an interrupted compaction may hold the only intact copy of some records.
    await unlessMissing(rename(`${path}.next`, await copyPathOf(`${path}.next`, "damaged")));
    await syncFolder(folder);
    await rename(rewrite.path, path);
    await syncFolder(folder);
  } catch (error) {
    await rewrite.discard();
    throw error;
  }
  replay.contents.hasReplacedData = false;
  if (replay.fault !== "") {
    const outcome = replay.hasLost
      ? `Acknowledged writes may be missing here. ${replay.contents.stores.records.size} records were loaded, and ` +
        "the rest is fetched from other nodes that have it."
      : "The corruption was corrected, and nothing was lost.";
    notice(`${path} ${replay.fault}. ${outcome}${copy === undefined ? "" : ` The corrupt file is kept as ${copy}.`}`);
  }
  const { file, lastStart, end, number } = rewrite;
  return { ...replay, file, lastStart, end, number, isLegacy: false };
}

/** Prefers a hard link, which needs no space, and copies the file if the file system does not support links. */
async function keepAs(path: string, copy: string): Promise<void> {
  try {
    await link(path, copy);
  } catch {
    await copyFile(path, copy, constants.COPYFILE_EXCL);
    const file = await open(copy, "r+");
    await file.datasync().finally(() => file.close());
  }
}
