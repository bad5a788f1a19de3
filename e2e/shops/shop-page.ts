/** Helpers that operate and inspect the shop's page, for tests in real tabs. */

import { expect, type Locator } from "@playwright/test";
import type { Tab } from "../support/tabs.ts";
import { FULL } from "../support/full.ts";
import { assertAccessible } from "../support/lab-page.ts";

export const PATIENT = { timeout: 90_000 };

/** The row of the book in the cart of this tab. */
export const inCart = (tab: Tab, book: string): Locator =>
  tab.page.locator(`[data-testid=cart-item][data-book="${book}"]`);

/**
 * Brings the tab to the front and clicks. A background tab renders only about once per second, and a click waits for
 * two frames.
 */
export async function click(tab: Tab, target: Locator | string): Promise<void> {
  await tab.page.bringToFront();
  await (typeof target === "string" ? tab.page.getByRole("button", { name: target, exact: true }) : target).click();
}

export async function booksOf({ page }: Tab): Promise<[string, string, string, ...string[]]> {
  await page.locator("[data-testid=add-to-cart]:enabled").first().waitFor();
  const books = await page
    .getByTestId("book")
    .evaluateAll((all: HTMLElement[]) => all.map(({ dataset }) => dataset["book"]));
  return books as [string, string, string];
}

export async function add(tab: Tab, book: string): Promise<void> {
  await click(tab, tab.page.locator(`[data-testid=book][data-book="${book}"]`).getByTestId("add-to-cart"));
  await expect(inCart(tab, book)).toBeVisible();
}

/** Waits until the tab's last change is on its device, on one node, or on w nodes. */
export async function kept(tab: Tab, how: "device" | "one" | "confirmed"): Promise<void> {
  await expect(tab.page.getByTestId("cart")).toHaveAttribute("data-kept", how, PATIENT);
}

/** In a full run, checks the page with axe and saves screenshots in `test-results/shop`. Otherwise does nothing. */
export async function portray({ page }: Tab, state: string, part = "cart"): Promise<void> {
  if (!FULL) return;
  await page.bringToFront();
  for (const width of [375, 640, 1280])
    for (const colorScheme of ["dark", "light"] as const) {
      await page.setViewportSize({ width, height: 800 });
      await page.emulateMedia({ colorScheme });
      await page.evaluate(() => scrollTo(0, 0));
      const name = `test-results/shop/${state}-${width}-${colorScheme}`;
      await page.screenshot({ path: `${name}.png`, animations: "disabled" });
      const details = page.locator("[data-testid=details][open]");
      if (await details.isVisible()) await details.screenshot({ path: `${name}-details.png` });
      const card = page.getByTestId(part);
      if (width === 375 && (await card.isVisible())) await card.screenshot({ path: `${name}-${part}.png` });
    }
  await assertAccessible(page);
}
