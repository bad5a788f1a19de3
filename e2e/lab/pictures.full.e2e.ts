/**
 * Checks the start page, `#/try` and every page of the lab with axe, in both themes and at both widths, and saves
 * screenshots in test-results/lab. To update the manual's pictures, copy the two .webp files from there to docs.
 */

import { writeFile } from "node:fs/promises";
import { type Page, expect } from "@playwright/test";
import { PLACES, assertNoViolations, assertWidth, look, pass, test } from "../support/lab-page.ts";

/** Playwright cannot save WebP, so the browser converts the screenshot. */
async function saveWebp(page: Page, path: string): Promise<void> {
  const png = `data:image/png;base64,${(await page.screenshot()).toString("base64")}`;
  const webp = await page.evaluate(async (src) => {
    const image = Object.assign(new Image(), { src });
    await image.decode();
    const canvas = Object.assign(document.createElement("canvas"), { width: image.width, height: image.height });
    canvas.getContext("2d")!.drawImage(image, 0, 0);
    return canvas.toDataURL("image/webp", 0.9);
  }, png);
  await writeFile(path, webp.split(",")[1]!, "base64");
}

for (const viewport of [
  { width: 390, height: 664 },
  { width: 1280, height: 720 },
])
  test(`pictures of the lab at ${viewport.width} px @full`, async ({ openLab }) => {
    const page = await openLab({ viewport, reducedMotion: "reduce" });
    const take = async (name: string) => {
      for (const theme of ["dark", "light"] as const) {
        await assertNoViolations(page, name, "html", [theme]);
        await page.screenshot({ path: `test-results/lab/${viewport.width}-${theme}-${name}.png` });
      }
      await assertWidth(page, viewport.width, name);
    };
    await page.locator("[data-node=c]").click();
    await page.getByRole("dialog").waitFor();
    await take("menu");
    await page.getByText("Cut off", { exact: true }).click();
    await page.locator("[data-node=a]").click();
    await page.getByText("Write here").click();
    await pass(page, 2);
    await take("free");
    if (viewport.width === 1280) await saveWebp(page, "test-results/lab/lab.webp");
    await page.getByText("Legend").click();
    await page.getByRole("dialog").waitFor();
    await take("legend");
    await page.keyboard.press("1");
    for (const panel of Object.values(PLACES).flat()) {
      await look(page, panel);
      await take(`panel-${panel}`);
    }
    for (const [name, place, seen, presses] of [
      ["tour", "", "tour", 0],
      ["tour-hint", "", "tour", 7],
      ["lessons", "/lessons", "units", 0],
      ["question", "/lesson/cart", "lesson", 1],
      ["stop", "/lesson/cart", "lesson", 2],
      ["outcome", "/lesson/cart", "lesson", 1],
      ["paper", "/paper", "paper", 0],
      ["big", "/lesson/gossip?big", "lesson", 3],
      ["assignment", "/assignment/owners?seed=1", "assignment", 0],
      ["seed", "/seed/5", "lab-seed-status", 0],
      ["chooser", "/tabs", "lab-tabs-chooser", 0],
      ["no-tabs", "/tabs/nobody", "lab-tabs-status", 0],
    ] as const) {
      await page.evaluate((hash) => void (location.hash = hash), `#/lab${place}`);
      await expect(page.getByTestId(seen)).toBeVisible();
      for (let i = 0; i < presses; i++) await page.getByTestId("lab-next").click();
      await take(name);
    }
  });

for (const viewport of [
  { width: 390, height: 844 },
  { width: 1280, height: 800 },
])
  test(`pictures of the first minute at ${viewport.width} px @full`, async ({ openPage }) => {
    const page = await openPage("", { viewport, reducedMotion: "reduce" });
    const take = async (name: string) => {
      for (const theme of ["dark", "light"] as const) {
        await assertNoViolations(page, name, "html", [theme]);
        await page.screenshot({ path: `test-results/lab/${viewport.width}-${theme}-${name}.png` });
      }
      await assertWidth(page, viewport.width, name);
    };
    await page.getByTestId("no-server").waitFor();
    await take("start");
    await page.getByTestId("to-try").click();
    await expect(page.locator("[data-held]")).toHaveCount(3);
    const next = page.getByTestId("try-guide").getByRole("button").first();
    for (const name of ["connected", "cut", "removed", "diverged", "conflict", "came-back"]) {
      await take(`try-${name}`);
      if (name === "diverged" && viewport.width === 1280) await saveWebp(page, "test-results/lab/conflict.webp");
      const label = await next.innerText();
      await next.click();
      await expect(next).not.toHaveText(label);
      if (name === "diverged") await expect(page.locator("[data-version]")).toHaveCount(6);
      await expect(page.locator("[data-flight]")).toHaveCount(0);
    }
    await take("try-stayed-removed");
  });
