/**
 * Tests a cluster without a server: the pages are static files, and the tabs of one browser discover each other
 * directly.
 */

import { expect, test } from "../../playwright/index.ts";
import { parseInvite } from "../../src/client/open/invite.ts";
import { SHOP, openDevice } from "../support/devices.ts";
import { type Tab, type Tabs, idsOf, waitUntil } from "../support/tabs.ts";
import { serveStaticFiles, type StaticFiles } from "../support/static-files.ts";

test.use({ tabringOptions: SHOP });

let files: StaticFiles;
test.beforeEach(async () => {
  files = await serveStaticFiles();
});
test.afterEach(() => files.close());

/** Creates a cluster with the button on the start page, and resolves with the first tab once it is online. */
async function founded({ tabs }: Tabs): Promise<Tab> {
  const founder = tabs[0]!;
  await expect(founder.page.getByTestId("no-server")).toBeVisible();
  await expect(founder.page.getByTestId("start-cluster")).toHaveCount(0);
  await founder.page.getByTestId("start-same-browser").click();
  await waitUntil(async () => (await founder.status())?.state === "online", { what: "the cluster is founded" });
  await founder.stocked();
  return founder;
}

test("four tabs without a server share data through a conflict, a killed tab and a full restart @long", async ({
  tabring,
}) => {
  const browser = await openDevice(tabring, { link: files.address });
  const founder = await founded(browser);
  await expect(founder.page.getByTestId("same-browser")).toHaveText("This browser only: no server");
  const invite = await founder.page.getByTestId("invite-link").inputValue();
  expect(invite).toContain("&same-browser");
  await expect(founder.page.getByTestId("invite-reach")).toContainText("In another browser it finds nobody");
  await expect(founder.page.getByTestId("invite-code")).toHaveCount(0);
  // Open three more tabs simultaneously.
  await Promise.all([browser.openTab(invite), browser.openTab(invite), browser.openTab(invite)]);
  await browser.settled();
  for (const tab of browser.tabs) {
    expect((await tab.status())?.seed).toBe("same-browser");
    await expect(tab.page.getByTestId("same-browser")).toBeVisible();
    for (const { self, link } of await tab.nodes()) expect(link).toBe(self ? undefined : "webrtc");
  }

  const [ada, bela, chidi, dora] = browser.tabs as [Tab, Tab, Tab, Tab];
  await ada.put("carts/story", "tea");
  for (const tab of browser.tabs) expect((await tab.get("carts/story")).values).toEqual(["tea"]);

  const { context } = await ada.get("carts/story");
  // The fixture partitions only whole devices, so the tabs of this browser cut their own links.
  const [left, right] = [await idsOf([ada, bela]), await idsOf([chidi, dora])];
  await Promise.all([ada.cut(right), bela.cut(right), chidi.cut(left), dora.cut(left)]);
  await ada.put("carts/story", "tea and milk", { context, w: 1 });
  await dora.put("carts/story", "tea and lemon", { context, w: 1 });
  await Promise.all(browser.tabs.map((tab) => tab.heal()));
  // Wait until all links are restored, because read and write quorums need not overlap before then.
  await browser.settled();
  for (const tab of browser.tabs)
    await waitUntil(async () => (await tab.get("carts/story")).values.length === 2, {
      what: "both versions are everywhere",
      timeoutMs: 60_000,
    });
  const both = await bela.get("carts/story");
  await bela.put("carts/story", "tea with either", { context: both.context });
  for (const tab of browser.tabs) expect((await tab.get("carts/story")).values).toEqual(["tea with either"]);

  // A killed tab cannot notify its peers. The others continue to write, and the next tab that opens the invite link
  // takes over the killed tab's node.
  const lost = await chidi.node();
  const ids = await idsOf(browser.tabs);
  await browser.killTab(chidi);
  await waitUntil(
    async () => (await ada.nodes()).some(({ node, reachability }) => node === lost && reachability === "down"),
    { what: "the killed tab is missed", timeoutMs: 60_000 },
  );
  await ada.put("carts/meanwhile", "kept");
  const back = await browser.openTab(invite);
  await browser.settled({ members: 4 });
  expect(await back.node()).toBe(lost);
  expect((await back.get("carts/meanwhile")).values).toEqual(["kept"]);

  for (const tab of [...browser.tabs]) await browser.closeTab(tab);
  const start = await browser.openTab(files.address);
  await expect(start.page.locator("[data-cluster]")).toContainText("this browser only");
  await start.page.getByRole("button", { name: /^Open shop-/ }).click();
  for (let i = 0; i < 3; i++) await browser.openTab(invite);
  await browser.settled({ members: 4 });
  expect(await idsOf(browser.tabs)).toEqual(ids);
  for (const tab of browser.tabs) {
    expect((await tab.get("carts/story")).values).toEqual(["tea with either"]);
    expect((await tab.get("carts/meanwhile")).values).toEqual(["kept"]);
    expect(tab.uncaught).toEqual([]);
  }
});

test("two tabs that found a cluster at once form one, and a tab without a cluster says why it waits", async ({
  tabring,
}) => {
  const secret = "s".repeat(43);
  const link = `${files.address}#/shop?cluster=twins&secret=${secret}&same-browser`;
  const browser = await openDevice(tabring, { link });
  const waiting = browser.tabs[0]!;
  await expect(waiting.page.getByTestId("cluster-waiting")).toContainText("the one browser where it was started");
  expect((await waiting.status())?.state).toBe("waiting");

  const twins = await Promise.all([browser.openTab(files.address), browser.openTab(files.address)]);
  for (const { page } of twins) await page.evaluate(() => sessionStorage.setItem("tabring-founding-twins", "yes"));
  await Promise.all(twins.map(({ page }) => page.evaluate((address) => void location.assign(address), link)));
  await browser.settled();
  await twins[0].put("carts/twins", "one cluster");
  for (const tab of browser.tabs) expect((await tab.get("carts/twins")).values).toEqual(["one cluster"]);
});

test("if there is a server, the start page opens a shop that other devices can join", async ({ tabring }) => {
  const tab = (await openDevice(tabring, { link: tabring.server.address.href })).tabs[0]!;
  await tab.page.getByTestId("start-cluster").click();
  await waitUntil(async () => (await tab.status())?.state === "online", { what: "the cluster is founded" });
  await expect(tab.page.getByTestId("same-browser")).toHaveCount(0);
  expect(parseInvite(tab.page.url())!.cluster).toMatch(/^shop-/);
});
