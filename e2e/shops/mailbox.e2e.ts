/** The start page's shop on a server with the flags of `npm start`. */

import { expect, test } from "../../playwright/index.ts";
import { SHOP } from "../support/devices.ts";

test.use({ tabringOptions: { ...SHOP, keep: true, mailbox: true, tableVotes: "shared" } });

test("a shop from the start page survives its closed tabs, and a new device finds its cart", async ({
  tabring,
  browser,
}) => {
  const founder = await (await browser.newContext()).newPage();
  await founder.goto(tabring.server.address.href);
  await founder.getByTestId("start-cluster").click();
  await expect(founder.getByTestId("add-to-cart").first()).toBeEnabled();
  const link = `${founder.url()}&cart=shared`;
  const first = await founder.context().newPage();
  await founder.close();
  await first.goto(link);
  await first.getByTestId("add-to-cart").first().click();
  await expect(first.getByTestId("cart-item")).toHaveCount(1);
  await expect(first.getByTestId("cart-kept")).toContainText("Copied to the server’s mailbox");
  await first.context().close();
  await tabring.server.restart();

  const second = await (await browser.newContext()).newPage();
  await second.goto(link);
  await expect(second.getByTestId("cart-item")).toHaveCount(1);
  await expect(second.getByTestId("status-awaited")).toHaveCount(0);
  await second.getByTestId("add-to-cart").nth(1).click();
  await expect(second.getByTestId("cart-item")).toHaveCount(2);
  await second.context().close();
});
