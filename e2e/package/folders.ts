/** The temporary folder in which `run.ts` installs and builds, and from which the browser tests serve the results. */

import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const POINTER = join(ROOT, "test-results", "package-folder");

/** A path in the current run's folder, which is outside the repository. */
export function outside(...path: string[]): string {
  if (!existsSync(POINTER)) throw new Error('The package is not installed: run "npx tsx e2e/package/run.ts" first.');
  return join(readFileSync(POINTER, "utf8"), ...path);
}

export function removeFolder(): void {
  if (existsSync(POINTER) && /tabring-package-\w+$/.test(outside()))
    rmSync(outside(), { recursive: true, force: true });
  rmSync(POINTER, { force: true });
}

export function makeFolder(): void {
  mkdirSync(dirname(POINTER), { recursive: true });
  writeFileSync(POINTER, mkdtempSync(join(realpathSync(tmpdir()), "tabring-package-")));
}

/** A user's environment: without the variables that `npm test`, a git hook or Playwright set for this project. */
export const USER_ENV = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !/^(GIT_|FORCE_COLOR$|NODE_(ENV|PATH)$|npm_config_(local_prefix|call)$)/.test(name),
    ),
  ),
  // No test may put a default data folder into the real home folder. This one is deleted with the run's projects.
  get XDG_DATA_HOME() {
    return existsSync(POINTER) ? outside("data-home") : join(ROOT, "test-results", "data-home");
  },
  NO_COLOR: "1",
  npm_config_audit: "false",
  npm_config_fund: "false",
  npm_config_update_notifier: "false",
  npm_config_prefer_offline: "true",
};
