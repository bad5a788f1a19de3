/**
 * Ensures that only one server uses a data folder. `tabring.lock` records the holder's process id and start time,
 * because process ids are reused, especially in containers. Another container's processes cannot be seen at all, so
 * the folder also has a lock of the operating system (`system-lock.ts`).
 *
 * A crash leaves a stale lock behind. To replace it, a process must first acquire a second lock,
 * `tabring.lock.takeover`, so that only one process takes over. The second lock is acquired by the same procedure, so a
 * crash during a takeover does not block later servers either.
 *
 * A copy of a running server's folder has a lock of a living process too. That lock is replaced like a stale one, and
 * the folder is marked as a copy, because its node must not meet the original's cluster.
 *
 * Libraries such as proper-lockfile judge a lock by its age, so they take the folder from a paused server. The system's
 * lock alone would miss both a copy and a running server of 0.6.0, which holds only this file.
 */

import { randomBytes } from "node:crypto";
import { link, readFile, readdir, readlink, rename, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { StorageError } from "../../base/errors.ts";
import { type Holder, type Lock, placeLock, readLock, removeLock } from "./lock-file.ts";
import { COPY_FILE, DATABASE_FILE, LOCK_FILE, LOG_FILE, PRIVATE_MODE, hasCode } from "./private-files.ts";
import { takeSystemLock } from "./system-lock.ts";

/**
 * Locks the folder for this process and returns the function that unlocks it. Rejects with a StorageError while
 * another server uses the folder.
 */
export async function lockFolder(folder: string): Promise<() => Promise<void>> {
  const path = join(folder, LOCK_FILE);
  const token = randomBytes(12).toString("base64url");
  const unlockSystem = takeSystemLock(folder);
  if (unlockSystem === undefined) {
    const pid = (await readLock(path))?.holder?.pid;
    throw new StorageError(
      `The folder ${folder} is used by another server${pid === undefined ? "" : ` (process ${pid})`}. Nothing was ` +
        "changed. Stop that server, which may be in another container, or choose another folder.",
    );
  }
  heldTokens.add(token);
  try {
    const holder = await take(path, { pid: process.pid, started: await startOf(process.pid), token });
    if (holder !== undefined)
      throw new StorageError(
        `The folder ${folder} is used by another server (process ${holder}). Nothing was changed. Stop that ` +
          `server or choose another folder; if you are sure that no server is running, delete ${path}.`,
      );
  } catch (error) {
    heldTokens.delete(token);
    unlockSystem();
    throw error;
  }
  return async () => {
    // If the folder is no longer writable, the lock file remains. It becomes stale when this process exits.
    await removeLock(path, token).catch(() => {});
    heldTokens.delete(token);
    unlockSystem();
  };
}

/**
 * The locks that this process holds or is acquiring. Any other lock with this process id is from an earlier process.
 */
const heldTokens = new Set<string | undefined>();

/** Tries to acquire the lock at `path`. Returns undefined on success, or the id of the process that holds the lock. */
async function take(path: string, mine: Holder): Promise<number | undefined> {
  if (await placeLock(path, mine, link)) return undefined;
  const found = await readLock(path);
  const living = found?.holder !== undefined && (await isAlive(found.holder)) ? found.holder : undefined;
  if (living !== undefined && (living.file === found?.file || basename(path) !== LOCK_FILE)) return living.pid;
  const takeover = `${path}.takeover`;
  const rival = await take(takeover, mine);
  if (rival !== undefined) return rival;
  try {
    // Another process may have replaced or released the lock before we acquired the takeover lock.
    if (found !== undefined && (await readLock(path))?.text === found.text) {
      if (living !== undefined) {
        if (!(await isCopy(found, living, takeover))) return living.pid;
        // The mark comes first, because nothing else shows that this is a copy once the lock is replaced.
        await writeFile(join(dirname(path), COPY_FILE), "", { mode: PRIVATE_MODE });
      }
      await placeLock(path, mine, rename);
      if (found.label !== undefined) await rm(found.label, { force: true });
      return undefined;
    }
  } finally {
    await removeLock(takeover, mine.token);
  }
  return take(path, mine);
}

async function isAlive({ pid, started, token }: Holder): Promise<boolean> {
  if (pid === process.pid) return heldTokens.has(token);
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (!hasCode(error, "EPERM")) return false;
  }
  const now = await startOf(pid);
  return now === undefined || started === undefined || now === started;
}

/** Whether the holder of this lock uses another folder. This process must hold the lock at `takeover`. */
async function isCopy(lock: Lock, holder: Holder, takeover: string): Promise<boolean> {
  const own = (await readLock(takeover))!;
  // Some network file systems give a file a new inode number for each of its names.
  if (own.file !== own.holder?.file) return false;
  // Linux shows which data file the holder has open. That also identifies a copied lock of 0.3.0, which names no inode.
  const descriptors = `/proc/${holder.pid}/fd`;
  for (const name of await readdir(descriptors).catch(() => [])) {
    const data = await readlink(join(descriptors, name)).catch(() => "");
    if (![DATABASE_FILE, LOG_FILE].includes(basename(data))) continue;
    const beside = (file: string) => readLock(join(dirname(data), file)).catch(() => undefined);
    const original = await beside(LOCK_FILE);
    if (original?.text !== lock.text) continue;
    // A FUSE mount of the original has other inode numbers, but the original then has this process's lock too.
    return original.file !== lock.file && (await beside(basename(takeover)))?.text !== own.text;
  }
  return holder.file !== undefined;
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
