/**
 * Moves a `.tabring` that has data out of the project, where releases up to 0.6.0 kept it. `default-folder.ts` decides
 * whether it moves, and where. After an interruption, the next start repeats or finishes the move.
 */

import { existsSync } from "node:fs";
import { cp, open, readdir, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { StorageError } from "../../../base/errors.ts";
import { DEFAULT_DATA_FOLDER } from "../../option-kinds.ts";
import { lockFolder } from "../folder-lock.ts";
import { isStampedAdmission } from "../guest-hold.ts";
import { LOCK_FILE, hasCode, syncFolder } from "../private-files.ts";
import { LOCATION_FILE } from "../project-records.ts";

/** The suffixes of the copy and of the original, during a move to another disk. */
const [COPY, MOVED] = [".copy", ".moved"];

/** Whether a move to another disk has been decided, but not finished. */
export const isPartlyMoved = (inside: string): boolean => existsSync(inside + MOVED);

export async function assertEmpty(inside: string, outside: string): Promise<void> {
  if ((await readdir(inside)).every((name) => name === ".gitignore")) return rm(inside, { recursive: true });
  throw new StorageError(
    `This project has data both in ${inside} and in ${outside}. Nothing was changed. Move the folder that you do not ` +
      "want to use away, and start again.",
  );
}

/** Rejects while a server runs on the folder, or on one below it. */
export async function assertUnused(inside: string): Promise<void> {
  for (const entry of await readdir(inside, { recursive: true, withFileTypes: true }))
    if (entry.name === LOCK_FILE) await lockFolder(entry.parentPath).then((unlock) => unlock());
}

/** One rename decides the move: that of the folder itself, or between disks that of the original, after the copy. */
export async function move(inside: string, outside: string, notice: (text: string) => void): Promise<void> {
  const hasData = (await readdir(inside)).length > 0;
  await rm(join(inside, LOCATION_FILE), { force: true });
  try {
    await rename(inside, outside);
    await Promise.all([syncFolder(dirname(outside)), syncFolder(dirname(inside))]);
  } catch (error) {
    if (!hasCode(error, "EXDEV")) throw error;
    try {
      await copyDurably(inside, outside + COPY);
      await rename(inside, inside + MOVED);
    } catch (error) {
      await rm(outside + COPY, { recursive: true, force: true });
      throw error;
    }
    await syncFolder(dirname(inside));
    await finishMove(inside, outside);
  }
  if (hasData) notice(`The data folder has been moved from ${inside} to ${outside}, outside the project.`);
}

async function copyDurably(from: string, to: string): Promise<void> {
  await rm(to, { recursive: true, force: true });
  // This copy is no backup, so it must not look like one.
  await cp(from, to, { recursive: true, filter: (path) => !isStampedAdmission(path) });
  for (const entry of await readdir(to, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isDirectory()) await syncFolder(path);
    else if (entry.isFile()) await open(path, "r+").then((file) => file.sync().finally(() => file.close()));
  }
  await Promise.all([syncFolder(to), syncFolder(dirname(to))]);
}

export async function finishMove(inside: string, outside: string): Promise<void> {
  if (existsSync(outside + COPY)) await rename(outside + COPY, outside);
  if (!existsSync(outside))
    throw new StorageError(
      `${inside + MOVED} is left from an interrupted move, and ${outside} is missing. Nothing was changed. Rename ` +
        `the former to ${DEFAULT_DATA_FOLDER}, and start again.`,
    );
  await syncFolder(dirname(outside));
  await rm(inside + MOVED, { recursive: true });
}
