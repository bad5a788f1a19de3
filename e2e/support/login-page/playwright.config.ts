/** The configuration that `docs/playwright.md` shows for an application with a login. */

import { defineConfig } from "@playwright/test";
import type { TabringFixtures } from "tabring/playwright";
import { app } from "./app.ts";

export default defineConfig<TabringFixtures>({
  use: {
    tabringOptions: {
      app,
      async signIn(page, user) {
        await page.getByLabel("Name").fill(user);
        await page.getByRole("button", { name: "Sign in" }).click();
      },
    },
  },
});
