/**
 * The default data folder. It lies outside the project, where no development server serves it and Git cannot delete it.
 * The project's `.tabring`, and every path below it, stands for that folder.
 *
 * A `.tabring` that has data is moved there at the first start. It stays in the project if it is a volume or a symbolic
 * link, or if there is no home folder that lasts as long as the project.
 */

import { existsSync, lstatSync, readdirSync, realpathSync, statSync, statfsSync } from "node:fs";
import { dirname, isAbsolute, join, resolve, sep } from "node:path";
import { StorageError } from "../../base/errors.ts";
import { DEFAULT_DATA_FOLDER } from "../option-kinds.ts";
import { assertEmpty, assertUnused, finishMove, isPartlyMoved, move } from "./migrations/project-folder.ts";
import { causeOf, hasCode } from "./private-files.ts";
import { LOCATION_FILE, dataHome, newRecord, recordOf, saveLocation, saveRecord } from "./project-records.ts";

/** What `statfs` reports on Linux for a container's own files (overlayfs), and for memory (tmpfs). */
const PASSING_FILE_SYSTEMS = [0x794c7630, 0x01021994];

interface Named {
  readonly project: string;
  /** The project's `.tabring`. */
  readonly inside: string;
  /** The path below it. */
  readonly below: string;
}

/** Undefined for a path that means just itself. Another project's `.tabring` does, unless the data has left it. */
function parsed(given: string, base: string): Named | undefined {
  const parts = resolve(base, given).split(sep);
  const index = parts.lastIndexOf(DEFAULT_DATA_FOLDER);
  const inside = parts.slice(0, index + 1).join(sep);
  if (index < 0 || !existsSync(dirname(inside))) return undefined;
  const project = realpathSync(dirname(inside));
  const isDefault = inside === resolve(base, DEFAULT_DATA_FOLDER);
  if (!isDefault && (hasFiles(inside) || recordOf(project, dataHome()) === undefined)) return undefined;
  return { project, inside, below: parts.slice(index + 1).join(sep) };
}

/** Whether the project's `.tabring` is more than the note that says where the data is. */
function hasFiles(inside: string): boolean {
  const status = lstatSync(inside, { throwIfNoEntry: false });
  if (status === undefined || !status.isDirectory()) return status !== undefined;
  const names = readdirSync(inside).filter((name) => ![".gitignore", ".DS_Store"].includes(name));
  // An empty folder may be a new volume.
  return names.length !== 1 || names[0] !== LOCATION_FILE;
}

/** Where a data folder is now, for commands that change nothing. @throws StorageError */
export function findDataFolder(given = DEFAULT_DATA_FOLDER, base = "."): string {
  const [named, home] = [parsed(given, base), dataHome()];
  const record = named === undefined || hasFiles(named.inside) ? undefined : recordOf(named.project, home);
  return record === undefined ? resolve(base, given) : join(home!, record.name, named!.below);
}

/** Servers that start together in one process may have folders below the same `.tabring`. */
let lastTurn: Promise<unknown> = Promise.resolve();
/** `serveApp` and the plugin place a folder that `startServer` then places again, and one notice is enough. */
let lastStayed: string | undefined;

/** Resolves with the absolute path for a server that is starting, after any move. Rejects with a StorageError. */
export function placeDataFolder(
  given: string | undefined,
  notice: (text: string) => void,
  base = ".",
): Promise<string> {
  const path = given ?? DEFAULT_DATA_FOLDER;
  const placing = lastTurn.then(async () => {
    const named = parsed(path, base);
    return named === undefined ? resolve(base, path) : join(await place(named, notice), named.below);
  });
  lastTurn = placing.catch(() => {});
  return placing;
}

async function place({ project, inside }: Named, notice: (text: string) => void): Promise<string> {
  const home = dataHome();
  const known = recordOf(project, home);
  const stay = (why: string): string => {
    if (inside !== lastStayed)
      notice(`The data folder is ${inside}, inside the project, because ${why}. "git clean -x" would delete it.`);
    return (lastStayed = inside);
  };
  if (home === undefined) return stay("this account has no home folder");
  const record = known ?? newRecord(project, home);
  const outside = join(home, record.name);
  if (isPartlyMoved(inside)) await finishMove(inside, outside);
  const hasInside = hasFiles(inside);
  if (hasInside && isVolume(inside)) return inside;
  if (hasInside && existsSync(outside)) await assertEmpty(inside, outside);
  if (!existsSync(outside) && !outlasts(home, project)) return stay("the home folder would not outlast this container");
  if (hasInside && existsSync(inside)) await assertUnused(inside);
  try {
    if (known?.project !== project) await saveRecord(home, record.name, project);
    if (hasInside && existsSync(inside)) await move(inside, outside, notice);
  } catch (error) {
    if (isPartlyMoved(inside))
      throw new StorageError(
        `${inside} has only partly been moved to ${outside}: ${causeOf(error)}. No data was lost. Fix the cause, and ` +
          "start the server again to finish the move.",
      );
    // A volume from the same disk shows itself only in this way.
    if (hasCode(error, "EBUSY") && process.platform === "linux") return inside;
    if (!existsSync(outside)) return stay(`${home} cannot be used: ${causeOf(error)}`);
  }
  if (known === undefined && existsSync(join(inside, LOCATION_FILE)))
    notice(`This project is a copy of another one, and gets a new data folder of its own: ${outside}`);
  // The project may be read-only, and its inode and path still lead to the folder.
  await saveLocation(project, record, known === undefined || hasInside).catch(() => {});
  return outside;
}

/** Whether the operator has put the folder, or a part of it, on another disk. */
function isVolume(inside: string): boolean {
  const { dev } = statSync(dirname(inside));
  const isElsewhere = (path: string) => lstatSync(path).isSymbolicLink() || lstatSync(path).dev !== dev;
  if (!lstatSync(inside).isDirectory() || lstatSync(inside).dev !== dev) return true;
  return readdirSync(inside, { withFileTypes: true }).some(
    (entry) => !entry.isFile() && isElsewhere(join(inside, entry.name)),
  );
}

/** False if the project is on a volume, and the home folder is only in a container or in memory. */
function outlasts(home: string, project: string): boolean {
  if (isAbsolute(process.env["XDG_DATA_HOME"] ?? "")) return true;
  let existing = home;
  while (!existsSync(existing)) existing = dirname(existing);
  const { dev } = statSync(existing);
  if (dev === statSync(project).dev) return true;
  const isContainer = existsSync("/.dockerenv") || existsSync("/run/.containerenv");
  return !PASSING_FILE_SYSTEMS.includes(statfsSync(existing).type) && !(isContainer && dev === statSync("/").dev);
}
