/** Tells whether the demo must be built again. Like `packages.mjs`, this file imports no installed package. */

import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { root } from "./packages.mjs";

const SOURCES = ["app", "src", "docs", "tool/browsers", "package-lock.json", "package.json"];

/**
 * Returns the latest modification time of any file or folder under `path`, or 0 if `path` does not exist. Ignores tests
 * and build output.
 */
function newestMs(path) {
  const stat = statSync(path, { throwIfNoEntry: false });
  if (stat === undefined || /\.test\.ts$/.test(path)) return 0;
  if (!stat.isDirectory()) return stat.mtimeMs;
  // Include the folder's own time, which changes when a file in it is deleted.
  return readdirSync(path)
    .filter((name) => !["dist", "node_modules", ".svelte-check"].includes(name))
    .reduce(
      (newest, name) => Math.max(newest, newestMs(join(path, name))),
      path === join(root, "app") ? 0 : stat.mtimeMs,
    );
}

/** Returns true if the demo has not been built, or if a source has changed since the build. */
export function isDemoStale() {
  const builtMs = newestMs(join(root, "app", "dist", "index.html"));
  return SOURCES.some((name) => newestMs(join(root, name)) > builtMs);
}
