/**
 * When data cannot be read or stored, the shop says so, and never that there is none. The situations are
 * real: closed tabs, full disks, a deleted database.
 */

import { expect, type Locator, test } from "@playwright/test";
import { type Cluster, openCluster, type Tab, waitUntil } from "./cluster.ts";
import { demandAccessible } from "./lab-page.ts";

let cluster: Cluster;
test.beforeAll(async () => {
  cluster = await openCluster({ tabs: 4, shop: true });
});
test.afterAll(() => cluster.close());

async function click(tab: Tab, target: Locator): Promise<void> {
  await tab.page.bringToFront();
  await target.click();
}

const addFirstBook = (tab: Tab): Promise<void> => click(tab, tab.page.getByTestId("add-to-cart").first());

async function openCart(tab: Tab, id: string): Promise<void> {
  await tab.page.bringToFront();
  await tab.page.getByTestId("cart-id-input").fill(id);
  await tab.page.getByTestId("cart-id-open").click();
  await expect(tab.page.getByTestId("cart-id")).toHaveText(id);
  await expect(tab.page.getByTestId("cart")).toHaveAttribute("data-opened", "true");
}

/** Whether the tab owns the key. With three copies among four tabs, one does not. */
async function owns(tab: Tab, key: string): Promise<boolean> {
  const self = await tab.node();
  return (await tab.preferenceList(key)).some(({ node, role }) => role === "owner" && node === self);
}

async function cartThatIs(owned: boolean, tab: Tab): Promise<string> {
  for (let i = 0; i < 200; i++) if ((await owns(tab, `carts/c${i}`)) === owned) return `c${i}`;
  throw new Error("No cart is like that.");
}

test("with one of four tabs open no cart looks empty or free, and all is there when the others return", async () => {
  // A former owner keeps its copy, and answers for it, until the new owners have everything.
  const haveLetGo = async (): Promise<boolean> => {
    const all = await Promise.all(cluster.tabs.map((tab) => tab.status()));
    return all.every((status) => status?.partitionsHeld === status?.partitionsOwned);
  };
  await waitUntil(haveLetGo, { what: "each tab holds only what it owns" });
  // The tab that does not have the list of shelves.
  const left = (await Promise.all(cluster.tabs.map((tab) => owns(tab, "catalogue/edition-1")))).indexOf(false);
  const tab = cluster.tabs[left]!;
  const { page } = tab;
  // It drops the records of a partition only after it has given it up. Until then it would show the books.
  const hasDropped = (): Promise<boolean> =>
    page.evaluate(async () => {
      const { record, hints } = await window.tabring!.store.inspector.recordsOf("catalogue/edition-1");
      return record === undefined && hints.length === 0;
    });
  await waitUntil(hasDropped, { what: "the tab has dropped its list of shelves" });
  const knowsSales = await owns(tab, "sales/index");
  const [mine, theirs] = [await cartThatIs(true, tab), await cartThatIs(false, tab)];
  for (const id of [mine, theirs]) {
    await openCart(tab, id);
    await addFirstBook(tab);
    await expect(page.getByTestId("cart")).toHaveAttribute("data-kept", "confirmed");
    await expect(page.getByTestId("check-out")).toBeEnabled();
  }
  const total = await page.getByTestId("cart-total").textContent();
  for (const other of cluster.tabs.filter((each) => each !== tab)) await cluster.closeTab(other);
  await tab.reload();

  await expect(page.getByTestId("cart-id")).toHaveText(theirs);
  await expect(page.getByTestId("cart-unread")).toContainText("no tab that has this data answers");
  await expect(page.getByTestId("cart-empty")).toHaveCount(0);
  // This tab may keep a hint for the cart. It shows the hint, but not as the whole cart.
  await expect(page.getByTestId("cart")).not.toContainText("€");
  await expect(page.locator("[data-testid=check-out]:enabled")).toHaveCount(0);
  await expect(page.getByTestId("catalogue-unread")).toBeVisible();
  await expect(page.getByTestId(knowsSales ? "nothing-sold" : "bestsellers-unread")).toBeVisible();
  await demandAccessible(page, "[data-testid=cart]");

  await openCart(tab, mine);
  await expect(page.getByTestId("cart-item")).toHaveCount(1);
  await expect(page.getByTestId("cart-total")).toHaveText("not known yet");
  await expect(page.getByTestId("check-out")).toBeDisabled();
  await expect(page.getByTestId("check-out-waits")).toContainText("has not been read yet");

  for (let i = 0; i < 3; i++) await cluster.openTab();
  await tab.page.bringToFront();
  await expect(page.getByTestId("cart-total")).toHaveText(total!, { timeout: 60_000 });
  await expect(page.getByTestId("check-out")).toBeEnabled();
  await openCart(tab, theirs);
  await expect(page.getByTestId("cart-item")).toHaveCount(1);
  await expect(page.getByTestId("cart-unread")).toHaveCount(0);
});

