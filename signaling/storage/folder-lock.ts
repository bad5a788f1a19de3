/**
 * Ensures that only one server uses a data folder. `tabring.lock` records the holder's process id and start time,
 * because process ids are reused, especially in containers.
 *
 * A crash leaves a stale lock behind. To replace it, a process must first acquire a second lock,
 * `tabring.lock.takeover`, so that only one process takes over. The second lock is acquired by the same procedure, so a
 * crash during a takeover does not block later servers either.
 */

import { randomUUID } from "node:crypto";
import { link, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { StorageError } from "../../src/base/errors.ts";

/**
 * Locks the folder for this process and returns the function that unlocks it. Rejects with a StorageError while
 * another server uses the folder.
 */
export async function lockFolder(folder: string): Promise<() => Promise<void>> {
  const path = join(folder, "tabring.lock");
  const mine = JSON.stringify({ pid: process.pid, started: await startOf(process.pid), token: randomUUID() });
  heldLocks.add(mine);
  try {
    const holder = await take(path, mine);
    if (holder !== undefined)
      throw new StorageError(
        `The folder ${folder} is used by another server (process ${holder}). Nothing was changed. Stop that ` +
          `server or choose another folder; if you are sure that no server is running, delete ${path}.`,
      );
  } catch (error) {
    heldLocks.delete(mine);
    throw error;
  }
  return async () => {
    // If the folder is no longer writable, the lock file remains. It becomes stale when this process exits.
    if ((await readFile(path, "utf8").catch(() => undefined)) === mine) await rm(path, { force: true }).catch(() => {});
    heldLocks.delete(mine);
  };
}

/**
 * The locks that this process holds or is acquiring. Any other lock with this process id is from an earlier process.
 */
const heldLocks = new Set<string>();

/**
 * Tries to acquire the lock at `path` by writing `mine`. Returns undefined on success, or the id of the running process
 * that holds the lock.
 */
async function take(path: string, mine: string): Promise<number | undefined> {
  if (await place(path, mine, link)) return undefined;
  const found = await readLock(path);
  const holder = found === undefined ? undefined : await livingHolder(found);
  if (holder !== undefined) return holder;
  const takeover = `${path}.takeover`;
  const rival = await take(takeover, mine);
  if (rival !== undefined) return rival;
  try {
    // Another process may have replaced or released the lock before we acquired the takeover lock.
    if (found !== undefined && (await readLock(path)) === found) {
      await place(path, mine, rename);
      return undefined;
    }
  } finally {
    await rm(takeover, { force: true });
  }
  return take(path, mine);
}

async function readLock(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, "utf8");
  } catch (error) {
    if (hasCode(error, "ENOENT")) return undefined;
    throw error;
  }
}

/**
 * Returns the id of the process that holds this lock, or undefined if it has exited. An unparsable lock file was
 * truncated by a power failure, so it is stale.
 */
async function livingHolder(lock: string): Promise<number | undefined> {
  let holder: { pid?: unknown; started?: unknown };
  try {
    holder = JSON.parse(lock) as typeof holder;
  } catch {
    return undefined;
  }
  const pid = typeof holder?.pid === "number" ? holder.pid : 0;
  if (pid <= 0) return undefined;
  if (pid === process.pid) return heldLocks.has(lock) ? pid : undefined;
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (!hasCode(error, "EPERM")) return undefined;
  }
  const started = await startOf(pid);
  return started !== undefined && typeof holder.started === "string" && started !== holder.started ? undefined : pid;
}

/** Returns a process's start time as an opaque string, or undefined if the system does not provide it. */
async function startOf(pid: number): Promise<string | undefined> {
  try {
    const [stat, boot] = await Promise.all([
      readFile(`/proc/${pid}/stat`, "utf8"),
      readFile("/proc/sys/kernel/random/boot_id", "utf8"),
    ]);
    // The start time is field 22. Field 2, the name, may contain any character but ends at the last parenthesis.
    const ticks = stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19];
    return ticks === undefined ? undefined : `${boot.trim()}/${ticks}`;
  } catch {
    return undefined;
  }
}

/**
 * Creates the file atomically, so that readers never see partial content. With `link`, returns false if the file
 * already exists; with `rename`, replaces it.
 */
async function place(path: string, content: string, how: typeof link): Promise<boolean> {
  const draft = `${path}.${randomUUID()}`;
  try {
    await writeFile(draft, content, { mode: 0o600 });
    await how(draft, path);
    return true;
  } catch (error) {
    if (hasCode(error, "EEXIST")) return false;
    throw error;
  } finally {
    await rm(draft, { force: true });
  }
}

export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return error instanceof Error && codes.includes((error as NodeJS.ErrnoException).code ?? "");
}
