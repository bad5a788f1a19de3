/** Tests `tabring/inspector` in real tabs, on a minified page that does not expose its store. */

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import type { Page } from "@playwright/test";
import type axeCore from "axe-core";
import { build } from "vite";
import { expect, test } from "../../playwright/index.ts";

const BUILT = fileURLToPath(new URL("../../test-results/inspector-page", import.meta.url));
const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const MARKUP = "<img src=x onerror=alert(1)>";

test.use({ tabringOptions: { staticFolder: BUILT, capacity: 1, timeoutMs: 60_000 } });
test.beforeAll(async () => {
  await build({
    root: fileURLToPath(new URL("inspector-page", import.meta.url)),
    configFile: false,
    logLevel: "error",
    build: { outDir: BUILT, emptyOutDir: true, target: "es2022", modulePreload: { polyfill: false } },
  });
});

const entriesOf = (page: Page, name: string) => page.getByRole("list", { name }).getByRole("listitem");

async function expectAccessible(page: Page, colorScheme: "light" | "dark"): Promise<void> {
  await page.emulateMedia({ colorScheme });
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(AXE);
  const violations = await page.evaluate(async () => {
    const { violations } = await (window as unknown as { axe: typeof axeCore }).axe.run({ preload: false });
    return violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html ?? ""}`);
  });
  expect(violations).toEqual([]);
  expect(await page.getByRole("tabpanel").evaluate((panel) => panel.scrollWidth - panel.clientWidth)).toBe(0);
}

test("the inspector shows buckets, keys, siblings, tables, members and the outbox", async ({ tabring }) => {
  const ada = await tabring.device("ada");
  const { page } = ada;
  const { store: server } = tabring.server;
  await tabring.online();
  await server.bucket("cards").putMany(Array.from({ length: 30 }, (_, i) => [`card-${10 + i}`, i] as const));
  await server.setTable("seats", { partition: "row", sort: "seat" });
  await server.table("seats").put({ row: "A", seat: 7, holder: "Ada" });
  for (const text of ["tea", MARKUP]) await server.put(`notes/${MARKUP}`, new TextEncoder().encode(text));
  await tabring.converged();

  // Until it is switched on, the inspector draws nothing and has not loaded its panel.
  const another = page.getByRole("button", { name: "Open another store" });
  await another.click();
  const panelRequest = page.waitForRequest(/\/panel-/);
  await expect(page.locator("tabring-inspector")).toHaveCount(0);
  await page.keyboard.press("Control+Shift+Backquote");
  await panelRequest;
  await expect(page.getByRole("dialog", { name: "Tabring inspector" })).toHaveCSS("position", "fixed");

  await expect(entriesOf(page, "Buckets")).toHaveText(["cards", "notes"]);
  await page.getByRole("button", { name: "cards" }).click();
  await expect(entriesOf(page, "Keys")).toHaveCount(25);
  await page.getByRole("button", { name: "Next" }).click();
  await expect(entriesOf(page, "Keys")).toContainText([35, 36, 37, 38, 39].map((n) => `cards/card-${n}`));
  await page.getByRole("button", { name: "notes" }).click();
  await entriesOf(page, "Keys").getByText("2 siblings").click();
  await expect(page.getByRole("group", { name: "Sibling" }).locator("pre")).toHaveCount(2);
  expect((await page.locator("pre").allTextContents()).sort()).toEqual([MARKUP, "tea"]);
  await expect(page.locator("img")).toHaveCount(0);
  await expectAccessible(page, "light");

  await page.getByRole("tab", { name: "Buckets" }).press("ArrowRight");
  await entriesOf(page, "Tables").getByRole("button", { name: "seats" }).click();
  await expect(entriesOf(page, "Items")).toContainText([/"A", 7.*"holder":"Ada"/]);
  await page.getByRole("tab", { name: "Members" }).click();
  await expect(entriesOf(page, "Members")).toHaveText([/active/, /active/]);

  await page.setViewportSize({ width: 390, height: 844 });
  await page.getByRole("tab", { name: "Outbox" }).click();
  await expect(page.getByText("The outbox is empty.")).toBeVisible();
  await ada.setOffline(true);
  await ada.evaluate(async (store) => void (await store.bucket("notes").put("offline", "on the train")));
  await expect(entriesOf(page, "Outbox")).toHaveText([/notes\/offline.*on the train/]);
  await page.getByRole("tab", { name: "Buckets" }).click();
  await expect(entriesOf(page, "Keys")).toContainText(["2 siblings", "in outbox"]);
  await expect(page.getByText(/^Incomplete\. No reply from/)).toHaveCount(2);
  await expectAccessible(page, "dark");

  await page.getByLabel("Store").selectOption({ index: 1 });
  await expect(entriesOf(page, "Buckets")).toHaveText(["drafts"]);
  await page.getByRole("tab", { name: "Buckets" }).press("Escape");
  await expect(page.locator("tabring-inspector")).toHaveCount(0);
  await expect(another).toBeFocused();
  expect(ada.errors).toEqual([]);
});
