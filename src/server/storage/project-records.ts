/**
 * Which folder in the user's data home belongs to which project. Beside each folder `NAME` lies its record `NAME.json`,
 * and the project has that name in `.tabring/location`. Each clue covers a case in which the others fail:
 *
 *   the project folder's inode  it was moved or renamed, and `git clean` has removed the location
 *   the location                it was moved to another disk
 *   the project's path          it was cloned, deployed or built into an image again
 */

import { createHash } from "node:crypto";
import { existsSync, readFileSync, readdirSync, statSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { basename, isAbsolute, join } from "node:path";
import * as v from "valibot";
import { StorageError } from "../../base/errors.ts";
import { DEFAULT_DATA_FOLDER } from "../option-kinds.ts";
import { writePrivate } from "./private-files.ts";

export const LOCATION_FILE = "location";

const recordSchema = v.pipe(v.string(), v.parseJson(), v.object({ project: v.string(), inode: v.string() }));

export interface ProjectRecord extends v.InferOutput<typeof recordSchema> {
  readonly name: string;
}

/** The folder for the data of all projects. Undefined if this account has no home folder. */
export function dataHome(): string | undefined {
  const { XDG_DATA_HOME = "", LOCALAPPDATA = "" } = process.env;
  if (isAbsolute(XDG_DATA_HOME)) return join(XDG_DATA_HOME, "tabring");
  if (process.platform === "win32" && isAbsolute(LOCALAPPDATA)) return join(LOCALAPPDATA, "tabring");
  const home = attempt(homedir);
  if (home === undefined || !isAbsolute(home) || !existsSync(home)) return undefined;
  return join(home, process.platform === "darwin" ? "Library/Application Support" : ".local/share", "tabring");
}

function attempt<Result>(operation: () => Result): Result | undefined {
  try {
    return operation();
  } catch {
    return undefined;
  }
}

/** File systems reuse an inode's number at once, so it counts only with the time of its creation. Empty if unknown. */
function inodeOf(project: string): string {
  const status = statSync(project, { bigint: true, throwIfNoEntry: false });
  return status === undefined || status.birthtimeNs === 0n ? "" : `${status.ino}/${status.birthtimeNs}`;
}

function locationIn(project: string): string | undefined {
  const text = attempt(() => readFileSync(join(project, DEFAULT_DATA_FOLDER, LOCATION_FILE), "utf8"));
  return text?.trim().split("\n").at(-1) || undefined;
}

function recordsIn(home: string): ProjectRecord[] {
  return (attempt(() => readdirSync(home)) ?? []).flatMap((file) => {
    const text = file.endsWith(".json") && attempt(() => readFileSync(join(home, file), "utf8"));
    const record = v.safeParse(recordSchema, text);
    return record.success ? { ...record.output, name: basename(file, ".json") } : [];
  });
}

/**
 * Undefined for a project that has no folder in the data home, such as a copy of another project.
 *
 * @throws StorageError if the project's data is somewhere else.
 */
export function recordOf(project: string, home: string | undefined): ProjectRecord | undefined {
  const records = home === undefined ? [] : recordsIn(home);
  const [inode, location] = [inodeOf(project), locationIn(project)];
  const byInode = records.find((record) => inode !== "" && record.inode === inode);
  if (byInode !== undefined) return byInode;
  if (location === undefined) return records.find((record) => record.project === project);
  const named = records.find(({ name }) => name === location);
  if (named !== undefined) {
    const isOwn =
      locationIn(named.project) === location || (named.inode !== "" && inodeOf(named.project) === named.inode);
    return named.project !== project && isOwn ? undefined : named;
  }
  // The operator has brought the folder along without its record.
  if (home !== undefined && location === basename(location) && existsSync(join(home, location)))
    return { name: location, project: "", inode };
  throw new StorageError(
    `The data of ${project} is in a folder named ${location}, which is not in ${home ?? "a home folder"}. Another ` +
      "account, computer or container has it. Nothing was changed. Copy that folder here, or name it with --data " +
      `(the option \`dataFolder\`). To start a new cluster instead, delete ${join(project, DEFAULT_DATA_FOLDER)}.`,
  );
}

/** The name is not random, so that two servers which start at the same moment agree on it. */
export function newRecord(project: string, home: string): ProjectRecord {
  const inode = inodeOf(project);
  const stem =
    basename(project)
      .replace(/[^\p{L}\p{N}_-]+/gu, "-")
      .replace(/^-+/, "")
      .slice(0, 40) || "project";
  for (let count = 0; ; count++) {
    const name = `${stem}-${createHash("sha256").update([project, inode, count].join()).digest("hex").slice(0, 8)}`;
    if (!recordsIn(home).some((other) => other.name === name && other.project !== project))
      return { name, project, inode };
  }
}

/** Saves the record of a project that is new or has moved. */
export async function saveRecord(home: string, name: string, project: string): Promise<void> {
  await mkdir(home, { recursive: true, mode: 0o700 });
  await writePrivate(
    join(home, `${name}.json`),
    Buffer.from(`${JSON.stringify({ project, inode: inodeOf(project) })}\n`),
  );
}

/**
 * Writes the location if the project is new to the record. A missing one is not written again otherwise, because
 * `git stash pop` would then fail to bring it back.
 */
export async function saveLocation(project: string, record: ProjectRecord, isNew: boolean): Promise<void> {
  if (locationIn(project) === record.name || (!isNew && record.inode === inodeOf(project))) return;
  const folder = join(project, DEFAULT_DATA_FOLDER);
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, ".gitignore"), "*\n");
  const text = `# Tabring keeps this project's data in the user's data home. "npx tabring folder" prints the path.\n`;
  await writeFile(join(folder, LOCATION_FILE), `${text}${record.name}\n`);
}
