/**
 * Tests in real tabs, without retries, because a flaky test is a bug. There are five kinds, and each runs one test
 * at a time:
 *
 * - `load`: tabs that read, write and copy as fast as they can. They need the whole machine, so test.mjs runs them
 *   first.
 * - `shops`: clusters of tabs that show the shop. They take longest, so the other kinds run beside them.
 * - `stores`: clusters of tabs, most with only a store, which mostly wait for each other.
 * - `pages`: one page, served from files, which keeps one core busy.
 * - `package`: the projects and examples that `package/run.ts` has built from the installed package.
 */

import { defineConfig } from "@playwright/test";
import { briefLaunch } from "./browser.ts";
import { FULL } from "./full.ts";

const LOAD = ["chaos.e2e.ts", "membership.e2e.ts", "power-off.e2e.ts"];
const PAGES = ["lab.e2e.ts", "lab-*.e2e.ts", "lessons.e2e.ts"];
/** These use real tabs in spite of their name. */
const TABS_OF_THE_LAB = "lab-tabs*.e2e.ts";
const STORES =
  "{bad-*,keeping-*,light-client,offline,older-build,outages,overwritten-stays,reload,tables,two-*,visitors}.e2e.ts";
const ONLY_FULL = "*.full.e2e.ts";
const PACKAGE = "**/e2e/package/*.e2e.ts";

export default defineConfig({
  testDir: ".",
  globalSetup: "./store-page/build.ts",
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
    { name: "load", testMatch: LOAD, workers: 1 },
    {
      name: "shops",
      testMatch: "*.e2e.ts",
      testIgnore: [...LOAD, STORES, PACKAGE, ONLY_FULL, /\/(?!lab-tabs)(lab(-[a-z-]+)?|lessons)\.e2e\.ts$/],
      workers: 1,
    },
    {
      name: "pages",
      testMatch: PAGES,
      testIgnore: [TABS_OF_THE_LAB, ONLY_FULL],
      workers: 1,
      // No test here crashes a page, so they can share a process.
      use: { launchOptions: briefLaunch("--process-per-site") },
    },
    { name: "stores", testMatch: STORES, workers: 1 },
    { name: "package", testMatch: PACKAGE, workers: 1, expect: { timeout: 60_000 } },
    ...(FULL ? [{ name: "full", testMatch: ONLY_FULL, workers: 1 }] : []),
  ],
});
