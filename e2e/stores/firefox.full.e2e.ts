/** Tests Firefox and Chromium in one cluster. The test is only defined if Firefox is installed. */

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

const path = FIREFOX;
if (path === undefined) console.log("Firefox is not installed, so it is not tested. FIREFOX_PATH can name one.");
else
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
