/**
 * Runs the starter's own Playwright tests as a user would: in the application that `run.ts` has created, installed and
 * built outside the repository, with that application's Playwright. Only the path of the browser comes from here.
 */

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { chromium } from "@playwright/test";
import { CHROMIUM_PATH, chromiumLaunch } from "../support/browser.ts";
import { outside, ROOT, USER_ENV } from "./folders.ts";

if (!existsSync(outside("starter", "dist")))
  throw new Error('The starter is not built, so no test ran. Run "npx tsx e2e/package/run.ts" and read its output.');

const output = join(ROOT, "test-results", "starter");
const command = ["node_modules/@playwright/test/cli.js", "test", "--forbid-only"];
const { status } = spawnSync(process.execPath, [...command, "--workers=2", "--reporter=list", `--output=${output}`], {
  cwd: outside("starter"),
  env: { ...USER_ENV, [CHROMIUM_PATH]: chromiumLaunch().executablePath ?? chromium.executablePath() },
  stdio: "inherit",
});
process.exitCode = status ?? 1;
