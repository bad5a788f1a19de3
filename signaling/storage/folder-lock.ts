/**
 * Allows one server for each data folder. `tabring.lock` names the process that uses the folder and when it
 * started, because process ids are reused, above all in containers.
 *
 * A crash leaves its lock behind. The lock of a process that is gone is replaced, by one process at a time: the one
 * that holds a second lock, `tabring.lock.takeover`. That lock is taken in the same way, so a crash during a
 * takeover blocks nobody either.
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
          `server or choose another folder; if it is certain that none runs, delete ${path}.`,
      );
  } catch (error) {
    heldLocks.delete(mine);
    throw error;
  }
  return async () => {
    // If the folder is no longer writable, the lock stays. It blocks nobody once this process is gone.
    if ((await readFile(path, "utf8").catch(() => undefined)) === mine) await rm(path, { force: true }).catch(() => {});
    heldLocks.delete(mine);
  };
}

/** The locks that this process holds or is taking. Any other lock with its process id is from an earlier process. */
const heldLocks = new Set<string>();

/**
 * Writes the lock `mine` to `path`. Returns the living process that already holds it, or undefined if the lock is
 * now ours.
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
    // Another process may have replaced or freed it before we got the second lock.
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
 * The process that holds this lock, or undefined if it is gone. An unreadable lock was cut off by a power failure,
 * so nobody holds it.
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

/** When a process started, as a text that can only be compared for equality. Undefined if the system does not say. */
async function startOf(pid: number): Promise<string | undefined> {
  try {
    const [stat, boot] = await Promise.all([
      readFile(`/proc/${pid}/stat`, "utf8"),
      readFile("/proc/sys/kernel/random/boot_id", "utf8"),
    ]);
    // The 22nd field. The second one, the name, may contain anything but ends with the last parenthesis.
    const ticks = stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19];
    return ticks === undefined ? undefined : `${boot.trim()}/${ticks}`;
  } catch {
    return undefined;
  }
}

/**
 * Puts a complete file in place, so that nobody reads half of it. With `link` it returns false if a file is already
 * there; with `rename` it replaces that file.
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
