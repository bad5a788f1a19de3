/** `tabring snapshot`: copies a server's data folder, with its tables, while the server keeps running. */

import { filesFolderOf } from "../src/server/storage/migrations/git-subfolder.ts";
import { findDataFolder, placeDataFolder } from "../src/server/storage/default-folder.ts";
import { assertNotServed } from "../src/server/storage/vite-projects.ts";
import { saveSnapshot } from "../src/server/storage/snapshot.ts";
import { usageFailure } from "./arguments.ts";
import type { Command } from "./command.ts";
import { counted, shownName, shownSize } from "./printable.ts";

export const snapshot: Command = {
  summary: "copy a server's data folder, with tables and roles, while it runs",
  operands: ["FOLDER"],
  details: `Copies the data folder of --data to FOLDER, which must be new or empty, and verifies both. The server may be
running or stopped. The copy is a data folder with the cluster's secret and this server's identity. To start a server
on it other than in place of the original, first create an empty file tabring.copy in it. A server on the copy
refuses guests until you run "tabring admit-guests".

  tabring snapshot /var/backups/monday --data /var/lib/tabring
  tabring snapshot /var/lib/tabring --data /var/backups/monday`,
  flags: {
    partial: ["", "save the snapshot even if the server does not hold all data of the buckets"],
    data: ["FOLDER", "the data folder or snapshot to copy (default: this project's)"],
  },
  isOffline: true,
  async run({ operands, flags, isJson, terminal, signal }) {
    const folder = operands[0]!;
    if (folder === "-") throw usageFailure("A snapshot is a folder, so it cannot go to a pipe", "Name a new folder");
    const to = await placeDataFolder(folder, (text) => terminal.note(text));
    assertNotServed(to, "No snapshot was saved.");
    const from = filesFolderOf(findDataFolder(flags["data"]));
    const options = { isPartialOk: "partial" in flags, signal };
    const { cluster, keys, bytes, hasTables, isComplete } = await saveSnapshot(from, to, options);
    const contents = `${counted(keys, "key")} and ${hasTables ? "the" : "no"} tables (${shownSize(bytes)})`;
    if (isJson) await terminal.json({ folder, cluster, keys, bytes, complete: isComplete, tables: hasTables });
    else if (!terminal.isQuiet)
      await terminal.lines([`Saved ${contents} of the cluster ${cluster} to ${shownName(folder)}.`]);
    if (!isComplete) terminal.note("The server does not hold all data of the buckets, so the snapshot is partial.");
  },
};
