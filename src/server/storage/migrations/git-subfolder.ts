/**
 * Release 0.5.0 kept the files of a new `.tabring` in a subfolder named `.git`, which Vite does not serve. But
 * `git stash --all` deletes such a folder and many backup tools skip it, so a starting server moves the files out.
 *
 * Each file is renamed. The identity file goes first and the database last, so 0.5.0 refuses the folder in between.
 * After an interruption, the next start moves the rest.
 */

import { existsSync, readdirSync } from "node:fs";
import { rename, rm, rmdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { StorageError } from "../../../base/errors.ts";
import { openingErrorOf } from "../file-storage.ts";
import { lockFolder } from "../folder-lock.ts";
import {
  COPY_FILE,
  DATABASE_FILE,
  GIT_SUBFOLDER,
  IDENTITY_FILE,
  LOCK_FILE,
  LOG_FILE,
  causeOf,
  syncFolder,
} from "../private-files.ts";
import { kindOfLog } from "./released-log/marker.ts";

/** Files that must not replace another of the same name. */
const DATA = /^tabring\.(db|identity|history|key)/;
/** An operator creates these files to instruct the next start. */
const MARKS = [COPY_FILE, "tabring.rollback"];

function serverFilesIn(folder: string): string[] {
  try {
    const isOfServer = (name: string) => name.startsWith("tabring.") && !name.startsWith(LOCK_FILE);
    return readdirSync(folder).filter(isOfServer);
  } catch {
    // Whoever opens the folder reports why it cannot be read.
    return [];
  }
}

const dataIn = (folder: string): string[] => serverFilesIn(folder).filter((name) => DATA.test(name));

/** The folder that has the database and the identity of a data folder, for commands that change nothing. */
export function filesFolderOf(dataFolder: string): string {
  const hidden = resolve(dataFolder, GIT_SUBFOLDER);
  return serverFilesIn(hidden).length > 0 ? hidden : resolve(dataFolder);
}

/**
 * Moves a server's files out of `.git`, and resolves with the folder that has them. That is still the subfolder if the
 * move could not begin, because a server must also start on a full disk, and may have to salvage its database there.
 */
export async function leaveGitSubfolder(folder: string, notice: (text: string) => void): Promise<string> {
  const hidden = filesFolderOf(folder);
  if (hidden === folder) return folder;
  await refuseTwoCopies(folder, hidden);
  // A second server that starts at the same moment must be refused, instead of falling back to the subfolder.
  const unlock = await lockFolder(folder).catch((error: unknown) => {
    throw openingErrorOf(error, folder);
  });
  try {
    await moveFiles(hidden, folder).finally(unlock);
  } catch (error) {
    if (dataIn(folder).length > 0)
      throw new StorageError(
        `The server's files have only partly been moved from ${hidden} to ${folder}: ${causeOf(error)}. No data was ` +
          "lost. Fix the cause, and start the server again to finish the move.",
      );
    for (const name of MARKS) if (existsSync(join(folder, name))) await rename(join(folder, name), join(hidden, name));
    notice(
      `The server's files stay in ${hidden}, which "git stash --all" deletes and many backup tools skip. The next ` +
        `start tries again to move them. This attempt failed: ${causeOf(error)}`,
    );
    return hidden;
  }
  // The subfolder remains if it has other files.
  await rmdir(hidden).catch(() => {});
  notice(`The server's files have been moved from ${hidden} to ${folder}, where Git and backup tools keep them.`);
  return folder;
}

async function refuseTwoCopies(folder: string, hidden: string): Promise<void> {
  const twice = dataIn(folder).filter((name) => existsSync(join(hidden, name)));
  if ((await kindOfLog(folder)) === "log") twice.push(LOG_FILE);
  if (twice.length > 0)
    throw new StorageError(
      `There is data both in ${hidden} and in ${folder} (${twice.join(", ")}). Nothing was changed. To use a ` +
        `restored backup, move ${GIT_SUBFOLDER} away. Otherwise, move the files that do not belong here away.`,
    );
}

async function moveFiles(hidden: string, folder: string): Promise<void> {
  // A server of 0.5.0 locks only the subfolder.
  const unlock = await lockFolder(hidden);
  try {
    const rankOf = (name: string) => (name === IDENTITY_FILE ? 0 : name === DATABASE_FILE ? 2 : 1);
    for (const name of serverFilesIn(hidden).sort((a, b) => rankOf(a) - rankOf(b))) {
      await rename(join(hidden, name), join(folder, name));
      await Promise.all([syncFolder(folder), syncFolder(hidden)]);
    }
    // The outer folder gets a new one at every start.
    await rm(join(hidden, ".gitignore"), { force: true });
  } finally {
    await unlock();
  }
}
