/** Runs the judge of `src/sim/stores/edits` on real tabs. `TABRING_EDIT_SECONDS` sets for how long new faults begin. */

import { expect, test } from "../../playwright/index.ts";
import type { Setup } from "../support/edits-page/editing-run.ts";
import { durationMs, judgeRun } from "../support/edits-page/judged-run.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

const DURATION_MS = durationMs(4);

const SETUPS: Readonly<Record<string, Setup>> = {
  "no edit of a guest disappears under bad links, reloads, and killed browsers and servers": {
    role: "guest",
    keeps: true,
    tabs: { A: 2, B: 1, C: 1 },
  },
  "no edit of a member disappears under bad links, reloads, and killed browsers and servers @long": {
    role: "member",
    keeps: true,
    tabs: { A: 2, B: 1, C: 1 },
  },
  "no edit disappears among tabs alone, in three browsers that go offline, reload and are killed": {
    role: "member",
    keeps: false,
    tabs: { A: 2, B: 2, C: 2 },
  },
};

for (const [title, setup] of Object.entries(SETUPS))
  test(title, () => judgeRun(setup, DURATION_MS, (run) => run.editUnderFaults(DURATION_MS)));

test.describe("without a keeping server", () => {
  test.use({
    tabringOptions: {
      staticFolder: TEST_PAGES,
      path: "writes/",
      keep: false,
      quorum: { partitions: 16 },
      timeoutMs: 60_000,
    },
  });

  test("an offline browser's update stays unspread in two tabs, and then joins the others' edits @smoke", async ({
    tabring,
  }) => {
    const [ada, bob] = [await tabring.device("ada"), await tabring.device("bob")];
    await ada.newTab();
    await tabring.online();
    const stores = await Promise.all([...ada.tabs.map((tab) => ada.store(tab)), bob.store()]);
    const pages = await Promise.all(
      stores.map((handle) =>
        handle.evaluateHandle((store) => {
          const lists = store.bucket<string[]>("lists");
          const seen = { items: [] as string[], unspread: [] as number[], conflicts: 0 };
          lists.live("trip").subscribe((items = []) => void (seen.items = items));
          store.unspread.subscribe((count) => void seen.unspread.push(count));
          store.on("conflict", () => void seen.conflicts++);
          return {
            store,
            lists,
            seen,
            append: (item: string) => lists.update("trip", (items = []) => [...items, item]),
          };
        }),
      ),
    );
    const [hers, his] = [pages.slice(0, 2), pages[2]!];
    const herCounts = () => Promise.all(hers.map((page) => page.evaluate(({ seen }) => seen.unspread.join())));

    await ada.setOffline(true);
    for (const item of ["b1", "b2", "b3"])
      await his.evaluate(({ append }, item) => append(item).then(() => undefined), item);
    expect(await hers[0]!.evaluate(async ({ append }) => (await append("ada")).result.reached)).toBe(false);
    await expect.poll(herCounts).toEqual(["0,1", "0,1"]);
    // Her tabs are still linked, so they could have acknowledged each other.
    for (const page of hers) await expect.poll(() => page.evaluate(({ store }) => store.status.reachable)).toBe(2);
    await expect.poll(() => hers[1]!.evaluate(({ seen }) => seen.items)).toEqual(["ada"]);
    expect(await herCounts()).toEqual(["0,1", "0,1"]);

    await ada.setOffline(false);
    await tabring.converged();
    for (const page of pages) {
      await expect.poll(() => page.evaluate(({ seen }) => seen.items.toSorted())).toEqual(["ada", "b1", "b2", "b3"]);
      expect(await page.evaluate(async ({ lists }) => (await lists.get("trip")).values)).toHaveLength(1);
      expect(await page.evaluate(({ seen }) => [seen.conflicts, seen.unspread.at(-1)])).toEqual([0, 0]);
    }
  });
});
