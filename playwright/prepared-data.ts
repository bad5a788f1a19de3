/** Copies the folder of `tabringOptions.dataFrom` for one test. The original is only read. */

import { existsSync } from "node:fs";
import { chmod, cp, readdir, stat, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { InvalidArgumentError } from "../src/host/driver/arguments.ts";
import { admitGuests } from "../src/server/storage/guest-hold.ts";
import { readLock } from "../src/server/storage/lock-file.ts";
import { COPY_FILE, DATABASE_FILE, LOCK_FILE, LOG_FILE } from "../src/server/storage/private-files.ts";
import { hasCode, messageOf } from "../src/server/storage/private-files.ts";
import type { Started } from "./app-server.ts";

/** Fills the empty folder `to`, calls `start`, and checks that the server has opened the copied data. */
export async function startOnCopy(from: string, to: string, start: () => Promise<Started>): Promise<Started> {
  const refusal = (fault: string, advice = "Name the data folder of a stopped server") =>
    new InvalidArgumentError(
      `\`tabringOptions.dataFrom\` is ${from}, which ${fault}. The test has no server. ${advice}.`,
    );
  const names = await readdir(from, { recursive: true }).catch((error: unknown) => {
    if (hasCode(error, "ENOENT")) throw refusal("does not exist");
    throw refusal(hasCode(error, "ENOTDIR") ? "is not a folder" : `cannot be read: ${messageOf(error)}`);
  });
  // An application may keep Tabring's files in a subfolder, beside its own.
  const stores = names.filter((name) => [DATABASE_FILE, LOG_FILE].includes(basename(name))).map(dirname);
  if (stores.length === 0) throw refusal(`has no ${DATABASE_FILE}`);
  for (const store of stores)
    if (await isInUse(join(from, store)))
      throw refusal("a running server uses", "Stop that server, or name a snapshot of its folder");

  // A copied symbolic link would let the test write to the original.
  await cp(from, to, { recursive: true, dereference: true, filter: (path) => !basename(path).startsWith(LOCK_FILE) });
  for (const name of await readdir(to, { recursive: true }))
    await chmod(join(to, name), (await stat(join(to, name))).mode | 0o200);
  // This mark keeps the test's server from contacting the other servers of the original's cluster.
  for (const store of stores) await writeFile(join(to, store, COPY_FILE), "");
  // The server would take the copy for a restored backup, and refuse the test's guests.
  for (const store of stores) await admitGuests(join(to, store));

  const started = await start().catch((cause: unknown) => {
    throw Object.assign(refusal("the server could not start from", messageOf(cause).replace(/\.$/, "")), { cause });
  });
  if (stores.some((store) => existsSync(join(to, store, LOCK_FILE)))) return started;
  await started.close();
  throw refusal(
    `has its data in ${join(from, stores[0]!)}, where the server did not look`,
    "Name a folder that has the same layout as the server's `dataFolder`",
  );
}

async function isInUse(folder: string): Promise<boolean> {
  const lock = await readLock(join(folder, LOCK_FILE));
  // A snapshot has a copy of its original's lock.
  if (lock?.holder === undefined || lock.holder.file !== lock.file) return false;
  try {
    return process.kill(lock.holder.pid, 0);
  } catch (error) {
    return hasCode(error, "EPERM");
  }
}
