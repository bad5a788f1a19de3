/**
 * Tests in real tabs, without retries, because a flaky test is a bug. Each project is a folder, and runs one
 * test at a time:
 *
 * - `load`: tabs that read, write and copy as fast as they can. They need the whole machine, so test.mjs runs them
 *   first.
 * - `shops`: clusters of tabs that show the shop. They take longest, so the other kinds run beside them.
 * - `stores`: clusters of tabs, most with only a store, which mostly wait for each other.
 * - `lab`: one page, served from files, which keeps one core busy.
 * - `package`: the projects and examples that `package/run.ts` has built from the installed package.
 */

import { defineConfig } from "@playwright/test";
import { briefLaunch } from "./support/browser.ts";
import { FULL } from "./support/full.ts";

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
  globalTimeout: 45 * 60_000,
  expect: { timeout: 20_000 },
  // Each fresh profile would cache the whole build. The tests of the service worker allow it.
  use: { launchOptions: briefLaunch(), serviceWorkers: "block" },
  reporter: [["list"], ["json", { outputFile: "../test-results/e2e.json" }]],
  projects: [
    folder("load"),
    folder("shops"),
    // No test of the lab crashes a page, so the pages can share a process.
    { ...folder("lab"), use: { launchOptions: briefLaunch("--process-per-site") } },
    folder("stores"),
    { ...folder("package"), expect: { timeout: 60_000 } },
    ...(FULL ? [{ name: "full", testMatch: ONLY_FULL, workers: 1 }] : []),
  ],
});
