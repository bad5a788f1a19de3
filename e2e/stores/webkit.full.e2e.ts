/** Tests the shop in WebKit, alone and with Chromium. The tests are only defined if WebKitGTK is installed. */

import { expect, test } from "../../playwright/index.ts";
import { addBook, divideAndMergeCart, expectCart, expectCount, openShops } from "../shops/divided-cart.ts";
import { add, booksOf, inCart, kept } from "../shops/shop-page.ts";
import { expectCachedBuild } from "../support/cached-build.ts";
import { SHOP } from "../support/devices.ts";
import { openDiskCluster } from "../support/disk-cluster.ts";
import { launch } from "../support/driven-browser.ts";
import type { Tab } from "../support/tabs.ts";
import { WEBKIT, WebKit } from "../support/webkit.ts";

test.use({ tabringOptions: SHOP });

const LONG = { timeout: 120_000 };

if (WEBKIT === undefined) console.log("WebKitWebDriver or Xvfb is not installed, so WebKit is not tested.");
else {
  test("the shop in WebKit joins tabs of Chromium, and shows its cart from the cache without them @full", async () => {
    await using browser = await launch(WebKit);
    const webkit = await browser.newTab();
    const cluster = await openDiskCluster(0);
    const link = `${cluster.server.invite}&cart=both`;
    try {
      for (let i = 0; i < 2; i++) {
        await (await cluster.openTab(link)).stocked();
        await cluster.settled();
      }
      const [ada] = cluster.tabs as [Tab];
      const [first, second, third] = await booksOf(ada);
      await add(ada, first);
      await kept(ada, "confirmed");
      await webkit.page.goto(link);
      await expect.poll(() => webkit.status(), LONG).toMatchObject({ role: "member", state: "online", reachable: 3 });
      await cluster.settled({ members: 3 });
      const { node } = (await webkit.status())!;
      const hasWebRtc = await webkit.page.evaluate(() => "RTCPeerConnection" in window);
      for (const tab of cluster.tabs)
        await expect.poll(() => tab.linkTo(node), LONG).toBe(hasWebRtc ? "webrtc" : "relayed");

      await expectCart(webkit, [first]);
      await addBook(webkit, second);
      await expect(inCart(ada, second)).toBeVisible(LONG);
      await webkit.page.evaluate(async () => {
        await window.tabring!.store.put("notes/large", new Uint8Array(500_000).fill(65), { w: 3, timeoutMs: 20_000 });
      });
      expect((await ada.get("notes/large")).values[0]).toHaveLength(500_000);

      await expectCachedBuild(webkit.page, LONG.timeout);
      for (const tab of [...cluster.tabs]) await cluster.closeTab(tab);
      await cluster.server.kill();
      await webkit.reload();
      await expect.poll(() => webkit.status(), LONG).toMatchObject({ node, state: "alone", seed: "connecting" });
      await expectCart(webkit, [first, second]);
      await addBook(webkit, third);
      await expectCart(webkit, [first, second, third]);

      // The lab's files were never opened, so they too must come from the service worker's cache.
      await webkit.page.goto(`${cluster.server.address}#/lab`);
      await expectCount(webkit, "#stage", 1);
      console.log(`WebKit ${browser.version} was one of three members.`);
    } finally {
      await cluster.close();
    }
  });

  test("a cart that five tabs of WebKit change on both sides of a cut is merged @full", async ({ tabring }) => {
    test.setTimeout(900_000);
    await using webkit = await launch(WebKit);
    // Most builds of WebKitGTK have no WebRTC.
    const links = { relayed: true };
    await divideAndMergeCart(await openShops(Array(5).fill(webkit), tabring.link, links), links);
  });
}
