/**
 * Tests that a tab reuses the nodes stored in its browser, preferring a node with data to a new one. Also tests that
 * the page shows an error if the browser does not allow storing data.
 */

import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { chromium } from "@playwright/test";
import { expect, test } from "../../playwright/index.ts";
import { chromiumLaunch } from "../support/browser.ts";
import { SHOP, openDevice } from "../support/devices.ts";
import { Tabs, waitUntil } from "../support/tabs.ts";
import { serveStaticFiles, type StaticFiles } from "../support/static-files.ts";

test.use({ tabringOptions: SHOP });

let files: StaticFiles;
test.beforeEach(async () => {
  files = await serveStaticFiles();
});
test.afterEach(() => files.close());

test("after its own node has left, a tab reopens the cluster with the data of a closed tab @long", async ({
  tabring,
}) => {
  const browser = await openDevice(tabring, { link: files.address });
  const first = browser.tabs[0]!;
  await first.page.getByTestId("start-same-browser").click();
  await waitUntil(async () => (await first.status())?.state === "online", { what: "the cluster is founded" });
  await first.stocked();
  const second = await browser.openTab(await first.page.getByTestId("invite-link").inputValue());
  await browser.settled();
  await first.put("carts/last", "kept");
  const heir = await second.node();

  await first.page.evaluate(() => window.tabring!.store.leave());
  await browser.closeTab(second);
  await first.reload();
  expect(await first.node()).toBe(heir);
  await first.page.evaluate(() => window.tabring!.store.ready());
  await waitUntil(async () => (await first.status())?.state === "online", { what: "it is a cluster of one" });
  expect((await first.get("carts/last")).values).toEqual(["kept"]);
});

test("if the browser forbids the site to store data, the page says so", async () => {
  const profile = await mkdtemp(join(tmpdir(), "tabring-profile-"));
  await mkdir(join(profile, "Default"));
  const blocked = { profile: { default_content_setting_values: { cookies: 2 } } };
  await writeFile(join(profile, "Default", "Preferences"), JSON.stringify(blocked));
  const browser = new Tabs(await chromium.launchPersistentContext(profile, chromiumLaunch("whole")));
  try {
    const tab = await browser.openTab(`${files.address}#/shop?cluster=blocked&secret=${"s".repeat(43)}`);
    await expect(tab.page.getByText("the browser does not let this site store data")).toBeVisible();
    expect(await tab.status()).toBeUndefined();
  } finally {
    await browser.close();
    await rm(profile, { recursive: true, force: true, maxRetries: 5 });
  }
});
