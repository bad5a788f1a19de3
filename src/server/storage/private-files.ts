/** File operations for the data folder. Its files hold secrets or data, so only their owner may read them. */

import { chmod, open, readFile, readdir, rename, rm, stat, writeFile, type FileHandle } from "node:fs/promises";
import { dirname, join } from "node:path";
import { types } from "node:util";

export const PRIVATE_MODE = 0o600;
/** A key in the `meta` store, which marks the database of `tabring dynamodb-dev`. */
export const DEVELOPMENT_KEY = "dynamodb-dev";
export const DATABASE_FILE = "tabring.db";
/** The data of release 0.3.0 and earlier. */
export const LOG_FILE = "tabring.log";
export const LOCK_FILE = "tabring.lock";
export const IDENTITY_FILE = "tabring.identity";
export const KEY_FILE = "tabring.key.pem";
/** Where release 0.5.0 kept the files of a new `.tabring`. */
export const GIT_SUBFOLDER = ".git";
/** Marks a folder as a copy whose server must not connect to the cluster's other servers. */
export const COPY_FILE = "tabring.copy";

const PRIVATE_NAME = /^tabring\.(db|log|identity|key|invite|pem|dynamodb|mailbox)\b/;

/** Creates an empty file. An existing file is removed first, because it would keep its permissions and open handles. */
export async function createPrivate(path: string): Promise<FileHandle> {
  await rm(path, { force: true });
  return open(path, "wx+", PRIVATE_MODE);
}

/** Replaces the file atomically and durably. After a failure the previous file is unchanged. */
export async function writePrivate(path: string, content: Uint8Array): Promise<void> {
  const draft = `${path}.new`;
  try {
    const file = await createPrivate(draft);
    try {
      await writeAll(file, content, 0);
      await file.datasync();
    } finally {
      await file.close();
    }
    await rename(draft, path);
  } catch (error) {
    await rm(draft, { force: true }).catch(() => {});
    throw error;
  }
  await syncFolder(dirname(path));
}

/** On a full disk, writing the same text again could leave the file empty. */
export async function writeIfChanged(path: string, text: string, mode?: number): Promise<void> {
  if ((await unlessMissing(readFile(path, "utf8"))) !== text) await writeFile(path, text, { mode });
}

/** Makes the files readable only by their owner. Earlier releases and backups may have left wider permissions. */
export async function restrictFiles(folder: string, notice: (text: string) => void): Promise<void> {
  if (process.platform === "win32") return;
  for (const name of (await readdir(folder)).filter((each) => PRIVATE_NAME.test(each))) {
    const path = join(folder, name);
    try {
      const status = await stat(path);
      if (status.isFile() && (status.mode & 0o077) !== 0) await chmod(path, PRIVATE_MODE);
    } catch (error) {
      notice(`Other accounts may be able to read ${path}: setting its mode to 600 failed (${messageOf(error)}).`);
    }
  }
}

/** An unused name for a copy of `path`, such as `tabring.log.damaged-20260131T120000Z`. */
export async function copyPathOf(path: string, label: "damaged" | "torn"): Promise<string> {
  const first = `${path}.${label}-${new Date().toISOString().replaceAll(/[-:]|\.\d+/g, "")}`;
  for (let count = 1; ; count++) {
    const candidate = count === 1 ? first : `${first}-${count}`;
    if ((await unlessMissing(stat(candidate))) === undefined) return candidate;
  }
}

/** Resolves with undefined if the file does not exist. All other errors are rethrown. */
export async function unlessMissing<Result>(operation: Promise<Result>): Promise<Result | undefined> {
  try {
    return await operation;
  } catch (error) {
    if (hasCode(error, "ENOENT")) return undefined;
    throw error;
  }
}

export async function writeAll(file: FileHandle, bytes: Uint8Array, offset: number): Promise<void> {
  for (let written = 0; written < bytes.length;) {
    const { bytesWritten } = await file.write(bytes, written, bytes.length - written, offset + written);
    written += bytesWritten;
  }
}

/** Makes the directory entry of a new or renamed file durable. Skipped on Windows, which cannot flush a directory. */
export async function syncFolder(folder: string): Promise<void> {
  if (process.platform === "win32") return;
  const handle = await open(folder, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Under Jest, Node's own errors come from another realm, and `instanceof` does not recognize them. */
const isError = (error: unknown): error is Error => error instanceof Error || types.isNativeError(error);

export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return isError(error) && codes.includes((error as NodeJS.ErrnoException).code ?? "");
}

export const isDiskFull = (error: unknown): boolean => hasCode(error, "ENOSPC", "EDQUOT");

/** Describes the cause of a failed file operation for the operator. */
export function causeOf(error: unknown): string {
  if (isDiskFull(error)) return "the disk is full";
  if (hasCode(error, "EACCES", "EPERM", "EROFS")) return "the disk is read-only, or this account may not write there";
  if (hasCode(error, "LOCKED")) return "another program has locked the database";
  if (hasCode(error, "EEXIST", "ENOTDIR")) return "a file is in its place";
  return messageOf(error);
}

export function messageOf(error: unknown): string {
  return isError(error) ? error.message : String(error);
}
