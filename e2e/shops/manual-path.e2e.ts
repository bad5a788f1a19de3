/** Follows docs/shop.md from the first link that `npm start` prints, with two tabs and the keeping server. */

import type { Browser, BrowserContextOptions, Page } from "@playwright/test";
import { type Tabring, expect, test } from "../../playwright/index.ts";
import { serveKeyReports } from "../../src/client/bindings/key-reports.ts";
import { SHOP } from "../support/devices.ts";
import { FULL } from "../support/full.ts";

const DESKTOP = { width: 1280, height: 800 };
const PHONE = { width: 390, height: 844 };

test.use({ tabringOptions: { ...SHOP, keep: true, mailbox: true, tableVotes: "shared" } });

const contexts: { close(): Promise<void> }[] = [];
test.afterEach(async () => void (await Promise.all(contexts.splice(0).map((context) => context.close()))));

/** Unlike the fixture's devices, this page has the browser's own network and HTTP cache. */
async function newPage(browser: Browser, link: string, options: BrowserContextOptions = {}): Promise<Page> {
  const context = await browser.newContext({ viewport: DESKTOP, ...options });
  contexts.push(context);
  const page = await context.newPage();
  await page.goto(link);
  return page;
}

async function press(page: Page, name: string): Promise<void> {
  await page.bringToFront();
  await page.getByRole("button", { name, exact: true }).click();
}

async function add(page: Page, book: number): Promise<void> {
  await page.bringToFront();
  await page.getByTestId("add-to-cart").nth(book).click();
}

async function twoTabs(tabring: Tabring, browser: Browser, link = tabring.link): Promise<[Page, Page]> {
  // The command `tabring` does this when it serves the demo.
  serveKeyReports(tabring.server.store, "carts/");
  const first = await newPage(browser, link);
  if (link !== tabring.link) await press(first, "Open a shop");
  await add(first, 0);
  await expect(first.getByTestId("cart")).toHaveAttribute("data-kept", "confirmed");
  const [second] = await Promise.all([first.context().waitForEvent("page"), first.getByTestId("invite-open").click()]);
  for (const page of [first, second]) await expect(page.getByTestId("ring-headline")).toContainText("2 tabs, 1 server");
  await expect(second.getByTestId("cart-item")).toHaveCount(1);
  await expect(second.getByTestId("ring-node").filter({ hasText: "[" })).toHaveCount(3);
  return [first, second];
}

async function portray(page: Page, name: string, part: string): Promise<void> {
  if (!FULL) return;
  for (const viewport of [PHONE, DESKTOP]) {
    await page.setViewportSize(viewport);
    await page.emulateMedia({ colorScheme: viewport === PHONE ? "dark" : "light" });
    await page
      .getByTestId(part)
      .first()
      .evaluate((element) => element.scrollIntoView());
    await page.screenshot({ path: `test-results/shop/${name}-${viewport.width}.png`, animations: "disabled" });
  }
}

test("the first link leads to the server's shop, where a refused write and three merges are told @smoke", async ({
  tabring,
  browser,
}) => {
  const [first, second] = await twoTabs(tabring, browser, tabring.link.replace("#/shop", "#/start"));
  const sentence = first.getByTestId("ring-sentence");
  await press(second, "Cut this tab off");
  // A coordinator that knows of the cut refuses the write at once, before any acknowledgement.
  await expect
    .poll(() => first.evaluate(() => window.tabring!.store.nodes().map(({ reachability }) => reachability)), {
      timeout: 60_000,
    })
    .toContain("down");

  await test.step("the refusal counts two of three nodes, and stays until its cause has gone", async () => {
    await first.getByTestId("quorum-w").selectOption("3");
    await add(first, 1);
    await expect(first.getByTestId("cart-error")).toContainText("Only 2 nodes of 3");
    await expect(first.getByTestId("cart-error")).toBeInViewport();
    await expect(sentence).toContainText(/Write refused.* not undone at (A and S|S and A)/);
    await expect(first.locator("[data-testid=ring-message][data-kind=reply]").first()).toBeAttached();
    await expect(first.getByTestId("cart-hint")).toHaveText([/A copy for .*B.* waits/]);
    await portray(first, "refused", "home");
  });

  await test.step("the guide keeps its step when the tab that is cut off reloads", async () => {
    await second.bringToFront();
    await second.getByTestId("cart-remove").click();
    await expect(second.getByTestId("cart")).toHaveAttribute("data-kept", /device|one/);
    await second.reload();
    await expect(second.getByTestId("cart")).toHaveAttribute("data-opened", "true");
    await expect(second.getByTestId("cart-item")).toHaveCount(0);
    await expect(second.getByTestId("guide")).toContainText("4 of 5: Also add a different book");
    await expect(sentence).toContainText("Write refused");
  });

  await test.step("healing ends the refusal, and offers all three merges", async () => {
    await press(first, "Heal");
    await expect(first.getByTestId("cart-error")).toBeHidden();
    await expect(first.getByTestId("outcome").getByRole("heading")).toHaveText([
      "Keep every book",
      "Leave removed books out",
      "Merge with Yjs",
    ]);
    await portray(first, "merges", "siblings");
  });

  await test.step("another cart has its own story, also when its link is pasted into the open tab", async () => {
    await expect(sentence).toContainText("siblings");
    await first.getByTestId("cart-id-input").fill("other");
    await press(first, "Open cart");
    await expect(sentence).toContainText("Your cart’s place on the ring");
    await first.goto(`${tabring.link}&cart=third`);
    await expect(first.getByTestId("cart-id")).toHaveText("third");
  });
});

