/**
 * Tests the shop's main promises through its UI: carts survive a network partition, conflicts are shown and merged, and
 * adding to a cart never fails. When data cannot be read or stored, the shop reports that instead of showing the data
 * as empty. The tests close real tabs, fill their disks and delete a database.
 */

import { expect, test } from "@playwright/test";
import { parseInvite } from "../../src/client/open/invite.ts";
import { SHOP, type SharedTabring, openDevice, openShared } from "../support/devices.ts";
import { type Tab, type Tabs, waitUntil } from "../support/tabs.ts";
import { FULL } from "../support/full.ts";
import { assertAccessible } from "../support/lab-page.ts";
import { CART, divideAndMergeCart } from "./divided-cart.ts";
import { add, click, inCart, kept, PATIENT, portray } from "./shop-page.ts";

let tabring: SharedTabring;
let cluster: Tabs;
test.beforeAll(async ({ browser }) => {
  tabring = await openShared(browser, SHOP);
  cluster = await openDevice(tabring, { link: `${tabring.link}&cart=${CART}` });
  await cluster.growTo(5, { shop: true });
  for (const { page } of cluster.tabs) await expect(page.getByTestId("cart")).toHaveAttribute("data-opened", "true");
});
test.afterAll(() => tabring.dispose());

// Paper: D26.
test("a cart changed on both sides of a cut has two siblings in every tab, until one merges them @smoke", async () => {
  const { page } = cluster.tabs.at(-1)!;
  await divideAndMergeCart(cluster.tabs, {
    async duringConflict() {
      await page.bringToFront();
      await assertAccessible(page, "[data-testid=siblings]");
    },
  });
});

test("a cut-off tab keeps its cart with w = 1 and spreads it later, and a closed node opens again", async () => {
  const [ada, bela] = cluster.tabs as [Tab, Tab, ...Tab[]];
  const books = await ada.page
    .getByTestId("book")
    .evaluateAll((shown: HTMLElement[]) => shown.map((each) => each.dataset["book"] ?? ""));
  const [book, other] = books.slice(-2) as [string, string];
  for (const each of [book, other]) await expect(inCart(ada, each)).toHaveCount(0);

  await click(ada, ada.page.getByTestId("fault-cut-off"));
  await add(ada, book);
  await kept(ada, "one");
  await expect(ada.page.getByTestId("cart-error")).toHaveCount(0);
  await click(ada, ada.page.getByTestId("fault-heal"));
  await kept(ada, "confirmed");
  for (const tab of cluster.tabs) await expect(inCart(tab, book)).toBeVisible();

  const node = await bela.node();
  await click(bela, bela.page.getByTestId("fault-close"));
  await expect(bela.page.getByTestId("node-closed")).toBeVisible();
  await add(ada, other);
  await expect(ada.page.getByTestId("cart-error")).toHaveCount(0);
  await click(bela, bela.page.getByTestId("node-reopen"));
  await expect(inCart(bela, other)).toBeVisible();
  expect(await bela.node()).toBe(node);
  await waitUntil(async () => (await cluster.hints()) === 0, { what: "no hint is left" });
});

const addFirstBook = (tab: Tab): Promise<void> => click(tab, tab.page.getByTestId("add-to-cart").first());

async function openCart(tab: Tab, id: string): Promise<void> {
  await tab.page.bringToFront();
  await tab.page.getByTestId("cart-id-input").fill(id);
  await tab.page.getByTestId("cart-id-open").click();
  await expect(tab.page.getByTestId("cart-id")).toHaveText(id);
  await expect(tab.page.getByTestId("cart")).toHaveAttribute("data-opened", "true");
}

/** Whether the tab's node is an owner of the key. With N = 3 and five tabs, two tabs are not. */
async function owns(tab: Tab, key: string): Promise<boolean> {
  const self = await tab.node();
  return (await tab.preferenceList(key)).some(({ node, role }) => role === "owner" && node === self);
}

async function cartThatIs(owned: boolean, tab: Tab): Promise<string> {
  for (let i = 0; i < 200; i++) if ((await owns(tab, `carts/c${i}`)) === owned) return `c${i}`;
  throw new Error("No cart is like that.");
}

