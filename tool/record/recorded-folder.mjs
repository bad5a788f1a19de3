/** Copies a server's data folder into a form that git can store. `e2e/support/recorded-folder.ts` copies it back. */

import { cpSync, existsSync, readdirSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";

export function copyFolder(dataFolder, folder) {
  // Git cannot store a folder named `.git`, and would obey a `.gitignore`.
  for (const name of readdirSync(dataFolder))
    cpSync(join(dataFolder, name), join(folder, name.replace(/^\./, "dot-")), { recursive: true });
  const files = existsSync(join(folder, "dot-git")) ? join(folder, "dot-git") : folder;
  rmSync(join(files, ".gitignore"), { force: true });
  // The rest of this file is reserved disk space, which the next start takes again.
  truncateSync(join(files, "tabring.db.end"), 64);
}
