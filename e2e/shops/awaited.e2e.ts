/** Tests that the shop stays usable while a closed device may have later changes, and says so. */

import { expect, test } from "../../playwright/index.ts";
import { SHOP } from "../support/devices.ts";
import { assertAccessible } from "../support/lab-page.ts";
import { PHONE } from "./classroom.ts";

test.use({ tabringOptions: SHOP });

test("a shopper who has missed another device's visit is told so, and can still buy", async ({ tabring }) => {
  const link = `${tabring.link}&cart=shared`;
  const ada = await tabring.device("ada", { link, context: { viewport: PHONE } });
  const bela = await tabring.device("bela", { link });
  await tabring.online();
  await expect(bela.page.getByTestId("add-to-cart").first()).toBeEnabled();
  await tabring.converged();
  // The server has created the cluster, and gets every write until it has handed its partitions to the tabs.
  const holders = () => window.tabring!.store.nodes().filter(({ partitionsHeld }) => partitionsHeld > 0).length;
  await expect.poll(() => bela.page.evaluate(holders)).toBe(2);
  await ada.close();
  await bela.page.getByTestId("add-to-cart").first().click();
  await expect(bela.page.getByTestId("cart")).toHaveAttribute("data-kept", /one|confirmed/);
  await bela.close();

  const page = await ada.reopen(link);
  await expect(page.getByTestId("status-awaited")).toBeVisible();
  await expect(page.getByTestId("cart-empty")).toContainText("on the devices that are open");
  await expect(page.getByTestId("nothing-sold")).toContainText("know of no sale");
  await assertAccessible(page);
  await page.getByTestId("add-to-cart").nth(1).click();
  await page.getByTestId("check-out").click();
  await expect(page.getByTestId("bestseller")).toHaveCount(1);

  await bela.reopen(link);
  await expect(page.getByTestId("status-awaited")).toHaveCount(0);
  await expect(page.getByTestId("cart-item")).toHaveCount(1);
});
