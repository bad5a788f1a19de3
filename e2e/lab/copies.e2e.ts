/** Tests the lab's switch for extra copies. Full-size runs also save pictures of it. */

import { expect } from "@playwright/test";
import { FULL } from "../support/full.ts";
import { assertAccessible, look, pass, test } from "../support/lab-page.ts";

test("with extra copies switched on, the drawing and the walk tell them from the owners' replicas", async ({
  openLab,
}) => {
  const page = await openLab();
  await look(page, "World");
  await page.getByTestId("lab-with-copies").check();
  await page.getByTestId("lab-begin").click();
  await look(page, "Key");
  await page.getByTestId("lab-value").fill("Emma");
  await page.getByTestId("lab-put").click();
  await pass(page, 3);
  await expect(page.locator("[data-tags] [data-tag=copy]")).toHaveText(["Emma", "Emma", "Emma"]);
  await expect(page.locator("[data-tags] [data-tag=extra]")).toHaveText(["extra: Emma", "extra: Emma"]);
  const rows = page.getByTestId("lab-walk").locator("tbody tr").filter({ hasText: "as an extra copy" });
  await expect(rows).toContainText(["fallback", "fallback"]);
  await assertAccessible(page, "#panel");
  for (const width of FULL ? [375, 1280] : [])
    for (const colorScheme of ["dark", "light"] as const) {
      await page.setViewportSize({ width, height: 800 });
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: `test-results/lab/copies-${width}-${colorScheme}.png`, animations: "disabled" });
    }
});
