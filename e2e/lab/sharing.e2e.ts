/** Tests that a run of the free lab is shared as it was shown, and survives leaving the page. */

import { type Page, expect } from "@playwright/test";
import { look, pass, test } from "../support/lab-page.ts";

const hashOf = (page: Page) => page.evaluate(() => window.tabringLab?.hash);

async function put(page: Page, key: string): Promise<void> {
  await page.getByTestId("lab-key").fill(key);
  await page.getByTestId("lab-key").blur();
  await page.getByTestId("lab-put").click();
  await pass(page, 1);
}

test("a link to an earlier moment shows its key, also at the end of a sentence", async ({ openLab, openPage }) => {
  const page = await openLab();
  await put(page, "carts/first");
  const early = await page.evaluate(() => window.tabringLab!.scene.now);
  await pass(page, 1);
  await put(page, "carts/later");
  await page.getByTestId("lab-key").fill("carts/first");
  await page.getByTestId("lab-scrub").fill(String(Math.floor(early)));
  await look(page, "World");
  await page.getByTestId("lab-share").click();
  await expect(page.getByText(/^Copied|address bar/)).toBeVisible();
  const other = await openPage(`${new URL(page.url()).hash}.`);
  await expect(other.getByTestId("lab-key")).toHaveValue("carts/first");
  expect(await hashOf(other)).toBe(await hashOf(page));
});

test("a run survives a reload and the Back button, and can be stepped back", async ({ openLab }) => {
  const page = await openLab();
  await put(page, "carts/mine");
  const before = await hashOf(page);
  await page.reload();
  await expect.poll(() => hashOf(page)).toBe(before);
  await page.getByTestId("lab-step-back").click();
  const stepped = await hashOf(page);
  expect(stepped).not.toBe(before);
  await page.getByRole("link", { name: "The course" }).click();
  await expect(page.getByTestId("lab-clock")).toBeHidden();
  await page.goBack();
  await expect(page.getByTestId("lab-key")).toHaveValue("carts/mine");
  expect(await hashOf(page)).toBe(stepped);
});