test("a cut-off tab says that it cannot read a cart that it does not own, until the cut is healed", async () => {
  const tab = cluster.tabs[0]!;
  const id = await cartThatIs(false, tab);
  await click(tab, tab.page.getByTestId("fault-cut-off"));
  await openCart(tab, id);
  await expect(tab.page.getByTestId("cart-unread")).toContainText("cannot be read right now");
  await expect(tab.page.getByTestId("cart-empty")).toHaveCount(0);
  await click(tab, tab.page.getByTestId("fault-heal"));
  await expect(tab.page.getByTestId("cart-unread")).toHaveCount(0, PATIENT);
  await cluster.settled();
});

test("one of five tabs alone shows a cart that it does not own, and has all when others return @long", async () => {
  // A former owner keeps and serves its copy until the new owners have all the data, so wait for transfers to finish.
  const haveLetGo = async (): Promise<boolean> => {
    const all = await Promise.all(cluster.tabs.map((tab) => tab.status()));
    return all.every((status) => status?.partitionsHeld === status?.partitionsOwned);
  };
  await waitUntil(haveLetGo, { what: "each tab holds only what it owns" });
  // Find a tab that does not own the catalogue's list of shelves.
  const left = (await Promise.all(cluster.tabs.map((tab) => owns(tab, "catalogue/edition-1")))).indexOf(false);
  const tab = cluster.tabs[left]!;
  const { page } = tab;
  const [mine, theirs] = [await cartThatIs(true, tab), await cartThatIs(false, tab)];
  for (const id of [mine, theirs]) {
    await openCart(tab, id);
    await addFirstBook(tab);
    await expect(page.getByTestId("cart")).toHaveAttribute("data-kept", "confirmed");
    await expect(page.getByTestId("check-out")).toBeEnabled();
  }
  const total = await page.getByTestId("cart-total").textContent();
  for (const other of cluster.tabs.filter((each) => each !== tab)) await cluster.closeTab(other);
  // Delete the local caches, to simulate a device that has never seen these carts.
  await page.evaluate(async () => {
    for (const name of ["tabring-device", `tabring/${window.tabring!.store.status.cluster}/device`])
      await new Promise((done) => (indexedDB.deleteDatabase(name).onsuccess = () => done(true)));
  });
  await tab.reload();

  await expect(page.getByTestId("cart-id")).toHaveText(theirs);
  for (const id of [theirs, mine]) {
    await openCart(tab, id);
    await expect(page.getByTestId("cart-item")).toHaveCount(1);
    await expect(page.getByTestId("cart-total")).toHaveText(total!);
  }
  await assertAccessible(page, "[data-testid=cart]");
  await portray(tab, "alone");

  for (let i = 0; i < 4; i++) await cluster.openTab();
  await tab.page.bringToFront();
  await tab.stocked();
  await expect(page.getByTestId("catalogue-unread")).toHaveCount(0);
  await expect(page.getByTestId("check-out")).toBeEnabled();
  await openCart(tab, theirs);
  await expect(page.getByTestId("cart-item")).toHaveCount(1);
  await expect(page.getByTestId("cart-unread")).toHaveCount(0);
});

test("with all disks full the page says so, keeps what was added, and stores it when there is room @full", async () => {
  const tab = cluster.tabs[0]!;
  const { page } = tab;
  const fill = (full: boolean): Promise<unknown> =>
    Promise.all(
      cluster.tabs.map((each) => each.page.evaluate((isFull) => window.tabring!.store.faults.fillDisk(isFull), full)),
    );
  // Use a cart that this tab owns. Otherwise the tab would not notice that its disk has room again until its next
  // write.
  await openCart(tab, await cartThatIs(true, tab));
  await fill(true);
  await addFirstBook(tab);
  await expect(page.getByTestId("cart")).toHaveAttribute("data-kept", "device");
  await expect(page.getByTestId("cart-error")).toContainText("full or failing");
  await expect(page.getByTestId("status-state")).toContainText("Disk refuses data");
  await expect(page.getByTestId("status-reason")).toContainText("The disk is full");
  await page.getByText("What is going on underneath").click();
  await expect(page.getByTestId("node-row")).toHaveCount(6);
  await portray(tab, "disks-full");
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
  await expect(page.getByTestId("siblings-unreadable")).toContainText("This page cannot read 1 version");
  await expect(page.getByTestId("cart-empty")).toHaveCount(0);
  await addFirstBook(tab);
  await expect(page.getByTestId("cart-error")).toHaveAttribute("data-code", "malformed-cart");
  expect((await tab.get("carts/strange")).values).toEqual(["no cart of this page"]);
  await click(tab, page.getByTestId("reconcile-observed-remove"));
  await expect(page.getByTestId("cart-empty")).toBeVisible();
  await expect(page.getByTestId("cart-error")).toHaveCount(0);
});

