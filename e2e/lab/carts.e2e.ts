/**
 * Tests the Carts panel: it shows how each strategy would merge the stored versions, and choosing a result replaces
 * those versions.
 */

import { type Page, expect } from "@playwright/test";
import type { Key } from "../../src/core/protocol/identifiers.ts";
import { assertAccessible, look, pass, test } from "../support/lab-page.ts";

let page: Page;
test.beforeEach(async ({ openLab }) => {
  page = await openLab();
});

const outcome = (strategy: string) => page.locator(`[data-testid=lab-cart-outcome][data-strategy="${strategy}"]`);
const itemsOf = (strategy: string) => outcome(strategy).locator("[data-items]").getAttribute("data-items");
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

test("the story ends in two versions, each strategy shows its outcome, and a choice replaces both", async () => {
  await page.reload();
  await expect(page.getByTestId("lab-key")).toBeVisible();
  const isLoaded = () =>
    page.evaluate(() => performance.getEntriesByType("resource").some(({ name }) => name.includes("CartsPanel")));
  expect(await isLoaded()).toBe(false);
  await look(page, "Carts");
  await expect(page.getByTestId("lab-carts")).toBeVisible();
  expect(await isLoaded()).toBe(true);

  // Click both buttons in one task, because the second button disappears once the story finishes playing.
  await page.getByTestId("lab-carts-story").evaluate(async (story: HTMLElement) => {
    story.click();
    await Promise.resolve();
    document.querySelector<HTMLElement>("[data-testid=lab-carts-finish]")!.click();
  });
  await expect(page.getByTestId("lab-cart-siblings").locator("mark")).toHaveText(["Emma", "Ulysses"]);
  // The phone removed Emma, but never saw Ulysses.
  await expect(page.getByTestId("lab-cart-siblings").locator("del")).toHaveText(["Emma, removed"]);
  await expect(found()).toHaveAttribute("data-found", "2");
  expect(await onDisks()).toEqual(["dune:1", "dune:1 emma:1 ulysses:1"]);
  expect(await itemsOf("last-write-wins")).toBe("dune:1");
  expect(await itemsOf("union")).toBe("dune:1 emma:1 ulysses:1");
  expect(await itemsOf("observed-remove")).toBe("dune:1 ulysses:1");
  expect(await itemsOf("yjs")).toBe("dune:1 ulysses:1");
  await expect(outcome("last-write-wins").getByTestId("lab-cart-effects")).toContainText("Loses Ulysses");
  await expect(outcome("union").getByTestId("lab-cart-effects")).toContainText("Brings back Emma");
  for (const strategy of ["observed-remove", "yjs"])
    await expect(outcome(strategy).getByTestId("lab-cart-effects")).toContainText("Loses nothing");

  await assertAccessible(page, "#panel");

  await outcome("ask-me").locator("input[data-book=walden]").fill("2");
  await outcome("ask-me").locator("input[data-book=walden]").blur();
  await outcome("ask-me").getByTestId("lab-cart-use").click();
  await expect(found()).toHaveAttribute("data-found", "1");
  await expect(found()).toHaveAttribute("data-versions", "1");
  await pass(page, 1);
  expect(await onDisks()).toEqual(["dune:1 ulysses:1 walden:2"]);
});

test("shoppers on two sides of a cut make a conflict, and the union writes the removed book back", async () => {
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
  await outcome("union").getByTestId("lab-cart-use").click();
  await expect(found()).toHaveAttribute("data-found", "1");
  await pass(page, 1);
  expect(await onDisks()).toEqual(["dune:1 emma:1"]);
});
