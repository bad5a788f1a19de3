/**
 * Tests two days of using the shop with a server that keeps data. Each test continues from the state that the previous
 * test left.
 */

import { cp, mkdtemp, readdir, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { type Browser, chromium, expect, test } from "@playwright/test";
import { expectCachedBuild } from "../support/cached-build.ts";
import { briefLaunch } from "../support/browser.ts";
import { DiskCluster, ServerProcess } from "../support/disk-cluster.ts";
import { type Tab, Tabs } from "../support/tabs.ts";
import { FULL } from "../support/full.ts";
import { add, booksOf, click, inCart, kept, PATIENT, portray } from "./shop-page.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

const RELOADS = FULL ? 40 : 3;
const TABS = FULL ? 5 : 2;
/** A host name that resolves to this computer but is not a secure origin. */
const PLAIN_HOST = "laptop.test";

let browser: Browser;
let laptop: DiskCluster;
let pages: string;

test.describe.configure({ mode: "serial" });
test.beforeAll(async () => {
  const folder = await mkdtemp(join(tmpdir(), "tabring-days-"));
  pages = join(folder, "pages");
  await cp(TEST_PAGES, pages, { recursive: true });
  browser = await chromium.launch(briefLaunch(`--host-resolver-rules=MAP ${PLAIN_HOST} 127.0.0.1`));
  // Keep closed tabs in the ring, so that writes on the next day create hints. `visitors.e2e.ts` tests the default.
  const server = await ServerProcess.start(0, join(folder, "data"), pages, ["--keep", "--dormant-after", "never"]);
  laptop = new DiskCluster(server, await browser.newContext({ serviceWorkers: "allow" }), [folder]);
});
test.afterEach(() => expect(laptop.tabs.flatMap(({ uncaught }) => uncaught)).toEqual([]));
test.afterAll(async () => {
  await laptop.close();
  await browser.close();
});

const cartId = ({ page }: Tab): Promise<string> => page.getByTestId("cart-id").innerText();
const delay = ({ page }: Tab, ms: number): Promise<void> =>
  page.evaluate((by) => window.tabring!.store.faults.addLatency(by), ms);

async function addAndReload({ page }: Tab, book: string): Promise<void> {
  await page.bringToFront();
  for (let i = 0; i < RELOADS; i++) {
    const button = page.locator(`[data-book="${book}"] [data-testid=add-to-cart]:enabled`);
    await button.waitFor();
    const reloaded = page.waitForEvent("load");
    await button.evaluate((element: HTMLElement) => {
      window.tabring!.store.faults.addLatency(150);
      element.click();
      location.reload();
    });
    await reloaded;
  }
}

test("the steps of the manual bring a removed book back @full", async () => {
  const first = await laptop.openTab();
  const [removed, added] = await booksOf(first);
  await portray(first, "empty");
  await add(first, removed);
  const opening = laptop.context.waitForEvent("page");
  await first.page.getByRole("link", { name: "Open a new tab" }).click();
  const second = laptop.adopt(await opening);
  await expect(inCart(second, removed)).toBeVisible(PATIENT);

  await click(second, "Cut this tab off");
  await click(second, inCart(second, removed).getByText("Remove"));
  await add(first, added);
  await portray(second, "cut-off");

  await click(first, "Heal");
  await expect(first.page.getByTestId("sibling-removed")).toHaveCount(1, PATIENT);
  await expect(first.page.getByText("Which cart is right?")).toBeInViewport();
  await portray(first, "conflict");
  await click(first, "Keep every book");
  await expect(inCart(first, removed).getByTestId("came-back")).toBeInViewport();
  for (const book of [removed, added]) await expect(inCart(second, book)).toBeVisible(PATIENT);
  await portray(first, "came-back");

  await click(second, inCart(second, added).getByText("Remove"));
  await expect(first.page.getByTestId("came-back")).toHaveCount(0, PATIENT);
  await expect(first.page.getByTestId("cart-notice")).toBeEmpty();
});

test("a phone has its own cart, and each Add counts once after any interruption @long", async () => {
  const [first, second] = laptop.tabs as [Tab, Tab];
  const phone = new Tabs(await browser.newContext({ viewport: { width: 390, height: 800 } }));
  const link = laptop.invite.replace("localhost", PLAIN_HOST);
  let guest = await phone.openTab(link);
  await expect(guest.page.getByTestId("light-meaning")).toContainText("https");
  await expect(guest.page.getByTestId("cart-empty")).toBeVisible(PATIENT);
  const [, offline, reloaded] = await booksOf(guest);
  await second.page.getByTestId("cart-id-input").fill(await cartId(guest));
  await click(second, "Open cart");

  await guest.cutOff();
  await add(guest, offline);
  await kept(guest, "device");
  await expect(guest.page.getByTestId("cart-kept")).toContainText(/Saved on this device.*Waiting to be copied/s);
  await portray(guest, "guest-offline");
  await phone.closeTab(guest);
  guest = await phone.openTab(link);
  // The new tab takes the write over once the closed tab's cut has ended.
  await expect(inCart(guest, offline)).toHaveAttribute("data-quantity", "1", PATIENT);
  await expect(inCart(second, offline)).toHaveAttribute("data-quantity", "1", PATIENT);

  for (const tab of laptop.tabs) await delay(tab, 150);
  const screen = await phone.context.newCDPSession(guest.page);
  await add(guest, offline);
  for (const state of ["frozen", "active"] as const) await screen.send("Page.setWebLifecycleState", { state });
  await expect(inCart(second, offline)).toHaveAttribute("data-quantity", "2", PATIENT);

  for (const tab of FULL ? [guest, first] : [guest]) {
    await addAndReload(tab, reloaded);
    for (const each of [tab, second]) {
      await expect(inCart(each, reloaded)).toHaveAttribute("data-quantity", String(RELOADS), PATIENT);
      await expect(each.page.getByTestId("siblings")).toHaveCount(0);
    }
    // If the last change was confirmed while the page was still unloading, the new page has no progress to show.
    await expect(tab.page.getByTestId("cart")).toHaveAttribute("data-kept", /^(confirmed|nothing-yet)$/, PATIENT);
    await expect.poll(() => tab.page.evaluate(() => window.tabring!.store.unspread.current), PATIENT).toBe(0);
    const books = await inCart(second, reloaded).getAttribute("data-quantity");
    console.log(`${(await tab.status())?.role}: ${RELOADS} times Add and reload, ${books} books`);
    if (tab === guest) await click(second, "Back to your own cart");
  }
  for (const tab of laptop.tabs) await delay(tab, 0);
  expect(guest.uncaught).toEqual([]);
  await phone.close();
});

test("the next day one tab reads books and cart beside the server, and shows hints @full", async () => {
  while (laptop.tabs.length < TABS) await (await laptop.openTab()).stocked();
  await laptop.settled({ members: TABS + 1 });
  const [book] = await booksOf(laptop.tabs[0]!);
  for (const tab of [...laptop.tabs]) await laptop.closeTab(tab);

  const openedAt = performance.now();
  const tab = await laptop.openTab();
  await tab.stocked();
  await expect(inCart(tab, book)).toBeVisible(PATIENT);
  await expect(tab.page.getByTestId("check-out")).toBeEnabled(PATIENT);
  console.log(`one of ${TABS} tabs: books and cart after ${Math.round(performance.now() - openedAt)} ms`);
  await expect(tab.page.getByTestId("missing-tabs")).toHaveCount(0);
  await click(tab, "Check out");
  await expect(tab.page.locator(`[data-testid=bestseller][data-book="${book}"]`)).toHaveAttribute(
    "data-count",
    "1",
    PATIENT,
  );
  await add(tab, book);
  await expect(tab.page.getByTestId("cart-hint").first()).toBeVisible(PATIENT);
  await portray(tab, "next-day");
});

test("without the server a reload opens the cached shop, which later says that it is out of date @full", async () => {
  const [tab] = laptop.tabs as [Tab];
  const { page } = tab;
  await expectCachedBuild(page);
  await laptop.server.kill();
  await (await laptop.context.newCDPSession(page)).send("Network.clearBrowserCache");
  await tab.reload();
  const [before, book] = await booksOf(tab);
  await expect(inCart(tab, before)).toBeVisible(PATIENT);
  await expect(page.getByTestId("missing-tabs")).toContainText("start the server again", PATIENT);
  await portray(tab, "no-server");
  await click(tab, "Continue with what is here");
  await add(tab, book);
  expect((await tab.status())?.members, "no member is removed").toBe(TABS + 1);
  const parts = (await readdir(join(pages, "assets"))).map((name) => `assets/${name}`);
  const answered = await page.evaluate(
    async (names) => {
      const answers = await Promise.allSettled(names.map(async (name) => (await fetch(name)).blob()));
      return names.filter((_, i) => answers[i]!.status === "fulfilled");
    },
    [...parts, "health"],
  );
  expect(answered).toEqual(parts);

  await expect(page.getByTestId("newer-version")).toHaveCount(0);
  const [hash, atMs] = (await page.locator("meta[name=tabring-build]").getAttribute("content"))!.split(" ") as [
    string,
    string,
  ];
  for (const file of ["index.html", "service-worker.js"].map((name) => join(pages, name)))
    await writeFile(file, (await readFile(file, "utf8")).replace(hash, "the-next-build").replace(atMs, `${atMs}0`));
  laptop.server = await laptop.server.restart();
  await expect(page.getByTestId("newer-version")).toHaveAttribute("data-where", "server", PATIENT);
  await kept(tab, "confirmed");
  await portray(tab, "out-of-date");
  await click(tab, "Reload");
  await expect(page.locator("meta[name=tabring-build]")).toHaveAttribute("content", /^the-next-build/);
  await expect(inCart(tab, book)).toHaveAttribute("data-quantity", "1", PATIENT);
  await expect(page.getByTestId("newer-version")).toHaveCount(0);
});

test("a page that a newer server refuses asks for a reload", async () => {
  const tab = await laptop.openTab("about:blank");
  const { page } = tab;
  let isNewer = true;
  await page.routeWebSocket(/signal$/, (socket) => {
    if (!isNewer) return void socket.connectToServer();
    socket.onMessage(() => socket.send(JSON.stringify({ type: "other-protocol", protocol: 99 })));
  });
  await page.goto(laptop.invite);
  await expect(page.getByTestId("newer-version")).toContainText("Your changes are kept", PATIENT);
  await portray(tab, "outdated");
  isNewer = false;
  await click(tab, "Reload");
  await booksOf(tab);
  await expect(page.getByTestId("newer-version")).toHaveCount(0);
});

test("opened as a file, the demo says how to start it @full", async () => {
  const tab = await laptop.openTab(pathToFileURL(join(pages, "index.html")).href);
  await expect(tab.page.getByRole("main")).toContainText("npm start");
  await expect(tab.page.getByRole("main")).toHaveCSS("opacity", "1");
  await portray(tab, "file");
});
