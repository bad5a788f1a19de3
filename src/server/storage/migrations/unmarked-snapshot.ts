/**
 * A snapshot of release 0.6.0 or earlier lacks the empty `tabring.guests` that keeps guests away from restored data.
 * It is recognized by the files that every run of a server leaves, and is marked before this run creates any of them.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { StorageError } from "../../../base/errors.ts";
import { GUESTS_FILE, holdGuests } from "../guest-hold.ts";
import { DATABASE_FILE, causeOf } from "../private-files.ts";

/** Call this before the folder is opened, because opening can create a database too. */
export async function markEarlierSnapshot(folder: string): Promise<void> {
  const has = (name: string) => existsSync(join(folder, name));
  if (!has(DATABASE_FILE) || [GUESTS_FILE, "tabring.clock", "tabring.address", ".gitignore"].some(has)) return;
  await holdGuests(folder).catch((error: unknown) => {
    throw new StorageError(
      `${join(folder, GUESTS_FILE)} could not be written: ${causeOf(error)}. Nothing was changed. Make the folder ` +
        "writable, or start the server on a copy of it.",
    );
  });
}