test("with all disks full the page says so, keeps what was added, and stores it when there is room", async () => {
  const tab = cluster.tabs[0]!;
  const { page } = tab;
  const fill = (full: boolean): Promise<unknown> =>
    Promise.all(
      cluster.tabs.map((each) => each.page.evaluate((isFull) => window.tabring!.store.faults.fillDisk(isFull), full)),
    );
  // A tab that does not own the cart would notice only with its next write that its disk has room again.
  await openCart(tab, await cartThatIs(true, tab));
  await fill(true);
  await addFirstBook(tab);
  await expect(page.getByTestId("cart")).toHaveAttribute("data-kept", "page");
  await expect(page.getByTestId("cart-error")).toContainText("full or failing");
  await expect(page.getByTestId("status-state")).toContainText("Disk refuses data");
  await expect(page.getByTestId("status-reason")).toContainText("The disk is full");
  await fill(false);
  await expect(page.getByTestId("cart")).toHaveAttribute("data-kept", "confirmed");
  await expect(page.getByTestId("status-state")).toContainText("Online");
  await expect(page.getByTestId("cart-error")).toHaveCount(0);
});

test("a cart that cannot be decoded does not look empty, and only the shopper's choice replaces it", async () => {
  const tab = cluster.tabs[0]!;
  const { page } = tab;
  await openCart(tab, "strange");
  await expect(page.getByTestId("cart-empty")).toBeVisible();
  await tab.put("carts/strange", "no cart of this page");
  await expect(page.getByTestId("siblings-unreadable")).toContainText("1 version cannot be read by this page");
  await expect(page.getByTestId("cart-empty")).toHaveCount(0);
  await addFirstBook(tab);
  await expect(page.getByTestId("cart-error")).toHaveAttribute("data-code", "malformed-cart");
  expect((await tab.get("carts/strange")).values).toEqual(["no cart of this page"]);
  await click(tab, page.getByTestId("reconcile-observed-remove"));
  await expect(page.getByTestId("cart-empty")).toBeVisible();
  await expect(page.getByTestId("cart-error")).toHaveCount(0);
});

test("a tab whose database was deleted says that its copies are gone, and starts as a new node", async () => {
  const nodes = await Promise.all(cluster.tabs.map((tab) => tab.node()));
  await cluster.tabs[0]!.page.evaluate(async () => {
    const names = (await indexedDB.databases()).map(({ name }) => name ?? "");
    indexedDB.deleteDatabase(names.find((name) => name.endsWith("/0"))!);
  });
  const states = (): Promise<(string | undefined)[]> =>
    Promise.all(cluster.tabs.map(async (tab) => (await tab.status())?.state));
  await waitUntil(async () => (await states()).includes("closed"), { what: "one of the nodes has stopped" });
  const wiped = (await states()).indexOf("closed");
  const tab = cluster.tabs[wiped]!;
  await expect(tab.page.getByTestId("node-closed-why")).toContainText("Its own copies of the data are gone");
  await click(tab, tab.page.getByTestId("node-reopen"));
  await expect(tab.page.getByTestId("node-closed-why")).toHaveCount(0);
  await expect(tab.page.getByTestId("status-state")).toHaveAttribute("data-ready", "true");
  expect(nodes).not.toContain(await tab.node());
});
