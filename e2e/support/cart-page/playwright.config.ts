import { defineConfig } from "@playwright/test";
import type { TabringFixtures } from "tabring/playwright";

export default defineConfig<TabringFixtures>({
  timeout: 120_000,
  expect: { timeout: 30_000 },
  use: { tabringOptions: { staticFolder: "dist", mailbox: true } },
});
