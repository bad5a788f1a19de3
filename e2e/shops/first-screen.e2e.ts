/**
 * Tests what a visitor of the shop sees and reaches first, with the server's options of `npm start` and one browser.
 * Each test continues from the state that the previous test left.
 */

import { type Locator, expect, test } from "@playwright/test";
import { serveKeyReports } from "../../src/client/bindings/key-reports.ts";
import { SHOP, type SharedTabring, openDevice, openShared } from "../support/devices.ts";
import type { Tab, Tabs } from "../support/tabs.ts";
import { assertAccessible } from "../support/lab-page.ts";
import { serveStaticFiles } from "../support/static-files.ts";
import { PATIENT, add, booksOf, click, inCart, portray } from "./shop-page.ts";

const LAPTOP = { width: 1280, height: 800 };
const HALF = { width: 640, height: 800 };
const PHONE = { width: 375, height: 800 };
const RING = ["ring", "ring-sentence"];
const CONTROLS = ["invite-open", "fault-cut-off", "fault-heal", "quorum-w", "quorum-r", "cart-read"];

let tabring: SharedTabring;
let cluster: Tabs;
let first: Tab;

test.describe.configure({ mode: "serial" });
test.beforeAll(async ({ browser }) => {
  tabring = await openShared(browser, { ...SHOP, capacity: 1, tableVotes: "shared" });
  serveKeyReports(tabring.server.store, "carts/");
  cluster = await openDevice(tabring, { context: { viewport: LAPTOP } });
  first = cluster.tabs[0]!;
  await first.stocked();
});
test.afterEach(() => expect(cluster.tabs.flatMap(({ uncaught }) => uncaught)).toEqual([]));
test.afterAll(() => tabring.dispose());

const onRing = ({ page }: Tab, node: string): Locator => page.locator(`[data-testid=ring-node][data-node="${node}"]`);

/** Asserts that the whole element is in the viewport, and that nothing covers its centre. */
async function expectInSight(part: Locator): Promise<void> {
  await expect(part).toBeInViewport({ ratio: 1 });
  const isOnTop = () =>
    part.evaluate((element) => {
      const { x, y, width, height } = element.getBoundingClientRect();
      return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
    });
  await expect.poll(isOnTop, `${String(part)} is not covered`).toBe(true);
}

async function follow(tabs: Tabs, from: Tab, link: string): Promise<Tab> {
  const opening = tabs.context.waitForEvent("page");
  await click(from, from.page.getByRole("link", { name: link }));
  return tabs.adopt(await opening);
}

/** Presses Tab until the element has the focus, and returns the number of presses. */
async function tabsTo(target: Locator): Promise<number> {
  for (let presses = 1; presses < 30; presses++) {
    await target.page().keyboard.press("Tab");
    if (await target.evaluate((element) => element === document.activeElement)) return presses;
  }
  return Infinity;
}

test("the ring, a whole book and the controls are in sight, and the ring stays in sight at the cart", async () => {
  const { page } = first;
  await expect(page.getByTestId("book")).toHaveCount(8);
  // The books can arrive before the cart has a key, and the sentence is empty until then.
  await expect(page.getByTestId("ring-sentence")).not.toBeEmpty(PATIENT);
  await expect(page.getByTestId("add-to-cart").first()).toBeEnabled(PATIENT);
  await portray(first, "first-screen");
  for (const size of [PHONE, HALF, LAPTOP]) {
    await page.setViewportSize(size);
    await page.evaluate(() => scrollTo(0, 0));
    for (const id of [...RING, ...CONTROLS, "book", "add-to-cart"]) await expectInSight(page.getByTestId(id).first());
    await page.getByTestId("cart-share").evaluate((last) => last.scrollIntoView({ block: "nearest" }));
    for (const id of RING) await expectInSight(page.getByTestId(id));
  }
});

test("at a zoom of 200%, the ring does not cover the books", async () => {
  const { page } = first;
  await page.setViewportSize({ width: LAPTOP.width / 2, height: LAPTOP.height / 2 });
  await page.getByRole("link", { name: "Skip to the books" }).press("Enter");
  await expectInSight(page.getByTestId("book").first());
  await page.setViewportSize(LAPTOP);
  await page.evaluate(() => scrollTo(0, 0));
});

