/**
 * Runs the cart story, the editor and the judge of edits in Chromium tabs that are really hidden and throttled. Each
 * test measures that. `TABRING_EDIT_SECONDS` sets the duration of the judge's runs.
 */

import { expect, test } from "../../playwright/index.ts";
import { divideAndMergeCart, openShops } from "../shops/divided-cart.ts";
import { SHOP } from "../support/devices.ts";
import { launch } from "../support/driven-browser.ts";
import { editTogether } from "../support/editor-story.ts";
import type { EditingRun } from "../support/edits-page/editing-run.ts";
import { durationMs, judgeRun } from "../support/edits-page/judged-run.ts";
import { HiddenChromium } from "../support/hidden-chromium.ts";
import { expectThrottled } from "../support/throttling.ts";

test.use({ tabringOptions: SHOP });
test.setTimeout(900_000);

const DURATION_MS = durationMs(90);
/** Awareness drops a state that has not been renewed for 30 seconds. The editors rest for several times that long. */
const IDLE_SECONDS = 100;
const BROWSERS = { tabs: { A: 2, B: 2, C: 1 }, kinds: { A: HiddenChromium, B: HiddenChromium, C: HiddenChromium } };

/** Only guests meet the stronger throttling, because they have no data channel. */
const SETUPS = [
  { who: "tabs alone", role: "member", keeps: false, throttling: "once a second" },
  { who: "guests", role: "guest", keeps: true, throttling: "once a minute" },
] as const;

test("a cart that hidden tabs change on both sides of a cut is merged @full", async ({ tabring }) => {
  await using browser = await launch(HiddenChromium);
  const tabs = await openShops(Array(5).fill(browser), tabring.link);
  const pages = tabs.map(({ page }) => page);
  const measure = () => expectThrottled(pages, browser.cover, "once a second");
  await measure();
  await divideAndMergeCart(tabs, { duringConflict: measure });
});

/** Returns a function that reports each change of the members that a page has seen since this call. */
async function watchMembers({ pages }: EditingRun): Promise<() => Promise<string[]>> {
  for (const page of pages) await page.evaluate(() => window.edits.watchMembers());
  return async () => (await Promise.all(pages.map((page) => page.evaluate(() => window.edits.memberChanges)))).flat();
}

for (const { who, throttling, ...cluster } of SETUPS) {
  test(`${who}: hidden editors share text, and keep each other's cursors @full`, async () => {
    await using first = await launch(HiddenChromium);
    await using second = await launch(HiddenChromium);
    const [ada, bob] = [await first.newTab(), await second.newTab()];
    const whileIdle = () => expectThrottled([ada.page, bob.page], first.cover, throttling, IDLE_SECONDS);
    await editTogether(ada, bob, { ...cluster, whileIdle });
  });

  test(`${who}: with four of five tabs hidden, nobody flickers, misses an edit or becomes dormant @full`, () =>
    judgeRun({ ...cluster, ...BROWSERS }, DURATION_MS, async (run) => {
      await run.reloadOneTab();
      const [visible, ...hidden] = run.pages;
      await visible!.bringToFront();
      const memberChanges = await watchMembers(run);
      await expectThrottled(hidden, visible!, throttling);
      await run.editWithoutFaults(DURATION_MS);
      await expectThrottled(hidden, visible!, throttling);
      const changes = await memberChanges();
      console.log(`${changes.length} times, a page saw a member become unreachable or dormant`);
      expect(changes).toEqual([]);
    }));

  test(`${who}: no edit of a hidden tab disappears under faults @full`, () =>
    judgeRun({ ...cluster, ...BROWSERS }, DURATION_MS, async (run) => {
      const cover = () => (run.browsers[0]!.process as HiddenChromium).cover;
      await expectThrottled(run.pages, cover(), throttling);
      await run.editUnderFaults(DURATION_MS);
      // A page that a fault has just reloaded is not yet throttled any further.
      await expectThrottled(run.pages, cover(), "once a second");
    }));
}