test("the shop reloads although its server has stopped just after the first books appeared", async ({
  tabring,
  browser,
}) => {
  const page = await newPage(browser, tabring.link, { serviceWorkers: "allow" });
  await page.locator("[data-testid=add-to-cart]:enabled").first().waitFor();
  await tabring.server.stop();
  await page.reload();
  await expect(page.getByTestId("book").first()).toBeVisible();
});

test("two browsers share a cart over direct WebRTC links while the server is stopped", async ({ tabring, browser }) => {
  const link = `${tabring.link}&cart=shared`;
  const pages = [await newPage(browser, link), await newPage(browser, link)];
  for (const page of pages)
    await expect
      .poll(() => page.evaluate(() => window.tabring?.store.nodes().map(({ link: kind }) => kind)))
      .toContain("webrtc");
  for (const page of pages) await page.locator("[data-testid=add-to-cart]:enabled").first().waitFor();
  await tabring.server.stop();
  for (const [book, page] of pages.entries()) {
    await add(page, book);
    for (const each of pages) await expect(each.getByTestId("cart-item")).toHaveCount(book + 1);
  }
});

test("on a phone, names and invites are taken as they are, and an offline page blames the connection", async ({
  tabring,
  browser,
}) => {
  const page = await newPage(browser, tabring.link, { viewport: PHONE });
  await press(page, "Not you?");
  await page.getByLabel("Your name").fill("Jörg O’Müller");
  await press(page, "That’s me");
  await expect(page.getByTestId("shopper-name")).toHaveText("Jörg O’Müller");
  await page.getByTestId("invite-light").check();
  await expect(page.getByTestId("invite-reach")).toContainText("keeps no share");

  const offline = await newPage(browser, "about:blank", { viewport: PHONE });
  await offline.routeWebSocket(/signal$/, (socket) => socket.close());
  await offline.goto(`${tabring.link}&light`);
  await expect(offline.getByTestId("cluster-waiting")).toContainText("cannot reach the server");
  const button = offline.getByTestId("to-cart");
  const isOnTop = () =>
    button.evaluate((element) => {
      const { x, y, width, height } = element.getBoundingClientRect();
      return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
    });
  await offline.setViewportSize({ width: 390, height: 660 });
  await expect.poll(isOnTop).toBe(true);
});

test("a tab that loses the last copy to a tab with the same name says so @long", async ({ tabring, browser }) => {
  const tabs = await twoTabs(tabring, browser);
  await press(tabs[0], "Open the glass case");
  for (const page of tabs) {
    await expect(page.getByTestId("rare-state")).toContainText("is on the shelf");
    // Neither tab may hear of the other's purchase before it makes its own.
    await page.evaluate(() => window.tabring!.store.faults.addLatency(500));
  }
  await Promise.all(tabs.map((page) => page.getByTestId("rare-buy").dispatchEvent("click")));
  const texts = () => Promise.all(tabs.map((page) => page.getByTestId("rare-state").innerText()));
  await expect.poll(texts).toContainEqual(expect.stringContaining("another tab with your name was first"));
});