test("the nodes, the controls and Add are a few presses of Tab away", async () => {
  const { page } = first;
  const address = page.url();
  await first.reload();
  await expect(page.getByTestId("add-to-cart").first()).toBeEnabled(PATIENT);
  await expect(page.getByTestId("fault-heal")).toBeEnabled(PATIENT);
  expect(await tabsTo(page.getByRole("link", { name: "Skip to the books" }))).toBe(1);
  await expectInSight(page.locator(":focus"));
  expect(await tabsTo(page.getByTestId("ring-node").first())).toBe(4);
  expect(await tabsTo(page.getByTestId("invite-open"))).toBe(5);
  for (const id of CONTROLS.slice(1)) expect(await tabsTo(page.getByTestId(id))).toBe(1);

  await page.getByRole("link", { name: "Skip to the books" }).press("Enter");
  expect(await tabsTo(page.getByTestId("add-to-cart").first())).toBe(3);
  await page.keyboard.press("Enter");
  await expect(page.getByTestId("cart-item")).toHaveCount(1);

  await page.getByRole("link", { name: "Skip to the cart" }).press("Enter");
  await page.keyboard.press("Shift+Tab");
  await page.keyboard.press("Enter");
  expect(await tabsTo(page.getByTestId("ring-node").first())).toBe(1);
  expect(page.url()).toBe(address);
});

test("the link to the lab names the visitor's cart", async () => {
  const key = encodeURIComponent(`carts/${await first.page.getByTestId("cart-id").innerText()}`);
  await expect(first.page.getByTestId("to-tabs-lab")).toHaveAttribute("href", new RegExp(`\\?key=${key}$`));
});

test("following the guide shows a cut in both tabs, writes on the ring, and the book that comes back", async () => {
  const [removed, added] = await booksOf(first);
  const guide = ({ page }: Tab): Locator => page.getByTestId("guide");
  await expect(guide(first)).toContainText("Open a new tab");
  const second = await follow(cluster, first, "Open a new tab");
  await expect(second.page.getByTestId("ring-sentence")).toContainText("joined, and has", PATIENT);
  await expect(inCart(second, removed)).toBeVisible(PATIENT);
  await cluster.settled({ members: 3 });
  const [here, there] = [await first.node(), await second.node()];
  await expect(first.page.locator("[data-testid=ring-node][data-copy=true]")).toHaveCount(3);

  await expect(guide(second)).toContainText("Cut this tab off");
  await click(second, "Cut this tab off");
  await expect(second.page.getByTestId("ring-headline")).toContainText("This tab is cut off");
  await expect(second.page).toHaveTitle(/Cut off/);
  await expect(first.page.getByTestId("ring-headline")).toContainText(/Tab\s+[A-Z]\d?\s+is cut off/);
  for (const tab of [first, second]) await expect(onRing(tab, there)).toHaveAttribute("data-cut", "true");
  await expect(onRing(first, here)).toHaveAttribute("data-cut", "false");

  await click(second, inCart(second, removed).getByText("Remove"));
  await expect(guide(second)).toContainText("then press “Heal”");
  const server = (await first.nodes()).find(({ isServer }) => isServer)!.node;
  await Promise.all([
    first.page.waitForSelector(`[data-testid=ring-message][data-from="${here}"][data-to="${server}"]`, {
      state: "attached",
    }),
    add(first, added),
  ]);
  await expect(first.page.locator("[data-testid=ring-node][data-hint=true]")).not.toHaveCount(0, PATIENT);
  await portray(first, "other-cut-off");
  await portray(second, "this-cut-off");
  await second.page.bringToFront();
  await assertAccessible(second.page);

  await second.page.setViewportSize(PHONE);
  await expect(second.page.getByTestId("to-cart")).toBeVisible();
  await click(first, "Heal");
  await expect(first.page.getByTestId("ring-headline")).toContainText("The cluster: 2 tabs, 1 server", PATIENT);
  await expect(first.page.getByTestId("sibling-removed")).toHaveCount(1, PATIENT);
  await expect(first.page.getByTestId("sibling-clock")).toHaveText(["[A:1 B:1]", "[A:2]"]);
  await expect(onRing(first, server).locator("[data-tag=sibling]")).toHaveCount(2);
  await expectInSight(first.page.getByTestId("siblings-versions"));
  await expect(first.page.getByTestId("fault-heal")).toBeFocused();

  await second.page.bringToFront();
  await expectInSight(second.page.getByTestId("siblings-explanation"));
  await expect(second.page.getByTestId("to-cart")).toHaveCount(0);
  await second.page.getByTestId("details").scrollIntoViewIfNeeded();
  await expect(second.page.getByTestId("to-cart")).toContainText("several versions");
  await second.page.setViewportSize(LAPTOP);

  const highlighted = first.page.getByTestId("siblings").locator("button.primary");
  await expect(guide(first)).toContainText(`Choose “${await highlighted.innerText()}”`);
  await portray(first, "siblings", "siblings");
  await click(first, highlighted);
  await expectInSight(inCart(first, removed).getByTestId("came-back"));
  await expect(guide(first)).toHaveAttribute("data-step", "done");
});

