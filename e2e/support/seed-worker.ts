/**
 * The worker behind `npm run sim -- --browser`. It runs seeds in Chromium, which produces the same transcripts as Node
 * does. Its argument is the path of `seed-order.ts`, which may be in a mutant's copy of the source.
 */

import { type Page, chromium } from "@playwright/test";
import { build } from "esbuild";
import type { SeedOrder, SeedReport } from "../../src/sim/seed-order.ts";
import { chromiumLaunch } from "./browser.ts";

declare const simulator: { runOrder(order: SeedOrder): SeedReport };

async function openSimulator(entry: string): Promise<Page> {
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    globalName: "simulator",
    write: false,
    tsconfigRaw: {},
  });
  const { args = [], ...launch } = chromiumLaunch();
  const browser = await chromium.launch({
    ...launch,
    args: [...args, "--js-flags=--min-semi-space-size=64"],
    // The pool enforces the time limit by killing this process. The browser then exits because its pipe closes.
    timeout: 0,
    handleSIGTERM: false,
  });
  const page = await browser.newPage();
  await page.addScriptTag({ content: outputFiles[0]!.text });
  return page;
}

const opening = openSimulator(process.argv[2]!);

async function answer(order: SeedOrder): Promise<void> {
  // Playwright cannot map the type of the options, which may have callbacks. Those of an order from the pool have none.
  const page = await opening;
  process.send?.(await page.evaluate((given) => simulator.runOrder(given as SeedOrder), order as unknown));
}

process.on("message", (order: SeedOrder) => void answer(order));
for (const end of ["disconnect", "SIGTERM"]) process.on(end, () => process.exit());
