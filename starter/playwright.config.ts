import { defineConfig } from "@playwright/test";
import type { TabringFixtures } from "tabring/playwright";
import { startApp } from "./server/app.ts";

const executablePath = process.env["CHROMIUM_PATH"];

export default defineConfig<TabringFixtures>({
  testDir: "tests",
  fullyParallel: true,
  timeout: 120_000,
  expect: { timeout: 30_000 },
  use: {
    // Each test starts the application's own server, with an empty data folder.
    tabringOptions: { app: startApp },
    launchOptions: executablePath ? { executablePath } : {},
    locale: "en-US",
  },
});
