/**
 * Tests viewing a simulator seed in the lab: the seed opens from a link, reaches the same result as in the simulator,
 * and can be rewound.
 */

import { type Page, expect } from "@playwright/test";
import { runSeed, SeedRun } from "../../src/sim/swarm.ts";
import { linkOfSeed } from "../../src/sim/seed-link.ts";
import { assertAccessible, look, test } from "../support/lab-page.ts";

/** A seed with a small run. */
const SEED = 5;

async function openSeed(openLab: () => Promise<Page>, link: string): Promise<Page> {
  const page = await openLab();
  await page.goto(`/${link}`);
  await expect(page.getByTestId("lab-seed-status")).toBeVisible();
  return page;
}

test("a seed opens by its link, reaches the simulator's verdict, and can go back in time @long", async ({
  openLab,
}) => {
  const outcome = runSeed(SEED);
  const page = await openSeed(openLab, linkOfSeed({ seed: SEED, variant: {}, at: 20_000 }));
  expect(await page.evaluate(() => window.tabringLab!.scene.now)).toBe(20_000);
  const then = await page.evaluate(() => window.tabringLab!.scene.world.trace.at(-1)!.label);
  await page.getByTestId("lab-seed-run").click();
  await expect(page.getByTestId("lab-seed-verdict")).toContainText("all invariants held");
  await expect(page.getByTestId("lab-seed-status")).toContainText(outcome.shape);
  expect(await page.evaluate(() => window.tabringLab!.scene.now)).toBe(outcome.simulatedMs);
  expect(await page.evaluate(() => window.tabringLab!.scene.nodes.filter(({ isLight }) => !isLight).length)).toBe(
    outcome.nodes,
  );
  await page.getByTestId("lab-scrub").fill("20000");
  await expect(page.getByTestId("lab-seed-verdict")).toHaveCount(0);
  expect(await page.evaluate(() => window.tabringLab!.scene.world.trace.at(-1)!.label)).toBe(then);
  // A seed is read-only, so the page offers no actions.
  await look(page, "World");
  await expect(page.getByTestId("lab-no-run")).toBeVisible();
  await expect(page.getByTestId("lab-cut")).toHaveCount(0);
  await look(page, "Key");
  await expect(page.getByTestId("lab-put")).toHaveCount(0);
  await assertAccessible(page);
});

test("faults that a link leaves out of a seed do not happen", async ({ openLab }) => {
  const variant = { without: ["crashes"], dropActions: [0] };
  const page = await openSeed(openLab, linkOfSeed({ seed: 2, variant, at: 0 }));
  const [, faults = ""] = new SeedRun(2, variant).shape.split("; ");
  expect(faults).not.toBe(new SeedRun(2).shape.split("; ")[1]);
  await expect(page.getByTestId("lab-seed-status")).toContainText(faults);
});
