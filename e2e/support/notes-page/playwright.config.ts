/** The configuration that `docs/playwright.md` shows. It is only type-checked. */

import { defineConfig } from "@playwright/test";
import type { TabringFixtures } from "tabring/playwright";

export default defineConfig<TabringFixtures>({
  timeout: 60_000,
  use: { tabringOptions: { staticFolder: "dist", capacity: 1 } },
});
