/** Finds the prebuilt parts of the package that commands load by their path. */

import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { CommandFailure } from "./exit-codes.ts";

export function builtFolder(name: "trace-viewer" | "checker"): string {
  const folder = join(createRequire(import.meta.url).resolve("tabring/package.json"), "..", "dist", name);
  if (existsSync(folder)) return folder;
  throw new CommandFailure(
    "failed",
    `${folder} is missing. Nothing was started. Install the package again, or in a clone of Tabring run ` +
      '"npm run prepare".',
  );
}
