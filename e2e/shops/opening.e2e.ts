/** Tests what a visitor can do while a new shop is still opening. */

import { expect, test } from "@playwright/test";
import { shelves } from "../../app/shop/books.ts";
import { SHOP, openDevice, openShared } from "../support/devices.ts";
import { add, booksOf, click } from "./shop-page.ts";

test("a visitor adds a book before the catalogue is stored, and the catalogue is stored afterwards", async ({
  browser,
}) => {
  const tabring = await openShared(browser, SHOP);
  try {
    const tab = (await openDevice(tabring, { link: tabring.link.replace(/#.*/, "#/") })).tabs[0]!;
    const { page } = tab;
    // While this lock is held, the shop waits for another tab to write the catalogue.
    const lock = await page.evaluateHandle(
      (name) =>
        new Promise<{ release: () => void }>((held) => {
          void navigator.locks.request(name, () => new Promise<void>((release) => held({ release })));
        }),
      `tabring-catalogue-${tabring.server.invite.cluster}`,
    );
    await page.goto(tabring.link);
    const [book] = await booksOf(tab);
    await add(tab, book);
    await expect(page.getByTestId("cart-total")).toContainText("€");
    await expect(page.getByTestId("catalogue")).toHaveAttribute("data-phase", "waiting");
    expect((await tab.get("catalogue/edition-1")).values).toEqual([]);

    await lock.evaluate(({ release }) => release());
    await tab.stocked();
    for (const shelf of shelves)
      expect((await tab.get(`catalogue/shelf-${shelf.id}`)).values).toEqual([JSON.stringify(shelf)]);

    await click(tab, page.getByRole("button", { name: "Look at" }).first());
    await expect(page.getByTestId("detail-source")).toContainText(`Read from the key catalogue/${book}`);
    expect((await tab.get(`catalogue/${book}`)).values).toEqual([JSON.stringify(shelves[0]!.books[0])]);
    expect(tab.uncaught).toEqual([]);
  } finally {
    await tabring.dispose();
  }
});
