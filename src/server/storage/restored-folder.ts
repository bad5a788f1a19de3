/** Tells whether a server starts from a backup, and whether its operator wants the later writes to stay lost. */

import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { StorageError } from "../../base/errors.ts";
import { startsOf } from "../../core/dynamo/membership/server-starts.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import { recordedClock } from "../node/server-clock.ts";
import type { Readable } from "./database.ts";
import { nodeStateOf } from "./lost-writes.ts";

/** A file, unlike a flag, cannot stay in the configuration and roll the next restore back too. */
const ROLLBACK_FILE = "tabring.rollback";
const SAVING = { polls: 200, pollMs: 50 };

interface Origin {
  readonly startsFrom: Config["startsFrom"];
  /** Call this once the node has started. */
  readonly onStarted: (notice: (text: string) => void) => Promise<void>;
}

/** Call this before the server's clock is opened, because a snapshot is recognized by its lack of the clock's file. */
export async function originOf(folder: string, disk: Readable, keeps: boolean): Promise<Origin> {
  const file = join(folder, ROLLBACK_FILE);
  const view = (await nodeStateOf(disk))?.view;
  const hasData = keeps && view !== undefined;
  if (!existsSync(file)) {
    const isBackup = hasData && (await recordedClock(folder)) === undefined;
    return { startsFrom: isBackup ? "backup" : undefined, onStarted: () => Promise.resolve() };
  }
  if (!hasData)
    throw new StorageError(
      `${file} asks for a rollback, but this server keeps no data. Nothing was rolled back. Copy a snapshot into an ` +
        "empty folder and start with --keep (the option `keep`), or delete the file.",
    );
  const onStarted: Origin["onStarted"] = async (notice) => {
    // The file must outlive a crash until the database has the decision.
    for (let polls = 0; startsOf((await nodeStateOf(disk))?.view).rolledBack <= startsOf(view).latest; polls++) {
      if (polls === SAVING.polls)
        throw new StorageError(
          `The rollback could not be saved, and ${file} remains. Check the disk, and start again.`,
        );
      await setTimeout(SAVING.pollMs);
    }
    await rm(file);
    notice("Rolled back: devices will not send the writes again that this data folder lacks.");
  };
  return { startsFrom: "rollback", onStarted };
}
