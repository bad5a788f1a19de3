/**
 * Tests in real tabs, without retries, because a flaky test is a bug. There are four kinds, and each runs one test
 * at a time:
 *
 * - `load`: tabs that read, write and copy as fast as they can. They need the whole machine, so test.mjs runs them
 *   first.
 * - `tabs`: clusters of five tabs or more, which mostly wait for each other.
 * - `pages`: one page, served from files, which keeps one core busy.
 * - `package`: the projects and examples that `package/run.ts` has built from the installed package.
 */

import { defineConfig } from "@playwright/test";
import { chromiumLaunch } from "./browser.ts";

const LOAD = ["chaos.e2e.ts", "membership.e2e.ts", "power-off.e2e.ts"];
const PAGES = ["lab.e2e.ts", "lab-*.e2e.ts", "lessons.e2e.ts"];
/** These use real tabs in spite of their name. */
const TABS_OF_THE_LAB = "lab-tabs*.e2e.ts";
const PACKAGE = "**/e2e/package/*.e2e.ts";

export default defineConfig({
  testDir: ".",
  globalSetup: "./store-page/build.ts",
  outputDir: "../test-results/e2e",
  workers: 2,
  fullyParallel: false,
  retries: 0,
  forbidOnly: true,
  timeout: 180_000,
  globalTimeout: 45 * 60_000,
  expect: { timeout: 20_000 },
  use: { launchOptions: chromiumLaunch() },
  reporter: [["list"], ["json", { outputFile: "../test-results/e2e.json" }]],
  projects: [
    { name: "load", testMatch: LOAD, workers: 1 },
    {
      name: "tabs",
      testMatch: "*.e2e.ts",
      testIgnore: [...LOAD, PACKAGE, /\/(?!lab-tabs)(lab(-[a-z-]+)?|lessons)\.e2e\.ts$/],
      workers: 1,
    },
    { name: "pages", testMatch: PAGES, testIgnore: TABS_OF_THE_LAB, workers: 1 },
    { name: "package", testMatch: PACKAGE, workers: 1, timeout: 300_000, expect: { timeout: 60_000 } },
  ],
});
