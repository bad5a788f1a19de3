import { defineConfig } from "@playwright/test";
import type { TabringFixtures } from "tabring/playwright";

const executablePath = process.env["CHROMIUM_PATH"];

export default defineConfig<TabringFixtures>({
  globalSetup: "./build.ts",
  fullyParallel: true,
  timeout: 120_000,
  expect: { timeout: 30_000 },
  use: {
    tabringOptions: { staticFolder: "dist", capacity: 1 },
    launchOptions: executablePath ? { executablePath } : {},
  },
});
