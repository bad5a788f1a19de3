/**
 * Runs the board example's own Playwright tests as a user would: in the project that `run.ts` has installed outside the
 * repository, with that project's Playwright. Only the path of the browser comes from here.
 */

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { chromium } from "@playwright/test";
import { CHROMIUM_PATH, chromiumLaunch } from "../support/browser.ts";
import { outside, ROOT, USER_ENV } from "./folders.ts";

const output = join(ROOT, "test-results", "board");
const command = ["node_modules/@playwright/test/cli.js", "test", "-c", "examples/board", "--forbid-only"];
const { status } = spawnSync(process.execPath, [...command, "--workers=2", "--reporter=list", `--output=${output}`], {
  cwd: outside("tarball"),
  env: { ...USER_ENV, [CHROMIUM_PATH]: chromiumLaunch().executablePath ?? chromium.executablePath() },
  stdio: "inherit",
});
process.exitCode = status ?? 1;
