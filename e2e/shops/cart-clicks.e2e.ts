/** Tests double clicks in the shop's cart, whose rows move up when one goes. */

import { expect, test } from "../../playwright/index.ts";
import { SHOP } from "../support/devices.ts";

test.use({ tabringOptions: { ...SHOP, keep: true } });

test("a double click changes only the book under its first click", async ({ tabring }) => {
  const { page } = await tabring.device("laptop");
  const rows = page.getByTestId("cart-item");
  for (const book of [0, 1, 2, 3]) await page.getByTestId("add-to-cart").nth(book).click();
  await expect(rows).toHaveCount(4);
  await page.getByTestId("cart-remove").first().dblclick({ delay: 100 });
  await page.getByTestId("cart-fewer").first().dblclick({ delay: 100 });
  await page.getByTestId("cart-more").first().dblclick();
  await expect(page.getByTestId("cart-quantity")).toHaveText(["3", "1"]);
  await page.getByTestId("cart-fewer").first().dblclick();
  await expect(page.getByTestId("cart-quantity")).toHaveText(["1", "1"]);
});
