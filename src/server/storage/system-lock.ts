/**
 * A lock of the operating system on a data folder. Unlike a process id, it is also seen from another container, and it
 * ends with its process. Node has no call for such locks, so this holds a write transaction on an empty database.
 */

import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { LOCK_FILE, PRIVATE_MODE } from "./private-files.ts";

const SQLITE_BUSY = 5;

/** Returns the function that unlocks, or undefined if the lock is taken. Where locks do not work, it succeeds. */
export function takeSystemLock(folder: string): (() => void) | undefined {
  const path = join(folder, `${LOCK_FILE}.system`);
  // A start that is refused must leave the folder as it was.
  const isNew = !existsSync(path);
  let database: { exec(sql: string): void; close(): void } | undefined;
  try {
    if (isNew) writeFileSync(path, "", { flag: "a", mode: PRIVATE_MODE });
    // Bun lacks this module, so an import would keep the server from loading there.
    database = new (process.getBuiltinModule("node:sqlite").DatabaseSync)(path);
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE");
  } catch (error) {
    database?.close();
    if ((error as { errcode?: number }).errcode === SQLITE_BUSY) return undefined;
    database = undefined;
  }
  return () => {
    database?.close();
    database = undefined;
    try {
      if (isNew) rmSync(path, { force: true });
    } catch {
      // The file alone locks nothing.
    }
  };
}
