/** Runs `cart.spec.ts` on a page that opens a store. */

import { defineConfig } from "@playwright/test";
import type { TabringFixtures } from "tabring/playwright";
import { briefLaunch } from "../browser.ts";
import { STORE } from "../devices.ts";

export default defineConfig<TabringFixtures>({
  timeout: 200_000,
  use: {
    launchOptions: briefLaunch(),
    tabringOptions: { ...STORE, capacity: 1, quorum: { partitions: 16 }, timeoutMs: 60_000 },
  },
});