/** Opens the voting tabs that the card asks for, then buys the book on both sides of a cut. */
async function sellByMajority(tabs: Tabs, majority: string, hasSpare: boolean): Promise<void> {
  const [buyer] = tabs.tabs as [Tab];
  const card = ({ page }: Tab): Locator => page.getByTestId("rare-book");
  await click(buyer, "Open the glass case");
  while (tabs.tabs.length < 3) {
    await expect(card(buyer)).toContainText(`Open ${3 - tabs.tabs.length} more tab`, PATIENT);
    await portray(buyer, "one-voter", "rare-book");
    await follow(tabs, buyer, "Open a voting tab");
  }
  for (const tab of tabs.tabs) {
    await expect(card(tab)).toContainText(`A sale needs a majority: ${majority} votes`, PATIENT);
    await expect(card(tab)).toContainText("Copy 1 is on the shelf", PATIENT);
  }

  if (hasSpare) {
    await expect(card(buyer)).toContainText("A spare tab takes the seat");
    const spare = await follow(tabs, buyer, "Open a voting tab");
    await expect(card(spare)).toContainText("Cut a tab off, and try", PATIENT);
  }

  const isolated = tabs.tabs[2]!;
  await click(isolated, "Cut this tab off");
  await expect(card(isolated)).toContainText(/This side has 1 of \d votes, so it cannot sell/);
  await click(isolated, "Buy the last copy");
  await expect(card(buyer)).toContainText(/This side had the majority: (4 of 5|2 of 3) votes/, PATIENT);
  await expect(card(buyer)).toContainText(hasSpare ? `A sale needs a majority: ${majority}` : "left the sales to");
  await portray(buyer, "replaced", "rare-book");
  await click(buyer, "Buy the last copy");
  await expect(card(buyer)).toContainText("Copy 1 is yours", PATIENT);
  await expect(card(isolated)).toContainText("This tab cannot reach a majority", PATIENT);
  await expect(card(isolated).locator("[data-testid=rare-voter][data-reached=true]")).toHaveCount(1);
  await portray(isolated, "no-majority", "rare-book");
  await click(isolated, "Heal");
  await expect(card(isolated)).toContainText("Copy 1 is sold to", PATIENT);
}

test("next to the server, the tabs of one browser sell the rare book by a majority", async () => {
  await sellByMajority(cluster, "3 of 5", true);
  await first.page.bringToFront();
  await assertAccessible(first.page, "[data-testid=rare-book]");
});

test("after all voting tabs close at once, the link alone brings the rare book back", async () => {
  await expect(first.page.getByTestId("rare-voters")).toHaveAttribute("data-votes", "5", PATIENT);
  await Promise.all(cluster.tabs.map((tab) => tab.cutOff()));
  for (const tab of [...cluster.tabs]) await cluster.closeTab(tab);
  const tab = await cluster.openTab();
  await click(tab, "Open the glass case");
  await expect(tab.page.getByTestId("rare-book")).toContainText("Copy 1 is sold to", PATIENT);
});

test("without a server, three tabs sell the rare book by a majority @long", async () => {
  const files = await serveStaticFiles();
  try {
    const tabs = await openDevice(tabring, { link: files.address });
    const founder = tabs.tabs[0]!;
    await founder.page.getByTestId("start-same-browser").click();
    await founder.stocked();
    await sellByMajority(tabs, "2 of 3", false);
  } finally {
    await files.close();
  }
});

test("the start page asks before it forgets a shop's only copy", async () => {
  const files = await serveStaticFiles();
  try {
    const founder = (await openDevice(tabring, { link: files.address })).tabs[0]!;
    const { page } = founder;
    await page.getByTestId("start-same-browser").click();
    await founder.stocked();
    await page.goto("about:blank");
    await page.goto(files.address);
    const forget = page.getByRole("button", { name: /^Forget / });
    for (const answer of ["dismiss", "accept"] as const) {
      const asked = page.waitForEvent("dialog").then((dialog) => dialog[answer]().then(() => dialog.message()));
      await forget.click();
      expect(await asked).toContain("only copy");
    }
    await expect(page.getByText("This browser has forgotten")).toBeVisible();
    await expect(forget).toHaveCount(0);
  } finally {
    await files.close();
  }
});
