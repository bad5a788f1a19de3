/** Tests the shop in Firefox, alone and with Chromium. The tests are only defined if Firefox is installed. */

import { type Tabring, expect, test } from "../../playwright/index.ts";
import { inviteLink } from "../../src/client/open/invite.ts";
import { addBook, byId, dataOf, divideAndMergeCart, expectCount, openShops } from "../shops/divided-cart.ts";
import { STORE, openDevice } from "../support/devices.ts";
import { launch } from "../support/driven-browser.ts";
import { clickIn } from "../support/driven-page.ts";
import { editTogether } from "../support/editor-story.ts";
import { durationMs, judgeRun } from "../support/edits-page/judged-run.ts";
import { FIREFOX, Firefox } from "../support/firefox.ts";
import { HiddenChromium } from "../support/hidden-chromium.ts";
import { type Tab, untilSettled } from "../support/tabs.ts";

test.use({ tabringOptions: STORE });

const LONG = { timeout: 120_000 };
const DURATION_MS = durationMs(60);

const shopOf = ({ server }: Tabring): string => inviteLink(server.invite, `${server.address.href}#/shop`).href;

if (FIREFOX === undefined) console.log("Firefox is not installed, so it is not tested. FIREFOX_PATH can name one.");
else {
  test("the shop in Firefox joins tabs of Chromium by WebRTC, shares a conflict and keeps its copy @full", async ({
    tabring,
  }) => {
    const cluster = await openDevice(tabring);
    await cluster.growTo(2);
    const shop = shopOf(tabring);
    const [ada] = cluster.tabs as [Tab];
    await using browser = await launch(Firefox);
    const firefox = await browser.newTab();
    await ada.put("notes/both", "from Chromium");
    await firefox.page.goto(shop);
    await expect.poll(() => firefox.status(), LONG).toMatchObject({ state: "online", reachable: 3 });
    await cluster.settled({ members: 3 });
    const { node } = (await firefox.status())!;
    for (const tab of cluster.tabs) await expect.poll(() => tab.linkTo(node), LONG).toBe("webrtc");
    const shelves = () => document.querySelector("[data-testid=catalogue]")?.getAttribute("data-phase");
    await expect.poll(() => firefox.page.evaluate(shelves), LONG).toBe("ready");

    await firefox.page.evaluate(async () => {
      const { store } = window.tabring!;
      const options = { w: 3, timeoutMs: 20_000 };
      await store.put("notes/large", new Uint8Array(500_000).fill(65), options);
      await store.put("notes/both", new TextEncoder().encode("from Firefox"), options);
    });
    const both = ["from Chromium", "from Firefox"];
    expect((await ada.get("notes/both")).values).toEqual(both);
    expect((await ada.get("notes/large")).values[0]).toHaveLength(500_000);

    for (const tab of [...cluster.tabs]) await cluster.closeTab(tab);
    await firefox.page.goto("about:blank");
    await firefox.page.goto(shop);
    await expect.poll(() => firefox.status(), LONG).toMatchObject({ node, state: "alone" });
    expect((await firefox.get("notes/both", { r: 1 })).values).toEqual(both);
    console.log(`Firefox ${browser.version} was one of three members.`);
  });

  test("in two tabs of Firefox, a book removed during a cut comes back with the union @full", async ({ tabring }) => {
    const shop = `${shopOf(tabring)}&cart=story`;
    await using browser = await launch(Firefox);
    const here = await browser.newTab();
    await here.page.goto(shop);
    await expectCount(here, `${byId("catalogue")}[data-phase=ready]`, 1);
    const [removed, added] = (await dataOf(here, byId("book"), "book")) as [string, string];
    await addBook(here, removed);

    const there = await browser.newTab();
    await there.page.goto(shop);
    await expectCount(there, byId("cart-item", removed), 1);
    for (const tab of [here, there])
      await expect.poll(() => tab.status(), LONG).toMatchObject({ state: "online", reachable: 2 });

    await clickIn(there.page, byId("fault-cut-off"));
    await expectCount(there, byId("status-cuts"), 1);
    await clickIn(there.page, `${byId("cart-item", removed)} ${byId("cart-remove")}`);
    await expectCount(there, byId("cart-item"), 0);
    await addBook(here, added);
    await expectCount(here, byId("cart-item"), 2);
    for (const tab of [here, there]) await expectCount(tab, `${byId("cart")}[data-kept=one]`, 1);
    await here.page.screenshot("test-results/shop/firefox-other-cut-off.png");
    await there.page.screenshot("test-results/shop/firefox-this-cut-off.png");

    await clickIn(there.page, byId("fault-heal"));
    for (const tab of [here, there]) await expectCount(tab, byId("sibling"), 2);
    await clickIn(there.page, byId("reconcile-union"));
    await expectCount(there, `${byId("cart-item", removed)} ${byId("came-back")}`, 1);
    for (const tab of [here, there]) {
      await expectCount(tab, byId("siblings"), 0);
      for (const book of [removed, added]) await expectCount(tab, byId("cart-item", book), 1);
    }
  });

  test("a cart that tabs of Firefox and Chromium change on both sides of a cut is merged @full", async ({
    tabring,
  }) => {
    test.setTimeout(900_000);
    await using firefox = await launch(Firefox);
    await using chromium = await launch(HiddenChromium);
    // Each side of the cut has both browsers, and Firefox merges the siblings.
    const tabs = await openShops([chromium, firefox, firefox, chromium, firefox], shopOf(tabring));
    await divideAndMergeCart(tabs, { inTwoBrowsers: true });
  });

  test("editors in Firefox and Chromium share text and cursors over WebRTC @full", async () => {
    await using firefox = await launch(Firefox);
    await using chromium = await launch(HiddenChromium);
    const [ada, bob] = [await firefox.newTab(), await chromium.newTab()];
    await editTogether(ada, bob, { role: "member", keeps: false, whileIdle: () => untilSettled([ada, bob]) });
  });

  test("no edit disappears among tabs of Firefox and Chromium that go offline, reload and are killed @full", () => {
    const kinds = { A: HiddenChromium, B: Firefox, C: Firefox };
    return judgeRun({ role: "member", keeps: false, tabs: { A: 2, B: 2, C: 1 }, kinds }, DURATION_MS, async (run) => {
      const linksOf = () => window.edits.store.nodes().flatMap((it) => (it.self || it.capacity === 0 ? [] : it.link));
      const links = async () => (await Promise.all(run.pages.map((page) => page.evaluate(linksOf)))).flat();
      const expectWebRtc = () => expect.poll(links, LONG).toEqual(Array(5 * 4).fill("webrtc"));
      await expectWebRtc();
      await run.editUnderFaults(DURATION_MS);
      await expectWebRtc();
    });
  });
}
