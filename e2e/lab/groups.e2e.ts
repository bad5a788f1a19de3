/** Tests network partitions made with the menu or the keyboard: the drawing must match the simulated network. */

import { type Page, expect } from "@playwright/test";
import { test } from "../support/lab-page.ts";

/**
 * Returns the group in which each node is drawn. Also checks that two nodes are partitioned from each other if and only
 * if they are drawn in different groups.
 */
async function picture(page: Page): Promise<Record<string, string>> {
  const drawn = Object.fromEntries(
    await page
      .locator("[data-node]")
      .evaluateAll((all) => all.map((each) => [each.getAttribute("data-node"), each.getAttribute("data-group")])),
  ) as Record<string, string>;
  const cuts = await page.evaluate(() => {
    const { cuts, nodes } = window.tabringLab!.scene;
    const names = new Map<string, string>(nodes.map(({ id, name }) => [id, name]));
    return (cuts as readonly { from: string; to: string }[]).map(
      ({ from, to }) => `${names.get(from)} ${names.get(to)}`,
    );
  });
  const expected = Object.keys(drawn).flatMap((from) =>
    Object.keys(drawn).flatMap((to) => (drawn[from] === drawn[to] ? [] : [`${from} ${to}`])),
  );
  expect([...cuts].sort()).toEqual(expected.sort());
  return drawn;
}

test("nodes are cut off alone, move to each other's side, and are drawn beyond the cut", async ({ openLab }) => {
  const page = await openLab();
  const choose = async (node: string, name: string) => {
    await page.locator(`[data-node=${node}]`).click();
    await page.getByRole("dialog").getByRole("button", { name }).click();
  };
  await choose("b", "Cut off");
  await choose("d", "Cut off");
  expect(await picture(page)).toEqual({ a: "0", b: "1", c: "0", d: "2", e: "0" });
  await choose("d", "Move to B’s side");
  expect(await picture(page)).toEqual({ a: "0", b: "1", c: "0", d: "1", e: "0" });
  await expect(page.locator("[data-node=d]")).toHaveAccessibleName(/cut off/);
  const xOf = async (selector: string) => (await page.getByTestId("lab-ring").locator(selector).boundingBox())!.x;
  await expect.poll(async () => (await xOf("[data-node=b]")) - (await xOf("polyline"))).toBeGreaterThan(0);
  await choose("b", "Move to A’s side");
  expect(await picture(page)).toEqual({ a: "0", b: "0", c: "0", d: "1", e: "0" });
  await choose("a", "Heal the network");
  expect(new Set(Object.values(await picture(page)))).toEqual(new Set(["0"]));
});

test("the key x on a node cuts it off and brings it back", async ({ openLab }) => {
  const page = await openLab();
  await page.locator("#ring-node-c").focus();
  await page.keyboard.press("x");
  expect(await picture(page)).toEqual({ a: "0", b: "0", c: "1", d: "0", e: "0" });
  await expect(page.locator("#ring-node-c")).toBeFocused();
  await page.keyboard.press("x");
  expect(await picture(page)).toEqual({ a: "0", b: "0", c: "0", d: "0", e: "0" });
});
