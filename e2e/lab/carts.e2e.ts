/** Tests the Carts panel: two shoppers make siblings, and the panel shows their union. */

import { type Page, expect } from "@playwright/test";
import type { Key } from "../../src/core/dynamo/protocol/identifiers.ts";
import { assertAccessible, look, pass, test } from "../support/lab-page.ts";

let page: Page;
test.beforeEach(async ({ openLab }) => {
  page = await openLab();
});

const shopper = (by: string) => page.locator(`[data-shopper="${by}"]`);
const found = () => page.getByTestId("lab-carts-found");

/** The contents of each cart version on the nodes' disks, such as "emma:1", sorted. */
function onDisks(): Promise<string[]> {
  return page.evaluate(() => {
    const { world, nodes } = window.tabringLab!.scene;
    const carts = new Set<string>();
    for (const { id } of nodes)
      for (const { value } of world.recordsOf(id, "carts/ada" as Key).record?.siblings ?? []) {
        if (value === null) continue;
        const [, , items] = JSON.parse(new TextDecoder().decode(value)) as [number, string, [string, number][]];
        carts.add(items.map((item) => item.join(":")).join(" "));
      }
    return [...carts].sort();
  });
}

test("shoppers on two sides of a cut make a conflict, and the union brings the removed book back", async () => {
  await look(page, "Carts");
  const step = (by: string, book: string, by1: 1 | -1) =>
    shopper(by).locator(`[data-book="${book}"] [data-step="${by1}"]`).click();
  await shopper("phone").getByTestId("lab-shopper-read").click();
  await step("phone", "emma", 1);
  await shopper("laptop").getByTestId("lab-shopper-read").click();
  await expect(shopper("laptop").locator("[data-items]")).toHaveAttribute("data-items", "emma:1");
  await look(page, "World");
  for (const name of ["B", "C"]) await page.getByRole("button", { name, exact: true }).last().click();
  await page.getByTestId("lab-cut").click();
  await pass(page, 3);
  await look(page, "Carts");
  await step("phone", "emma", -1);
  await step("laptop", "dune", 1);
  await look(page, "World");
  await page.getByTestId("lab-heal").click();
  await pass(page, 20);
  await look(page, "Carts");
  await page.getByTestId("lab-carts-read").click();
  await expect(found()).toHaveAttribute("data-found", "2");
  expect(await onDisks()).toEqual(["", "dune:1 emma:1"]);
  await expect(page.getByTestId("lab-cart-siblings").locator("del")).toHaveText(["Emma, removed"]);
  await expect(page.getByTestId("lab-cart-union").locator("p")).toHaveAttribute("data-items", "dune:1 emma:1");
  await assertAccessible(page, "#panel");
});
