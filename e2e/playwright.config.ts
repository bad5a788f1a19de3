/**
 * Tests in real tabs. There are no retries, because a flaky test is a bug. Each project is a folder, and runs one test
 * at a time. Two projects run in parallel.
 *
 * - `load`: tabs that read, write and replicate as fast as they can. They need the whole machine, so they run alone, in
 *   `npm run test:long`.
 * - `shops`: clusters of tabs that show the shop. This project takes longest, so it starts first.
 * - `lab`: a single page, served from static files, which keeps one core busy.
 * - `stores`: clusters of tabs that mostly run only a store, and spend their time waiting for each other.
 * - `package`: the projects and examples that `package/run.ts` has built from the installed package.
 * - `site`: the documentation site that `tool/site/build.ts` has built.
 * - `full`: the files named `*.full.e2e.ts`. This project exists only in full-size runs (`support/full.ts`).
 */

import { fileURLToPath } from "node:url";
import { defineConfig } from "@playwright/test";
import { briefLaunch } from "./support/browser.ts";
import { FULL } from "./support/full.ts";

// No test may put a default data folder into the real home folder. Playwright empties this one before each run.
process.env["XDG_DATA_HOME"] = fileURLToPath(new URL("../test-results/e2e/data-home", import.meta.url));

const ONLY_FULL = "*.full.e2e.ts";

/** The project for the tests in the folder of the same name. */
const folder = (name: string) => ({ name, testDir: name, testMatch: "*.e2e.ts", testIgnore: ONLY_FULL, workers: 1 });

export default defineConfig({
  testDir: ".",
  globalSetup: "./support/store-page/build.ts",
  outputDir: "../test-results/e2e",
  workers: 2,
  fullyParallel: false,
  retries: 0,
  forbidOnly: true,
  timeout: 300_000,
  globalTimeout: (FULL ? 120 : 45) * 60_000,
  expect: { timeout: 20_000 },
  // A service worker would cache the whole build in every fresh profile. Its own tests enable it.
  use: { launchOptions: briefLaunch(), serviceWorkers: "block" },
  reporter: [["list"], ["json", { outputFile: "../test-results/e2e.json" }]],
  projects: [
    folder("load"),
    folder("shops"),
    // No test of the lab crashes a page, so the pages can share a process.
    { ...folder("lab"), use: { launchOptions: briefLaunch("--process-per-site") } },
    folder("stores"),
    { ...folder("package"), expect: { timeout: 60_000 } },
    folder("site"),
    ...(FULL ? [{ name: "full", testMatch: ONLY_FULL, workers: 1 }] : []),
  ],
});
