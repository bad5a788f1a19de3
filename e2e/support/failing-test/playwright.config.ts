/** The configuration of an application whose pages come from its own server. `test-trace.e2e.ts` runs it. */

import { defineConfig } from "@playwright/test";
import type { TabringFixtures } from "../../../playwright/index.ts";
import { briefLaunch } from "../browser.ts";

export default defineConfig<TabringFixtures>({
  timeout: 120_000,
  use: {
    launchOptions: briefLaunch(),
    baseURL: process.env["PAGES_URL"],
    tabringOptions: { path: "notes/index.html", capacity: 1, quorum: { partitions: 16 }, timeoutMs: 60_000 },
  },
});
