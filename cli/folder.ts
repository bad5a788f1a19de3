/** `tabring folder` and `tabring admit-guests`, which work on a data folder whether or not its server is running. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { findDataFolder } from "../src/server/storage/default-folder.ts";
import { filesFolderOf } from "../src/server/storage/migrations/git-subfolder.ts";
import { admitGuests as admit } from "../src/server/storage/guest-hold.ts";
import { DATABASE_FILE, causeOf } from "../src/server/storage/private-files.ts";
import { LOCATION_FILE } from "../src/server/storage/project-records.ts";
import { usageFailure } from "./arguments.ts";
import type { Command } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";

export const folder: Command = {
  summary: "print the path of this project's data folder",
  operands: [],
  details: `Prints where a server that is started in the current directory keeps its data by default. Exits with 3 if no
server has run here.

  cat "$(tabring folder)/tabring.invite"`,
  flags: {},
  isOffline: true,
  async run({ isJson, terminal }) {
    const path = findDataFolder();
    if (!existsSync(path) || existsSync(join(path, LOCATION_FILE)))
      throw new CommandFailure(
        "notFound",
        "This directory has no data folder. Run the command where the server starts.",
      );
    await (isJson ? terminal.json({ folder: path }) : terminal.lines([path]));
  },
};

export const admitGuests: Command = {
  summary: "let guests into a server that has been restored from a backup",
  operands: [],
  details: `A server refuses guests after a restore, because the backup lacks later revocations, erasures and role
changes. Repeat those first. A running server admits guests at once.

  tabring admit-guests --data /var/lib/tabring`,
  flags: { data: ["FOLDER", "the server's data folder (default: this project's)"] },
  isOffline: true,
  async run({ flags, isJson, terminal }) {
    const path = filesFolderOf(findDataFolder(flags["data"]));
    if (!existsSync(join(path, DATABASE_FILE)))
      throw usageFailure(`${path} is not a server's folder`, "Set --data to the restored data folder");
    await admit(path).catch((error: unknown) => {
      throw new CommandFailure(
        "failed",
        `Guests are still refused, because ${path} cannot be changed: ${causeOf(error)}.`,
      );
    });
    if (isJson) await terminal.json({ admitted: true });
    else if (!terminal.isQuiet) await terminal.lines([`The server of ${path} admits guests.`]);
  },
};