test("a tab whose database was deleted says that its copies are gone, and starts as a new node @full", async () => {
  const nodes = await Promise.all(cluster.tabs.map((tab) => tab.node()));
  await cluster.tabs[0]!.page.evaluate(async () => {
    const names = (await indexedDB.databases()).map(({ name }) => name ?? "");
    indexedDB.deleteDatabase(names.find((name) => name.endsWith("/4"))!);
  });
  const states = (): Promise<(string | undefined)[]> =>
    Promise.all(cluster.tabs.map(async (tab) => (await tab.status())?.state));
  await waitUntil(async () => (await states()).includes("closed"), { what: "one of the nodes has stopped" });
  const wiped = (await states()).indexOf("closed");
  const tab = cluster.tabs[wiped]!;
  await expect(tab.page.getByTestId("node-closed-why")).toContainText("Its local copies of the data are lost");
  await portray(tab, "stopped");
  await click(tab, tab.page.getByTestId("node-reopen"));
  await expect(tab.page.getByTestId("node-closed-why")).toHaveCount(0);
  await expect(tab.page.getByTestId("status-state")).toHaveAttribute("data-ready", "true");
  expect(nodes).not.toContain(await tab.node());
});

test("the next day a lone tab has its browser's data, and names a device that goes missing @long", async () => {
  const knowsAll = async (tab: Tab): Promise<boolean> => (await tab.status())?.members === members;
  const members = Math.max(...(await Promise.all(cluster.tabs.map(async (tab) => (await tab.status())!.members))));
  for (const tab of cluster.tabs) await waitUntil(() => knowsAll(tab), { what: "all know the same members" });
  const [first] = cluster.tabs as [Tab];
  await openCart(first, "overnight");
  await addFirstBook(first);
  await kept(first, "confirmed");
  for (const tab of [...cluster.tabs]) await cluster.closeTab(tab);

  const tab = await cluster.openTab();
  const { page } = tab;
  await expect(page.getByTestId("status-nodes")).toHaveAttribute("data-members", "1");
  await tab.stocked();
  await openCart(tab, "overnight");
  await expect(page.getByTestId("cart-item")).toHaveAttribute("data-quantity", "1");
  await expect(page.getByTestId("missing-tabs")).toHaveCount(0);

  const visitAndClose = async (): Promise<string> => {
    const device = await openDevice(tabring);
    const node = await device.tabs[0]!.node();
    // A tab that closes before it holds any data becomes dormant promptly, and the shop would not miss it.
    const holdsData = async () => (await tab.nodes()).some((one) => one.node === node && one.partitionsHeld > 0);
    await waitUntil(holdsData, { what: "the other device holds partitions" });
    await device.closeTab(device.tabs[0]!);
    return node;
  };
  await expect(page.getByTestId("missing-tabs")).toHaveAttribute("data-nodes", await visitAndClose(), PATIENT);
  await portray(tab, "missing");
  await click(tab, "Continue with what is here");
  await expect(page.getByTestId("status-nodes")).toHaveAttribute("data-members", "1", PATIENT);
  await expect(page.getByTestId("check-out")).toBeEnabled(PATIENT);
  await expect(page.getByTestId("missing-tabs")).toHaveCount(0);

  expect(tab.uncaught).toEqual([]);
  if (!FULL) return;

  await visitAndClose();
  await expect(page.getByTestId("missing-tabs")).toBeVisible(PATIENT);
  await click(tab, "Start over");
  await expect(page.getByTestId("cart-empty")).toBeVisible(PATIENT);
  expect(parseInvite(page.url())!.cluster).not.toBe(tabring.server.invite.cluster);
  expect(tab.uncaught).toEqual([]);
});
