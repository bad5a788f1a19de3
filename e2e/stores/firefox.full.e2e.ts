/** Tests the shop in Firefox, alone and with Chromium. The tests are only defined if Firefox is installed. */

import { expect, test } from "../../playwright/index.ts";
import { inviteLink } from "../../src/open/invite.ts";
import { STORE, openDevice } from "../support/devices.ts";
import type { Tab } from "../support/tabs.ts";
import { FIREFOX, type FirefoxTab, withFirefox } from "../support/firefox.ts";

test.use({ tabringOptions: STORE });

const LONG = { timeout: 120_000 };
const statusOf = (tab: FirefoxTab) => tab.evaluate(() => window.tabring?.store.status);
const valuesOf = (tab: FirefoxTab) =>
  tab.evaluate(async () => {
    const { values } = await window.tabring!.store.get("notes/both", { r: 1 });
    return values.map((value) => new TextDecoder().decode(value)).sort();
  });

const byId = (id: string, book?: string): string =>
  `[data-testid=${id}]${book === undefined ? "" : `[data-book="${book}"]`}`;
const expectCount = (tab: FirefoxTab, selector: string, count: number) =>
  expect.poll(() => tab.count(selector), { ...LONG, message: selector }).toBe(count);

const path = FIREFOX;
if (path === undefined) console.log("Firefox is not installed, so it is not tested. FIREFOX_PATH can name one.");
else {
  test("the shop in Firefox joins tabs of Chromium by WebRTC, shares a conflict and keeps its copy @full", async ({
    tabring,
  }) => {
    const cluster = await openDevice(tabring);
    await cluster.growTo(2);
    const shop = inviteLink(tabring.server.invite, `${tabring.server.address.href}#/shop`).href;
    const [ada] = cluster.tabs as [Tab];
    await withFirefox(path, async (firefox) => {
      await ada.put("notes/both", "from Chromium");
      await firefox.goto(shop);
      await expect.poll(() => statusOf(firefox), LONG).toMatchObject({ state: "online", reachable: 3 });
      await cluster.settled({ members: 3 });
      const { node } = (await statusOf(firefox))!;
      for (const tab of cluster.tabs) await expect.poll(() => tab.linkTo(node), LONG).toBe("webrtc");
      const shelves = () => document.querySelector("[data-testid=catalogue]")?.getAttribute("data-phase");
      await expect.poll(() => firefox.evaluate(shelves), LONG).toBe("ready");

      await firefox.evaluate(async () => {
        const { store } = window.tabring!;
        const options = { w: 3, timeoutMs: 20_000 };
        await store.put("notes/large", new Uint8Array(500_000).fill(65), options);
        await store.put("notes/both", new TextEncoder().encode("from Firefox"), options);
      });
      const both = ["from Chromium", "from Firefox"];
      expect((await ada.get("notes/both")).values).toEqual(both);
      expect((await ada.get("notes/large")).values[0]).toHaveLength(500_000);

      for (const tab of [...cluster.tabs]) await cluster.closeTab(tab);
      await firefox.goto("about:blank");
      await firefox.goto(shop);
      await expect.poll(() => statusOf(firefox), LONG).toMatchObject({ node, state: "alone" });
      expect(await valuesOf(firefox)).toEqual(both);
      console.log(`Firefox ${firefox.version} was one of three members.`);
    });
  });

  test("in two tabs of Firefox, a book removed during a cut comes back with the union @full", async ({ tabring }) => {
    const shop = `${inviteLink(tabring.server.invite, `${tabring.server.address.href}#/shop`).href}&cart=story`;
    await withFirefox(path, async (here) => {
      await here.goto(shop);
      await expect.poll(() => here.count(byId("book")), LONG).toBeGreaterThan(1);
      const [removed, added] = await here.evaluate(() =>
        [...document.querySelectorAll<HTMLElement>("[data-testid=book]")].map(({ dataset }) => dataset["book"]),
      );
      await here.click(`${byId("book", removed)} ${byId("add-to-cart")}`);
      await expectCount(here, byId("cart-item", removed), 1);

      const there = await here.openTab();
      await there.goto(shop);
      await expectCount(there, byId("cart-item", removed), 1);
      for (const tab of [here, there])
        await expect.poll(() => statusOf(tab), LONG).toMatchObject({ state: "online", reachable: 2 });

      await there.click(byId("fault-cut-off"));
      await expectCount(there, byId("status-cuts"), 1);
      await there.click(`${byId("cart-item", removed)} ${byId("cart-remove")}`);
      await expectCount(there, byId("cart-item"), 0);
      await here.click(`${byId("book", added)} ${byId("add-to-cart")}`);
      await expectCount(here, byId("cart-item"), 2);
      for (const tab of [here, there]) await expectCount(tab, `${byId("cart")}[data-kept=one]`, 1);
      await here.screenshot("test-results/shop/firefox-other-cut-off.png");
      await there.screenshot("test-results/shop/firefox-this-cut-off.png");

      await there.click(byId("fault-heal"));
      for (const tab of [here, there]) await expectCount(tab, byId("sibling"), 2);
      await there.click(byId("reconcile-union"));
      await expectCount(there, `${byId("cart-item", removed)} ${byId("came-back")}`, 1);
      for (const tab of [here, there]) {
        await expectCount(tab, byId("siblings"), 0);
        for (const book of [removed, added]) await expectCount(tab, byId("cart-item", book), 1);
      }
    });
  });
}
