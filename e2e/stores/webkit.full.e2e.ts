/** Tests WebKit and Chromium in one cluster. The test is only defined if WebKitGTK is installed. */

import { expect, test } from "@playwright/test";
import { openDiskCluster } from "../support/disk-cluster.ts";
import type { Tab } from "../support/tabs.ts";
import { add, booksOf, inCart, kept } from "../shops/shop-page.ts";
import { WEBKIT, type WebKitTab, withWebKit } from "../support/webkit.ts";

const LONG = { timeout: 120_000 };
const CART = "both";

const statusOf = (tab: WebKitTab) => tab.evaluate(() => window.tabring?.store.status);
/** The books in the cart that the page shows, sorted. */
const cartOf = (tab: WebKitTab) =>
  tab.evaluate(() =>
    [...document.querySelectorAll<HTMLElement>("[data-testid=cart-item]")]
      .filter((row) => row.offsetHeight > 0)
      .map((row) => row.dataset["book"] ?? "")
      .sort(),
  );

async function addIn(tab: WebKitTab, book: string): Promise<void> {
  const selector = `[data-testid=book][data-book="${book}"] [data-testid=add-to-cart]:enabled`;
  await expect.poll(() => tab.evaluate((at: string) => document.querySelector(at) !== null, selector), LONG).toBe(true);
  await tab.evaluate((at: string) => document.querySelector<HTMLElement>(at)!.click(), selector);
}

const programs = WEBKIT;
if (programs === undefined) console.log("WebKitWebDriver or Xvfb is not installed, so WebKit is not tested.");
else
  test("the shop in WebKit joins tabs of Chromium, and shows its cart from the cache without them @full", async () => {
    const cluster = await openDiskCluster(0);
    const link = `${cluster.server.invite}&cart=${CART}`;
    await withWebKit(programs, async (webkit) => {
      for (let i = 0; i < 2; i++) {
        await (await cluster.openTab(link)).stocked();
        await cluster.settled();
      }
      const [ada] = cluster.tabs as [Tab];
      const [first, second, third] = await booksOf(ada);
      await add(ada, first);
      await kept(ada, "confirmed");
      await webkit.goto(link);
      await expect.poll(() => statusOf(webkit), LONG).toMatchObject({ role: "member", state: "online", reachable: 3 });
      await cluster.settled({ members: 3 });
      const { node } = (await statusOf(webkit))!;
      const hasWebRtc = await webkit.evaluate(() => "RTCPeerConnection" in window);
      for (const tab of cluster.tabs)
        await expect.poll(() => tab.linkTo(node), LONG).toBe(hasWebRtc ? "webrtc" : "relayed");

      await expect.poll(() => cartOf(webkit), LONG).toEqual([first]);
      await addIn(webkit, second);
      await expect(inCart(ada, second)).toBeVisible(LONG);
      await webkit.evaluate(async () => {
        await window.tabring!.store.put("notes/large", new Uint8Array(500_000).fill(65), { w: 3, timeoutMs: 20_000 });
      });
      expect((await ada.get("notes/large")).values[0]).toHaveLength(500_000);

      await expect.poll(() => webkit.evaluate(() => navigator.serviceWorker.controller !== null), LONG).toBe(true);
      for (const tab of [...cluster.tabs]) await cluster.closeTab(tab);
      await cluster.server.kill();
      await webkit.reload();
      await expect.poll(() => statusOf(webkit), LONG).toMatchObject({ node, state: "alone", seed: "connecting" });
      await expect.poll(() => cartOf(webkit), LONG).toEqual([first, second].sort());
      await addIn(webkit, third);
      await expect.poll(() => cartOf(webkit), LONG).toEqual([first, second, third].sort());

      // The lab's files were never opened, so they too must come from the service worker's cache.
      await webkit.goto(`${cluster.server.address}#/lab`);
      await expect.poll(() => webkit.evaluate(() => document.querySelector("#stage") !== null), LONG).toBe(true);
      console.log(`WebKit ${webkit.version} was one of three members.`);
    }).finally(() => cluster.close());
  });
